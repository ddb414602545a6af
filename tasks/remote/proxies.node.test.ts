import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { connect as dial, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { sized } from '../../test-support/long-run.fixture.js';
import { runHere } from '../../dist/cli/command-line.fixture.js';
import { freePort } from '../../test-support/free-port.js';
import { hasPrograms } from '../../service/etcd/etcd-cluster.fixture.js';
import { ServedCluster } from '../../service/http/served-cluster.fixture.js';
import { ServedNode, tokenOf } from '../../service/http/served-node.fixture.js';
import { temporaryFolder, testScheduler } from '../open-schedulers.fixture.js';
import type { Scheduler } from '../scheduler.js';
import { Client } from './client.js';
import { faultyProxy, proxyTo, serve, type Treatment } from './proxy.fixture.js';

const token = tokenOf('operator');
const cluster = new ServedCluster();
const ONCE = { retry: { maxAttempts: 1 }, timeoutMs: 120_000 };
const TOMORROW = { delayMs: 86_400_000 };
vi.setConfig({ testTimeout: sized(180_000, 1_800_000), hookTimeout: 120_000 });

beforeAll(() => cluster.start());
afterAll(() => cluster.remove());

const connect = (url: unknown, settings: object = {}): Scheduler =>
  testScheduler({ url, token, ...settings }).scheduler;
const numbers = (length: number): number[] => Array.from({ length }, (_, n) => n);

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

const page = fc
  .tuple(
    fc.oneof(fc.constantFrom(200, 400, 401, 403, 404, 413, 429, 502), fc.integer({ min: 200, max: 599 })),
    fc.constantFrom(
      ['text/html', '<h1>Blocked</h1>'],
      ['text/plain; charset=utf-8', 'no healthy upstream\n'],
      ['text/plain', ''],
      ['application/json', '{"type":"about:blank"}'],
      ['application/json', '{"id":1,"ok":true}\n{"id":2,"ok":false,"refusal":"invalid"}\n'],
    ),
  )
  .map(([status, [type, body]]) => ({ status, headers: { 'content-type': type }, body }));
const fault: fc.Arbitrary<Treatment> = fc.oneof(
  fc.record({ page, forwards: fc.constant(0) }),
  fc.record({ page, forwards: fc.constant(1) }),
  fc.record({ cut: fc.record({ fraction: fc.constantFrom(0, 0.3, 0.9), isClean: fc.boolean() }) }),
  fc.constant({ forwards: 2 }),
);
const KINDS = ['submit', 'result', 'open', 'resume', 'heartbeat', 'poll', 'report', 'call', 'chunks'] as const;
/** For each kind of request, how its first few are treated. */
const plans = fc.record(
  Object.fromEntries(KINDS.map((kind) => [kind, fc.array(fc.option(fault, { freq: 3 }), { maxLength: 3 })])),
);

test('no run is lost, doubled or given a wrong outcome, whatever a proxy does', async () => {
  let trials = 0;
  const direct = new Client({ url: cluster.urls, token });
  const property = fc.property(plans, fc.boolean(), async (plan, buffers) => {
    const left = structuredClone(plan);
    const url = await faultyProxy(cluster.urls, (body) => {
      const kind = KINDS.find((one) => body.subarray(0, 40).includes(`"${one}"`));
      return { buffers, ...left[kind ?? '']?.shift() };
    });
    const name = `job${trials++}`;
    const calls: number[] = [];
    const worker = connect([url, url, url, url], { leaseMs: 60_000 });
    const work = (n: number): number => {
      calls.push(n);
      if (n % 4 === 3) throw new Error(`odd one ${n}`);
      return -n;
    };
    const plain = worker.handle(name, (n: number, { log }) => (log.info(`line ${n}`), work(n)), ONCE);
    const durable = worker.durable(`${name}-steps`, (n: number, run) => run.step('work', () => work(n)), ONCE);
    await worker.start();
    const light = new Client({ url, token });
    const tasks = [durable, plain, light.task(name, ONCE), plain];
    const outcomes = numbers(12).map(async (n) => (await tasks[n % 4]!.submit(n)).result().catch(String));
    expect(await Promise.all(outcomes)).toEqual(
      numbers(12).map((n) => (n % 4 === 3 ? expect.stringContaining(`odd one ${n}`) : -n)),
    );
    await worker.close();
    expect(calls.toSorted((a, b) => a - b)).toEqual(numbers(12));
    for (const state of ['PENDING', 'RUNNING'] as const) expect(await all(direct.runs({ name, state }))).toEqual([]);
    expect(await all(direct.runs({ name }))).toHaveLength(12);
  });
  await fc.assert(property, { numRuns: sized(3, 60), endOnFailure: true });
});

test('a low size limit splits batches, and fails only the value that exceeds it', async () => {
  const worker = connect(
    await faultyProxy(cluster.urls, (body) => (body.length > 20_000 ? { page: { status: 413 } } : {})),
  );
  const repeat = worker.handle(
    'repeat',
    ({ times }: { times: number; padding?: string }, { log }) => {
      for (let line = 0; line < 6; line++) log.info('é'.repeat(2_000));
      return 'x'.repeat(times);
    },
    ONCE,
  );
  await worker.start();
  const tooLarge = repeat.submit({ times: 1, padding: 'x'.repeat(30_000) }).catch(String);
  const runs = await Promise.all(
    numbers(6).map((n) => repeat.submit({ times: n === 0 ? 30_000 : 12_000, padding: '字'.repeat(3_000) })),
  );
  expect(await tooLarge).toMatch(/^TaskRejected.*client_max_body_size/);
  expect(await Promise.all(runs.map((run) => run.result().catch(String)))).toEqual([
    expect.stringMatching(/^ResultNotKept.*client_max_body_size/),
    ...numbers(5).map(() => 'x'.repeat(12_000)),
  ]);
  await expect.poll(() => all(runs[1]!.logs()), { timeout: 60_000 }).toHaveLength(6);
});

test('another member accepts the late lines of a durable run that already waits', async () => {
  let isWaiting = false;
  const routes = [
    await faultyProxy([cluster.urls[0]!], () => ({})),
    await faultyProxy([cluster.urls[1]!], () => (isWaiting ? {} : { page: { status: 502 } })),
  ];
  const { url } = await serve((incoming, outgoing) => {
    const { method, headers, url: path = '' } = incoming;
    const target = new URL(path, routes[path.endsWith('/logs') ? 1 : 0]);
    const sent = request(target, { method, headers }, (response) =>
      response.on('error', () => undefined).pipe(outgoing.writeHead(response.statusCode!, response.headers)),
    );
    incoming.pipe(sent.on('error', () => outgoing.destroy()));
  });
  const worker = connect(url);
  const review = worker.durable('review', async (_input: null, run) => {
    await run.step('ask', ({ log }) => log.info('asked'));
    await run.waitFor('approval');
  });
  await worker.start();
  const run = await review.submit(null);
  await expect.poll(() => run.heldBack()).toContain('approval');
  isWaiting = true;
  await expect.poll(() => all(run.logs()), { timeout: 30_000, interval: 500 }).toMatchObject([{ text: 'asked' }]);
});

test('producers and workers wait for Retry-After, in seconds or as a date', async () => {
  const date = (seconds: number): string => new Date(1000 * seconds).toUTCString();
  const times = { hello: [] as number[], open: [] as number[] };
  const url = await faultyProxy(cluster.urls, (body) => {
    if (body.includes('"hello"') && times.hello.push(performance.now()) === 1)
      return { page: { status: 429, headers: { 'retry-after': '1' } } };
    const isFirstOpen = body.includes('"open"') && times.open.push(performance.now()) === 1;
    return isFirstOpen ? { page: { status: 503, headers: { date: date(7), 'retry-after': date(8) } } } : {};
  });
  const worker = connect(url);
  worker.handle('patient', () => null);
  await worker.start();
  for (const [first, second] of Object.values(times)) expect(second! - first!).toBeGreaterThan(990);
});

test.each([
  ['a wait', (ms: number) => sleep(ms)],
  ['a blocked event loop', async (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)],
])('after %s, a call does not use a connection that a proxy is about to close', async (_, pass) => {
  const idleMs = 5_000;
  const usedMs = new WeakMap<object, number>();
  const { url } = await serve((incoming, outgoing) => {
    const { socket, headers } = incoming;
    // The request and the proxy's close cross on the network.
    if (performance.now() - (usedMs.get(socket) ?? Infinity) >= idleMs) return void socket.destroy();
    outgoing.on('finish', () => usedMs.set(socket, performance.now()));
    const forwarded = request(new URL(incoming.url!, cluster.urls[0]), { method: 'POST', headers }, (response) =>
      response.pipe(outgoing.writeHead(response.statusCode!, response.headers)),
    );
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
  });
  const producer = connect(url);
  await producer.start();
  const run = await producer.task('idle').submit(null, TOMORROW);
  // The proxy runs in this process, so let it finish its response first.
  await sleep(200);
  await pass(idleMs + 100);
  expect(await run.cancel()).toBe(true);
});

test('task logs --follow continues on another member', async () => {
  const first = await proxyTo(cluster.urls[0]!);
  const worker = connect(cluster.urls);
  const talk = worker.handle(
    'talk',
    async (_: null, { log }) => {
      log.info('before');
      await vi.waitUntil(() => first.requests >= 5, 60_000);
      first.close();
      log.info('after');
    },
    ONCE,
  );
  await worker.start();
  const { id } = await talk.submit(null);
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'token'), token);
  const flags = ['--follow', '--url', `${first.url},${cluster.urls[1]!.href}`, '--token-file', 'token'];
  expect(await runHere(folder, 'task', 'logs', id, ...flags)).toMatchObject({ code: 0, stdout: 'before\nafter\n' });
});

