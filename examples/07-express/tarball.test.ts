// Runs the examples that users copy from the tarball. They share one installation, because packing is slow.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { buildSync } from 'esbuild';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';

const WAIT = { timeout: 60_000 };
const scratch = mkdtempSync(join(tmpdir(), 'orrery-express-'));
const project = join(scratch, 'project');
const installed = join(project, 'node_modules/orrery');

/**
 * Installs the tarball, with links to local copies of its dependencies instead of downloads. Optional peer dependencies
 * are not installed.
 */
beforeAll(() => {
  const pack = ['pack', '--ignore-scripts', '--silent', '--pack-destination', scratch];
  const tarball =
    process.env['ORRERY_TARBALL'] ?? join(scratch, execFileSync('npm', pack, { encoding: 'utf8' }).trim());
  mkdirSync(installed, { recursive: true });
  execFileSync('tar', ['-xzf', tarball, '-C', installed, '--strip-components=1']);
  const { dependencies } = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8')) as {
    dependencies: object;
  };
  for (const name of [...Object.keys(dependencies), 'express']) {
    const link = join(project, 'node_modules', name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(resolve('node_modules', name), link);
  }
});
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

/** Starts a program that is killed when the test ends. */
function launch(args: readonly string[], env: object, cwd?: string) {
  const child = spawn(process.execPath, args, { env: { ...env }, cwd });
  onTestFinished(() => void child.kill('SIGKILL'));
  const exited = once(child, 'exit');
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
  const printed = async (pattern: RegExp): Promise<string> => {
    await vi.waitUntil(() => pattern.test(output) || child.exitCode !== null, WAIT);
    expect(output).toMatch(pattern);
    return pattern.exec(output)![1]!;
  };
  const stop = async () => (child.kill('SIGTERM'), (await exited)[0] as unknown);
  return { printed, stop };
}

async function serve(file: string) {
  const { printed, stop } = launch([file], { PORT: '0', DATA: `${file}.data` });
  const origin = await printed(/^listening on (.*)\n/);
  const post = async (tenant: string, query: Record<string, string>) => {
    const request = { method: 'POST', headers: { 'content-type': 'application/pdf' }, body: `%PDF of ${tenant}` };
    const response = await fetch(`${origin}/${tenant}/invoices?${String(new URLSearchParams(query))}`, request);
    return { status: response.status, ...((await response.json()) as { id: string }) };
  };
  const get = async (tenant: string, id: string) => (await fetch(`${origin}/${tenant}/invoices/${id}`)).json();
  return { post, get, stop };
}

test.each([
  ['unbundled', { outfile: join(project, 'server.mjs'), format: 'esm', bundle: false }],
  ['bundled', { outfile: join(scratch, 'server.cjs'), format: 'cjs', bundle: true }],
] as const)('the Express application works %s', async (_name, options) => {
  const contents = readFileSync(join(installed, 'examples/07-express/server.ts'), 'utf8');
  buildSync({ stdin: { contents, loader: 'ts', resolveDir: project }, platform: 'node', ...options });
  const { post, get, stop } = await serve(options.outfile);

  const invoice = { to: 'ann+bills@example.org', due: '2027-01-31' };
  const tenants = Array.from({ length: 20 }, (_, index) => `tenant-${index}`);
  await Promise.all(
    tenants.map(async (tenant) => {
      const { status, id } = await post(tenant, invoice);
      expect(status).toBe(202);
      const checksum = createHash('sha256').update(`%PDF of ${tenant}`).digest('hex').slice(0, 8);
      const summary = `${tenant} sent ${invoice.to} invoice ${checksum}, due ${invoice.due}`;
      await expect.poll(() => get(tenant, id)).toMatchObject({ state: 'SUCCEEDED', result: { summary } });
      expect(await get('stranger', id)).toEqual({ error: 'no such invoice' });
    }),
  );
  const waiting = await post('tenant-0', { ...invoice, delayMs: '3600000' });
  expect(waiting).toMatchObject({ status: 202, isDuplicate: false });
  expect(await post('tenant-0', { ...invoice, to: 'ann' })).toMatchObject({ status: 400 });
  expect(await stop()).toBe(0);

  const restarted = await serve(options.outfile);
  expect(await restarted.post('tenant-0', invoice)).toEqual({ status: 200, id: waiting.id, isDuplicate: true });
  expect(await restarted.stop()).toBe(0);
});

test('the web process, its worker and "orrery worker" share one node', async () => {
  const example = join(installed, 'examples/10-web-and-worker');
  const cli = join(installed, 'dist/cli/main.js');
  const orrery = (...args: string[]) => spawnSync(process.execPath, [cli, ...args], { cwd: project, encoding: 'utf8' });
  const entryPoints = ['tasks', 'web', 'worker'].map((name) => join(example, `${name}.ts`));
  buildSync({ entryPoints, outdir: project, format: 'esm' });
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }');
  writeFileSync(
    join(project, 'orrery.yaml'),
    readFileSync(join(example, 'orrery.yaml'), 'utf8').replace(':7200', ':0'),
  );
  const [producerToken, workerToken] = ['producer', 'worker'].map(
    (role) => orrery('token', 'create', role, '--role', role).stdout,
  );
  const url = `http://${await launch([cli, 'node'], {}, project).printed(/"http-listens".*"address":"(.*?)"/)}`;

  const web = launch(['web.js'], { ORRERY_URL: url, ORRERY_TOKEN: producerToken, PORT: '0' }, project);
  const workerEnv = { ORRERY_URL: url, ORRERY_TOKEN: workerToken, PATH: process.env['PATH'] };
  const worker = launch(['worker.js'], workerEnv, project);
  const counts = `${await web.printed(/^listening on (.*)\n/)}/counts`;
  const post = (text: string) =>
    fetch(counts, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ text }) });
  expect((await post('')).status).toBe(400);
  const { id } = (await (await post('to be or not to be')).json()) as { id: string };
  const state = async () => (await fetch(`${counts}/${id}`)).json();
  await expect.poll(state, WAIT).toEqual({ state: 'SUCCEEDED', result: { words: 6 } });
  expect([await web.stop(), await worker.stop()]).toEqual([0, 0]);

  // The script runs until its worker is stopping. The worker has no --shell, so the command must keep waiting.
  const source =
    'echo "token=$ORRERY_TOKEN" > started; for n in $(seq 600); do [ -e stopping ] && exit 0; sleep 0.1; done; exit 1';
  const tasks = [
    { id: 'command', schedule: 'now', run: { shell: 'true' }, route: { labels: ['gpu'] } },
    { id: 'script', schedule: 'now', run: { script: { interpreter: 'sh', source } }, route: { labels: ['gpu'] } },
  ];
  writeFileSync(join(project, 'tasks.json'), JSON.stringify({ tasks }));
  const commands = launch(
    [cli, 'worker', '--interpreter', 'sh=sh', '--label', 'gpu', '--drain-seconds', '60'],
    workerEnv,
    project,
  );
  expect(orrery('task', 'submit', 'tasks.json')).toMatchObject({ status: 0 });
  await expect.poll(() => readFileSync(join(project, 'started'), 'utf8'), WAIT).toBe('token=\n');
  const stopped = commands.stop();
  await commands.printed(/"(stopping)"/);
  writeFileSync(join(project, 'stopping'), '');
  expect(await stopped).toBe(0);
  const { stdout } = orrery('task', 'list');
  expect(stdout).toMatch(/script=\S+\s+SUCCEEDED\s+1/);
  expect(stdout).toMatch(/command=\S+\s+PENDING\s+0/);
});
