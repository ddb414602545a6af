import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { transformSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { makeCertificates } from '../../service/certificates/make-certificates.js';
import { writeProject } from '../../sim/process/simulate.fixture.js';
import { freePort } from '../../test-support/free-port.js';

const read = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');
const compile = (source: string): string => transformSync(source, { loader: 'ts' }).code;

const FIRST = read('server.ts');
const guide = read('../../docs/simulation/state-machines.md');
const START_OF_MACHINE = /^const office = stateMachine\(\{[^]*?^ {2}commands: \{/m;
const [VERSION_2] = START_OF_MACHINE.exec(guide.slice(guide.indexOf('<!-- version 2 -->')))!;
const SECOND = FIRST.replace(START_OF_MACHINE, VERSION_2);

/** The example's processes, with TLS between them. */
async function deployment() {
  const cwd = writeProject({ 'first.mjs': compile(FIRST), 'second.mjs': compile(SECOND) });
  const ports = new Map<string, { raft: number; http: number }>();
  for (const id of ['n1', 'n2', 'n3', 'n4']) ports.set(id, { raft: await freePort(), http: await freePort() });
  const certified = [...ports.keys()].map((node) => ({ node, hosts: ['127.0.0.1'] }));
  makeCertificates(join(cwd, 'certificates'), certified);
  const addressOf = (id: string) => `127.0.0.1:${ports.get(id).raft}`;
  const running = new Map();
  const errors = new Map<string, string>();
  const stop = async (id: string, signal = 'SIGKILL') => {
    const child = running.get(id);
    if (running.delete(id) && child.kill(signal)) await once(child, 'close');
    return child.exitCode;
  };
  onTestFinished(() => Promise.all([...running.keys()].map((id) => stop(id))));
  const start = (id: string, main = 'first.mjs') => {
    const PEERS = [...new Set(['n1', 'n2', 'n3', id])].map((peer) => `${peer}=${addressOf(peer)}`).join();
    const env = { NODE_ID: id, PEERS, PORT: String(ports.get(id).http), CERTIFICATES: 'certificates' };
    const child = spawn(process.execPath, [main], { cwd, env, stdio: ['ignore', 'ignore', 'pipe'] });
    child.stderr.on('data', (data) => errors.set(id, `${errors.get(id) ?? ''}${data}`));
    running.set(id, child);
    return child;
  };
  /** Repeats a request until it has a result. */
  const call = async (id: string, method: string, path: string) => {
    let body;
    const attempt = async () => {
      const response = await fetch(`http://127.0.0.1:${ports.get(id).http}${path}`, { method });
      body = await response.json();
      return response.status === 503 || body === null ? body : 'done';
    };
    await expect.poll(attempt).toBe('done');
    return body;
  };
  return { cwd, errors, addressOf, start, stop, call };
}

test('the guide shows the service and its hunt', () => {
  for (const source of [FIRST, read('tickets.test.ts')]) expect(guide).toContain(source);
});

test('survives kill -9, an added member and a change of its shape, over TLS', async () => {
  const { errors, addressOf, start, stop, call } = await deployment();
  let orders = 0;
  const order = async (id: string) => expect(await call(id, 'PUT', `/orders/o${++orders}/1`)).toBe('accepted');
  for (const id of ['n1', 'n2', 'n3']) start(id);
  for (const id of ['n1', 'n2', 'n3']) await order(id);
  await call('n2', 'PUT', '/orders/o1/9');

  const { leader } = await call('n1', 'GET', '/members');
  await stop(leader);
  await order(leader === 'n1' ? 'n2' : 'n1');
  start(leader);

  start('n4');
  expect(await call(leader, 'PUT', `/members/n4/${addressOf('n4')}`)).toMatchObject({
    learners: [],
    voters: ['n1', 'n2', 'n3', 'n4'],
  });

  const restarts = [
    ['n1', 'second.mjs', 'SIGKILL'],
    ['n1', 'first.mjs', 'SIGTERM'],
    ['n1', 'second.mjs', 'SIGTERM'],
    ['n2', 'second.mjs', 'SIGKILL'],
    ['n3', 'second.mjs', 'SIGTERM'],
    ['n4', 'second.mjs', 'SIGKILL'],
  ];
  for (const [id, main, signal] of restarts) {
    expect((await call(id, 'GET', '/members')).version ?? 1).toBe(1);
    expect(await stop(id, signal)).toBe(signal === 'SIGTERM' ? 0 : null);
    start(id, main);
    await order(id);
  }
  for (const id of ['n1', 'n2', 'n3', 'n4']) {
    await expect.poll(async () => (await call(id, 'GET', '/members')).version).toBe(2);
    for (let n = 1; n <= orders; n++) expect(await call(id, 'GET', `/orders/o${n}`)).toEqual([n]);
  }
  // The members refuse n4 until it has been added.
  expect([...errors.values()].join('').replaceAll(/^.*n4 is not among the peers.*\n/gm, '')).toBe('');

  await stop('n1', 'SIGTERM');
  expect(await once(start('n1', 'first.mjs'), 'close')).toEqual([1, null]);
  expect(errors.get('n1')).toContain("the group's state has version 2, but this code has version 1");
});

test('recovers from a backup after all members are lost', async () => {
  const { cwd, addressOf, start, stop, call } = await deployment();
  for (const id of ['n1', 'n2', 'n3']) start(id);
  await call('n1', 'PUT', '/orders/ann/2');
  await stop('n1', 'SIGTERM');
  cpSync(join(cwd, 'orrery-out/tickets/n1'), join(cwd, 'backup'), { recursive: true });
  await Promise.all([stop('n2'), stop('n3')]);
  rmSync(join(cwd, 'orrery-out'), { recursive: true });

  cpSync(join(cwd, 'backup'), join(cwd, 'orrery-out/tickets/n1'), { recursive: true });
  writeFileSync(join(cwd, 'keep-only.mjs'), compile(read('keep-only.ts')));
  const kept = spawnSync(process.execPath, ['keep-only.mjs', 'tickets', 'n1', 'orrery-out/tickets/n1'], {
    cwd,
    encoding: 'utf8',
  });
  expect(kept).toMatchObject({ status: 0, stderr: '' });
  start('n1');
  start('n4');
  expect(await call('n1', 'PUT', `/members/n4/${addressOf('n4')}`)).toMatchObject({ voters: ['n1', 'n4'] });
  await call('n4', 'PUT', '/orders/bob/1');
  expect([await call('n4', 'GET', '/orders/ann'), await call('n4', 'GET', '/orders/bob')]).toEqual([[1, 2], [3]]);
});