describe('a member that runs but cannot serve', () => {
  const unready = new ServedNode();
  const tokens = { file: token, cluster: '' };
  const members = (): readonly URL[] => [unready.url(), ...cluster.urls.slice(1)];
  const orrery = (url: string, secret: string, ...words: string[]) => {
    writeFileSync(unready.file('token'), secret);
    return runHere(unready.folder, ...words, '--url', url, '--token-file', 'token');
  };
  beforeAll(async () => {
    await unready.start({}, { members: ['n2'], peers: { n2: { host: '127.0.0.1', port: await freePort() } } });
    const create = ['token', 'create', 'app', '--role', 'operator', '--cluster'];
    const { code, stdout, stderr } = await orrery(cluster.urls[0]!.href, tokenOf('admin'), ...create);
    expect(code, stderr).toBe(0);
    tokens.cluster = stdout.trim();
    await vi.waitUntil(async () => (await unready.fetch(token, '/health/ready')).status === 503, 60_000);
  });
  afterAll(() => unready.remove());

  test.each(['file', 'cluster'] as const)('disturbs no worker and no command, with a %s token', async (source) => {
    let resumes = 0;
    const url = await faultyProxy(members(), (body) => ((resumes += Number(body.includes('"resume"'))), {}));
    const worker = connect(url, { token: tokens[source], leaseMs: 120_000 });
    const negate = worker.durable(`negate-${source}`, (n: number, run) => run.step('negate', () => -n));
    await worker.start();
    for (const n of [1, 2, 3, 4]) {
      const run = await negate.submit(n);
      expect(resumes).toBe(0);
      expect(await run.result()).toBe(-n);
      expect(await orrery(url, tokens[source], 'task', 'show', run.id)).toMatchObject({ code: 0 });
    }
  });

  test('does not keep the connections of a TCP load balancer', async () => {
    let turn = 0;
    const balancer = createServer((socket) =>
      pipeline(socket, dial(Number(members()[turn++ % 3]!.port), '127.0.0.1'), socket, () => undefined),
    ).listen(0, '127.0.0.1');
    onTestFinished(() => void balancer.close());
    await once(balancer, 'listening');
    const url = `http://127.0.0.1:${(balancer.address() as AddressInfo).port}`;
    expect(await orrery(url, token, 'task', 'list')).toMatchObject({ code: 0 });
  });

  test('gets only the first request several times, if the address leads to no other member', async () => {
    let requests = 0;
    const url = await faultyProxy([unready.url()], () => (requests++, {}));
    const client = new Client({ url, token, requestTimeoutMs: 2_500 });
    await expect(client.task('mail').submit(null)).rejects.toThrow('no response');
    expect(requests).toBeLessThan(12);
  });
});

