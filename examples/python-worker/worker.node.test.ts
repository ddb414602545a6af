import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import type { Result } from '../../service/control/control-protocol.js';
import { linesOf, openLines, postLines, taskOf } from '../../tasks/remote/line-client.fixture.js';
import { grantRoles, tokenOf } from '../../service/http/served-node.fixture.js';
import { freePort } from '../../test-support/free-port.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';

const MEMBERS = ['n1', 'n2', 'n3'];
const PRODUCER = tokenOf('producer');
const nodes = new NodeProcesses();
const urls = new Map<string, URL>();
vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

function isInstalled(program: string): boolean {
  const isThere = spawnSync('which', [program]).status === 0;
  if (!isThere) console.warn(`skipped: a test of the Python worker; on Debian: apt-get install ${program}`);
  return isThere;
}
const hasPython = isInstalled('python3');

beforeAll(async () => {
  grantRoles(join(nodes.folder, 'tokens.json'));
  await nodes.configure('test', MEMBERS, { executors: {} });
  for (const member of MEMBERS) {
    urls.set(member, new URL(`http://127.0.0.1:${await freePort()}`));
    nodes.amend(member, { http: { listen: urls.get(member)!.host, tokens: 'tokens.json' } });
  }
  nodes.start(...MEMBERS);
  for (const member of MEMBERS) {
    await vi.waitFor(
      async () => expect(await nodes.ask(member, { verb: 'status' })).toMatchObject({ version: 15 }),
      90_000,
    );
  }
});
afterAll(() => nodes.remove());

function startProgram(program: string, args: readonly string[], env: object = {}): void {
  const child = spawn(program, args, { env: { PATH: process.env['PATH'], ...env }, stdio: 'ignore' });
  const exited = once(child, 'exit');
  onTestFinished(async () => void (child.kill(), await exited));
}

function startWorker(addresses: readonly URL[]): void {
  const env = { ORRERY_URL: addresses.join(), ORRERY_TOKEN: tokenOf('worker') };
  startProgram('python3', ['examples/python-worker/worker.py'], env);
}

async function submit(url: URL, id: string, name: string, input: unknown): Promise<void> {
  const task = taskOf(id, name, { executor: { kind: 'function', name, input } });
  const send = () => postLines(url, PRODUCER, [{ verb: 'submit', submissionId: 's', task }]);
  await vi.waitFor(async () => expect(await send()).toMatchObject([{ result: { type: 'accepted' } }]), 60_000);
}

it.runIf(hasPython)('an attempt of the Python worker survives the death of its member', async () => {
  startWorker([...urls.values()]);
  const file = join(nodes.folder, 'go');
  await submit(urls.get('n2')!, 'long', 'wait-for-file', file);
  const show = () => nodes.ask('n2', { verb: 'show', executionId: 'long=s' });
  await vi.waitFor(async () => expect(await show()).toMatchObject({ execution: { state: 'RUNNING' } }), 60_000);
  // Commands arrive in order, so this result proves that the long attempt has started.
  await submit(urls.get('n2')!, 'short', 'add', [1]);
  await postLines(urls.get('n2')!, PRODUCER, [{ verb: 'result', executionId: 'short=s' }]);
  const { workers } = (await nodes.ask('n2', { verb: 'workers' })) as Result<'workers'>;
  const { node: session, member: holder } = workers.find(({ member }) => member !== undefined)!;
  const other = MEMBERS.findLast((member) => member !== holder)!;
  await nodes.end(holder!);
  const printed = async () => (await nodes.orrery('status', '--config', `${other}.json`)).stdout;
  const moved = { node: session, member: expect.not.stringMatching(holder!) };
  await vi.waitFor(
    async () =>
      expect(await nodes.ask(other, { verb: 'workers' })).toMatchObject({
        workers: expect.arrayContaining([expect.objectContaining(moved)]),
      }),
    60_000,
  );
  expect(await printed()).toMatch(new RegExp(`${session}\\s+n\\d\\s+4\\s+1`));
  const held = await openLines(urls.get(other)!, PRODUCER, [{ verb: 'result', executionId: 'long=s' }]);
  writeFileSync(file, '');
  // The task allows one attempt, so it would have failed if the attempt had been lost.
  expect(await linesOf(held)).toMatchObject([{ result: { type: 'succeeded', result: file } }]);
});

it.runIf(hasPython && isInstalled('nginx'))(
  'producers and workers work through the documented nginx configuration',
  async () => {
    const url = new URL(`http://127.0.0.1:${await freePort()}`);
    const addresses = [url, ...urls.values()];
    const documented = readFileSync('examples/operating/nginx.conf', 'utf8').replace(
      /127\.0\.0\.1:720(\d)/g,
      (_, n: string) => addresses[Number(n)]!.host,
    );
    const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`);
    const main = 'daemon off; master_process off; pid nginx.pid; error_log nginx.log; events {}';
    writeFileSync(join(nodes.folder, 'nginx.conf'), `${main} http { ${folders.join(' ')}\n${documented} }`);
    startProgram('nginx', ['-p', nodes.folder, '-c', 'nginx.conf', '-e', 'nginx.log']);
    startWorker([url]);
    // The input is larger than the default limit of nginx.
    const numbers = Array<number>(60_000).fill(0.12345678901234566);
    await submit(url, 'proxied', 'add', numbers);
    expect(await postLines(url, PRODUCER, [{ verb: 'result', executionId: 'proxied=s' }])).toMatchObject([
      { result: { type: 'succeeded', result: expect.closeTo(7407.4, 1) } },
    ]);
  },
);
