import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compileFunction } from 'node:vm';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Scheduler } from '../../../tasks/index.js';
import { runHere } from '../../command-line.fixture.js';

// Tests versions, retry budgets and services on one real node, through the CLI and the library. Runs the examples from
// the docs.

const POLL_OPTIONS = { timeout: 30_000 };
const folder = mkdtempSync(join(tmpdir(), 'orrery-rollout-'));
const orrery = (line: string) => runHere(folder, ...line.split(' '));
let scheduler: Scheduler;

/** Starts a server that responds with its name, but leaves requests for `/held` pending. */
async function backend(name: string) {
  const state = { status: 200, asked: [] as string[], held: [] as ServerResponse[] };
  const server = createServer(({ url = '' }, response) => {
    state.asked.push(url);
    if (url === '/held') state.held.push(response);
    else response.writeHead(state.status).end(name);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return Object.assign(state, { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
}
const [one, two, unlisted] = await Promise.all([backend('one'), backend('two'), backend('unlisted')]);

async function start(): Promise<void> {
  scheduler = new Scheduler({ config: join(folder, 'orrery.yaml'), log: () => undefined });
  scheduler.handle('invoice', (input) => ({ by: 'v1', input }));
  scheduler.handle('invoiceV2', (input) => ({ by: 'v2', input }));
  await scheduler.start();
}

beforeAll(() => {
  const node = { node: 'n1', cluster: 'test', listen: '127.0.0.1:0', coordinator: 'raft', dataDirectory: 'data' };
  writeFileSync(
    join(folder, 'orrery.yaml'),
    JSON.stringify({ ...node, executors: { http: { allow: [one.url, two.url] } } }),
  );
  return start();
});

afterAll(async () => {
  await scheduler.close();
  for (const { server } of [one, two, unlisted]) server.close();
  rmSync(folder, { recursive: true });
});

function example(page: string, language: string): string {
  const text = readFileSync(new URL(`../../../docs/scheduler/${page}.md`, import.meta.url), 'utf8');
  return text.split(`\`\`\`${language}\n`)[1]!.split('```')[0]!.replace('http://127.0.0.1:8080', one.url);
}

function runExample(page: string, last: string, names: object = {}): Promise<unknown> {
  const code = `return (async () => { ${example(page, 'ts').replaceAll(': string', '')} return ${last}; })()`;
  return compileFunction(code, [], { contextExtensions: [{ scheduler, ...names }] })();
}

async function submit(definitions: string, flags = '') {
  writeFileSync(join(folder, 'tasks.yaml'), definitions);
  const { stdout, stderr } = await orrery(`task submit tasks.yaml --json${flags}`);
  expect(stderr).toBe('');
  return scheduler.run(JSON.parse(stdout)[0].executionId);
}
const resultOf = async (definitions: string, flags = '') => (await submit(definitions, flags)).result();

describe('versions', () => {
  it('are chosen by attribute, and a manual rollback survives a restart', async () => {
    const tasks = example('rollouts', 'yaml');
    expect(await resultOf(tasks)).toEqual({ by: 'v2', input: { order: 17 } });
    // This worker does not have v3.
    expect(await resultOf(tasks.replace('weight: 10', 'weight: 100'), ' --attribute region=us')).toMatchObject({
      by: 'v1',
    });
    await expect
      .poll(async () => (await orrery('rollout list')).stdout, POLL_OPTIONS)
      .toMatch(/v1\s+1\s+0.*stable\n.*v2\s+1\s+0/);
    expect(await orrery('rollout back invoice v22')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('known: v2, v1'),
    });
    expect(await orrery('rollout back invoice v1')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('is the stable'),
    });
    expect((await orrery('rollout back invoice v2')).stdout).toBe('rolled back v2 of invoice\n');
    await scheduler.close();
    await start();
    expect(await resultOf(tasks)).toMatchObject({ by: 'v1' });
    await orrery('rollout resume invoice v2');
    expect(await resultOf(tasks)).toMatchObject({ by: 'v2' });
  });

  it('roll back automatically, and the retry runs the stable version', async () => {
    const broken = scheduler.handle('broken', () => Promise.reject(new Error('no')));
    const task = scheduler.handle('mail', () => 'sent', {
      retry: { initialMs: 20, maxAttempts: 20 },
      rollout: { versions: [{ name: 'v2', run: broken, weight: 100 }], rollBack: { failures: 2 } },
    });
    // The worker uses the stable version until it learns about the new handler. To wait for that, first submit a task
    // with a route. Such a task starts only once the worker knows the handler.
    await (await scheduler.task('mail').submit(null)).result();
    const run = await task.submit(null, { namespace: 'acme' });
    expect(await run.result()).toBe('sent');
    expect((await orrery(`task show ${run.id}`)).stdout).toMatch(/version of each attempt: (v2, ){2,}stable\n/);
    expect((await task.versions.within('acme').list())[0]).toMatchObject({
      rolledBack: { reason: '2 of its last 2 attempts failed' },
    });
  });

  it('are rejected for a workflow step', () => {
    const addStep = () =>
      scheduler.workflow('flow').step('only', [], () => null, { rollout: { versions: [] } } as never);
    expect(addStep).toThrow('a step has no versions');
  });

  it('work in the library as the docs show', async () => {
    const listed = await runExample('rollouts', 'resize.versions.list()', { console: { log: () => undefined } });
    expect(listed).toContainEqual(
      expect.objectContaining({ name: 'v2', rolledBack: expect.objectContaining({ reason: 'by hand' }) }),
    );
  });
});

it('a retry waits until first attempts have refilled the retry budget', async () => {
  const limit = { key: 'thrifty', retryBudget: { percent: 50, floor: 1, perMs: 3_600_000 } };
  const calls: string[] = [];
  const task = scheduler.handle(
    'thrifty',
    (name: string) => (calls.push(name) === 1 ? Promise.reject(new Error('no')) : name),
    { limit, retry: { initialMs: 1 } },
  );
  const first = await task.submit('first');
  await expect
    .poll(async () => (await orrery(`task show ${first.id}`)).stdout, POLL_OPTIONS)
    .toContain('waits for the retry budget');
  await task.submit('second');
  await first.result();
  expect(calls).toEqual(['first', 'second', 'first']);
});

it('concurrent submissions with the same expiring key create one run', async () => {
  const task = scheduler.handle('page', () => null, { dedupeForMs: 3_600_000 });
  const runs = await Promise.all(Array.from({ length: 20 }, () => task.submit(null, { key: 'disk' })));
  expect([...new Set(runs.map(({ id }) => id))]).toEqual([expect.stringMatching(/^page=/)]);
});

describe('services', () => {
  const request = (url: string): string =>
    `tasks: [{ id: ask, schedule: now, retry: { maxAttempts: 1 }, run: { http: { url: '${url}', balance: least-loaded } } }]`;
  async function until(service: string, healths: string): Promise<void> {
    for await (const instances of scheduler.services.watch(service))
      if (instances.map(({ health }) => health).join() === healths) return;
  }

  it('receive task requests while healthy, least loaded first', async () => {
    expect(await runExample('services', 'chosen')).toMatchObject({ url: one.url });
    await orrery(
      `service register billing b2 ${two.url} --ttl 1h --check /health --check-every 100ms --check-timeout 1m`,
    );
    await until('billing', 'healthy,healthy');
    const held = await submit(request('service://billing/held'));
    await expect.poll(() => one.held.length, POLL_OPTIONS).toBe(1);
    const charge = example('services', 'yaml');
    expect([await resultOf(charge), await resultOf(charge)]).toMatchObject([{ output: 'two' }, { output: 'two' }]);
    expect(two.asked).toContain('/charges');
    two.status = 503;
    await until('billing', 'healthy,unhealthy');
    expect(await resultOf(charge)).toMatchObject({ output: 'one' });
    expect((await orrery('service list')).stdout).toMatch(/b2.*unhealthy\s+answered 503/);
    expect((await orrery('service choose billing --hash-key k')).stdout).toBe(`${one.url}\n`);
    await held.cancel();
    await orrery('service deregister billing b2');
    await scheduler.services.deregister('billing', 'b1');
    expect(await scheduler.services.list()).toEqual([]);
    await expect(resultOf(request('service://billing'))).rejects.toThrow('billing has no healthy instance');
  });

  it('receive no requests or health checks unless the node allows their address', async () => {
    await scheduler.services.register({ service: 'other', instance: 'a', url: unlisted.url });
    await scheduler.services.register({ service: 'other', instance: 'b', url: unlisted.url, check: { path: '/' } });
    await until('other', 'healthy,unhealthy');
    await expect(resultOf(request('service://other'))).rejects.toThrow('not allowed on this node');
    expect([(await scheduler.services.list('other'))[1]?.reason, unlisted.asked]).toEqual([
      expect.stringContaining('not allowed'),
      [],
    ]);
  });

  it('report their load when they renew', async () => {
    let load = 0;
    await scheduler.services.register({
      service: 'busy',
      instance: 'a',
      url: one.url,
      ttlMs: 1_000,
      load: () => load++,
    });
    await expect.poll(async () => (await scheduler.services.choose('busy'))?.load, POLL_OPTIONS).toBeGreaterThan(0);
  });
});