/** Only addresses and folders are set. The first server hides the member's `X-Accel-Buffering` from the second. */
function nginx(port: number, inner: number): string {
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`);
  return `daemon off; master_process off; pid nginx.pid; events {}
    http { ${folders.join(' ')} access_log off;
      upstream orrery { ${cluster.urls.map(({ host }) => `server ${host};`).join(' ')} }
      server { listen 127.0.0.1:${inner}; location / { proxy_pass http://orrery; } }
      server { listen 127.0.0.1:${port}; location / { proxy_pass http://127.0.0.1:${inner}; } } }`;
}

/** The timeouts are those of Debian's configuration file. */
function haproxy(port: number): string {
  const timeouts = ['connect 5000', 'client 50000', 'server 50000'].map((timeout) => `timeout ${timeout}`);
  const servers = cluster.urls.map(({ host }, n) => `server n${n} ${host}`);
  return [
    'global',
    'maxconn 400',
    'listen orrery',
    'mode http',
    `bind 127.0.0.1:${port}`,
    ...timeouts,
    ...servers,
    '',
  ].join('\n');
}

describe.each([
  ['nginx', nginx, ['-p', '.', '-e', 'errors', '-c'], /^TaskRejected.*client_max_body_size/],
  ['haproxy', haproxy, ['-db', '-f'], /^accepted/],
] as const)('%s with its default settings', (program, configuration, flags, largeInput) => {
  test.runIf(hasPrograms(`Orrery behind ${program}`, program))('carries producers and workers', async () => {
    const [cwd, port] = [temporaryFolder(), await freePort()];
    writeFileSync(join(cwd, 'proxy.conf'), configuration(port, await freePort()));
    const child = spawn(program, [...flags, 'proxy.conf'], { cwd, stdio: 'ignore' });
    const exited = once(child, 'exit');
    onTestFinished(async () => void (child.kill(), await exited));
    const scheduler = connect(`http://127.0.0.1:${port}`, { concurrency: 30 });
    const echo = scheduler.handle(program, (text: string) => text, ONCE);
    await scheduler.start();
    const inputs = numbers(30).map((n) => `${n}${'字'.repeat(15_000)}`);
    const [slow, ...runs] = await Promise.all([echo.submit('', TOMORROW), ...inputs.map((text) => echo.submit(text))]);
    const cancelled = slow.result().catch(String);
    expect(await Promise.all(runs.map((run) => run.result()))).toEqual(inputs);
    expect(await echo.submit('字'.repeat(360_000), TOMORROW).then(() => 'accepted', String)).toMatch(largeInput);
    await slow.cancel();
    expect(await cancelled).toContain('was cancelled');
  });
});
