// The behaviour that does not depend on the coordinator. One lease node is enough, and starts without an election.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { RequestError, type RunningNode } from '../../../runtime/node/index.js';
import { writeProject } from '../../../sim/process/simulate.fixture.js';
import { positionIn, UNKNOWN_POSITION } from '../../coordinator/index.js';
import { BACKENDS } from './backends.fixture.js';
import { Holder, startCluster, type Cluster } from './cluster.fixture.js';
import { coordinatorClient, type CoordinatorClient } from './index.js';

describe('a client', () => {
  let cluster: Cluster;
  let node: RunningNode;
  let client: CoordinatorClient;

  beforeEach(async () => {
    const options = { store: { limits: { historyEvents: 12_000 } } };
    cluster = await startCluster({ ...BACKENDS[1], options }, 1);
    [node] = cluster.nodes;
    client = coordinatorClient(node);
  });
  afterEach(() => cluster.stop());

  /** Passes every reply of the coordinator through `change`, except those that only report the store's position. */
  function intercept(change: (type: string, reply: unknown) => unknown): void {
    const ask = node.ask.bind(node) as (...args: unknown[]) => Promise<unknown>;
    const changed = async (to: string, message: { type: string; requestId?: string }, options: unknown) => {
      const reply = await ask(to, message, options);
      return positionIn(message.requestId ?? '') === UNKNOWN_POSITION ? reply : change(message.type, reply);
    };
    vi.spyOn(node, 'ask').mockImplementation(changed as never);
  }
  const loseReply = () => Promise.reject(new RequestError('timeout', 'the reply was lost', true));

  async function write(prefix: string, events: number): Promise<void> {
    const then = Array.from({ length: 100 }, (_, n) => ({ kind: 'put', key: prefix + n, value: 0, leaseId: '' }));
    await Promise.all(Array.from({ length: events / 100 }, () => client.txn({ then })));
  }
  const watchCount = () =>
    node.stateOf('coordinator', ({ watches }: { watches: Map<string, { filter: { prefix: string } }> }) =>
      [...watches.values()].filter(({ filter }) => filter.prefix === 'k/'),
    )?.length;

  it('repeats a request whose reply is lost under the same id', async () => {
    const seen: Record<string, unknown[]> = {};
    intercept((type, reply) => ((seen[type] ??= []).push(reply) % 2 === 1 ? loseReply() : reply));
    await client.lock('report', ({ guard }) => client.put('k', 1, { guard }));
    expect(seen['lease-grant']).toEqual([seen['lease-grant'][0], seen['lease-grant'][0]]);
    expect(await client.get('k')).toMatchObject({ version: 1 });
    expect((await client.list('coordinator-client/')).entries).toEqual([]);
  });

  it('says that a write without a reply may have happened', async () => {
    intercept(loseReply);
    await expect(client.put('k', 1, { timeoutMs: 50 })).rejects.toMatchObject({ mayHaveHappened: true });
  });

  it('does not repeat a write whose outcome the store has lost', async () => {
    const failure = { type: 'failed', requestId: '', error: 'unknown', detail: 'the results are lost', isFinal: true };
    const replies = [failure];
    intercept((_type, reply) => replies.pop() ?? reply);
    const expected = { name: 'RequestError', code: 'unavailable', message: failure.detail, mayHaveHappened: true };
    await expect(client.delete('k', { timeoutMs: Infinity })).rejects.toMatchObject(expected);
  });

  it('keeps a lock for longer than its TTL, and counts each renewal from when it was sent', async () => {
    const holder = new Holder((work) => client.lock('report', work, { ttlMs: 4000 }));
    const { signal } = await holder.started;
    let renewals = 0;
    let deliver = (): void => undefined;
    intercept((type, reply) => {
      if (type !== 'lease-keep-alive' || ++renewals <= 4) return reply;
      return renewals === 5 ? new Promise((resolve) => (deliver = () => resolve(reply))) : loseReply();
    });
    await vi.waitFor(() => expect(renewals).toBeGreaterThan(5), { timeout: 60_000, interval: 5 });
    expect(signal.aborted).toBe(false);
    // In the end, the 3.6 s until the deadline have passed since the renewal was sent, but not since its reply.
    const now = performance.now.bind(performance);
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + 1200);
    try {
      deliver();
      await new Promise(setImmediate);
      clock.mockImplementation(() => now() + 3500);
      expect(await holder.finish()).toMatchObject({ code: 'lost' });
    } finally {
      clock.mockRestore();
    }
  });

  it('reports a loss during blocking work, with what the work threw', async () => {
    const failure = new Error('failed');
    const block = () => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
      throw failure;
    };
    await expect(client.lock('report', block, { ttlMs: 500 })).rejects.toMatchObject({ code: 'lost', cause: failure });
  });

  it('notices that its lock key was deleted', async () => {
    const holder = new Holder((work) => client.lock('report', work, { ttlMs: 1000 }));
    await client.delete((await holder.started).guard[0].key);
    expect(await holder.ended).toMatchObject({ code: 'lost' });
  });

  it('passes the caller’s abort to running work, and holds the lock until the work returns', async () => {
    const stop = new AbortController();
    const work = async ({ signal, guard }) => {
      stop.abort('enough');
      await client.put('k', 1, { guard });
      return signal.reason;
    };
    expect(await client.lock('report', work, { signal: stop.signal })).toBe('enough');
  });

  it('does not lead while another candidate of the coordinator does', async () => {
    const heard: string[] = [];
    node
      .connect((_, { type }) => heard.push(type))
      .ask('coordinator', { type: 'campaign', election: 'e', candidate: '' });
    await expect.poll(() => heard).toEqual(['elected']);
    await expect(client.lead('e', () => 1)).rejects.toMatchObject({ code: 'invalid', mayHaveHappened: false });
  });

  it('pauses the watch of a slow consumer, resumes it without a gap, and closes it on break', async () => {
    let count = 0;
    const events = client.watch('k/');
    await client.put('k/first', 0);
    const versions = new Map<string, number>();
    for await (const { entry } of events) {
      if (entry.version !== (versions.get(entry.key) ?? 0) + 1) throw new Error(`${entry.key} is out of order`);
      versions.set(entry.key, entry.version);
      if (++count === 10_501) break;
      if (count > 1) continue;
      await write('k/', 10_500);
      await expect.poll(watchCount).toBe(0);
    }
    await expect.poll(watchCount).toBe(0);
  });

  it('reports compaction only to a watch that has missed events', async () => {
    const stop = new AbortController();
    const quiet = client.watch('k/', { signal: stop.signal });
    const next = quiet.next();
    const revision = await client.put('other/first', 0);
    await expect.poll(watchCount).toBe(1);
    await node.ask('coordinator', { type: 'compact', requestId: 'c', revision: await client.put('other/last', 0) });
    const late = client.watch('other/', { fromRevision: revision });
    await expect(late.next()).rejects.toMatchObject({ code: 'compacted' });
    // Long enough for the quiet watch to repeat its request.
    await new Promise((resolve) => setTimeout(resolve, 1100));
    await client.put('k/a', 1);
    expect((await next).value).toMatchObject({ entry: { key: 'k/a' } });
    stop.abort();
    await expect(quiet.next()).rejects.toMatchObject({ code: 'aborted' });
  });

  it.each([undefined, new Error('the reader has left')])('closes a quiet watch with its stream: %s', async (error) => {
    const stream = Readable.from(client.watch('k/')).resume();
    await expect.poll(watchCount).toBe(1);
    await once(stream.destroy(error), 'close').catch(() => undefined);
    await expect.poll(watchCount).toBe(0);
  });

  it('closes a watch that has not started, which then delays no write', async () => {
    intercept((type, reply) => (type === 'read' ? loseReply() : reply));
    const events = client.watch('k/');
    const next = events.next();
    await events.return();
    expect(await next).toMatchObject({ done: true });
    await client.put('k/a', 1);
  });

  it('writes once if the network duplicates a write, and one copy is refused', async () => {
    const refusal = { type: 'failed', error: 'unavailable', detail: 'no leader is known' };
    let writes = 0;
    intercept((type, reply) => (type === 'txn' && ++writes === 1 ? refusal : reply));
    await client.put('k', 1);
    expect(await client.get('k')).toMatchObject({ version: 1 });
  });

  it('makes concurrent writes wait, and refuses those that have waited too long without sending them', async () => {
    const { promise: released, resolve: release } = Promise.withResolvers();
    intercept((_type, reply) => released.then(() => reply));
    const patient = Array.from({ length: 300 }, (_, n) => client.put('k', n, { timeoutMs: 120_000 }));
    const refused = [{ timeoutMs: 20 }, { signal: AbortSignal.timeout(1) }].map((options) =>
      client.put('refused', 1, options).catch(({ code, mayHaveHappened }) => [code, mayHaveHappened]),
    );
    setTimeout(release, 200);
    expect(await Promise.all(refused)).toEqual([
      ['unavailable', false],
      ['aborted', false],
    ]);
    await Promise.all(patient);
    expect((await client.list('')).entries).toContainEqual(expect.objectContaining({ key: 'k', version: 300 }));
    expect(await client.get('refused')).toBeUndefined();
  });

  it.each([false, true])('lists pages at one revision (compacted meanwhile: %s)', async (isCompacted) => {
    await client.put('k/0', 'x'.repeat(500_000));
    const keys = Array.from({ length: 2500 }, (_, n) => `k/1${String(n).padStart(4, '0')}`);
    for (let first = 0; first < keys.length; first += 100) {
      const then = keys
        .slice(first, first + 100)
        .map((key) => ({ kind: 'put', key, value: key.repeat(120), leaseId: '' }));
      await client.txn({ then });
    }
    let reads = 0;
    intercept(async (type, reply) => {
      if (type !== 'read' || ++reads > 1) return reply;
      const revision = await client.delete('k/12499');
      if (isCompacted) await node.ask('coordinator', { type: 'compact', requestId: 'c', revision });
      return reply;
    });
    const { entries } = await client.list('k/', { timeoutMs: 120_000 });
    expect(reads).toBe(isCompacted ? 4 : 2);
    expect(entries.map(({ key }) => key)).toEqual(['k/0', ...keys.slice(0, isCompacted ? -1 : undefined)]);
  });

  it('refuses invalid arguments', async () => {
    const calls = [
      () => client.lock(7 as never, () => 1),
      () => client.lock('a', undefined as never),
      () => client.lead('a', () => 1, { ttlMs: 0.5 }),
      () => client.lock('a'.repeat(2000), () => 1),
      () => client.put('k', new Date() as never),
      () => client.put('k', 1, { guard: [{}] as never }),
      async () => client.watch('k', { fromRevision: 0 }),
      () => client.put('k', 1, [{ key: 'k', target: 'create', operator: '=', operand: 1 }]),
      () => client.lock('k', () => undefined, { timeoutMs: 200 }),
      async () => coordinatorClient({ signal: node.signal, stateOf: () => undefined } as never),
    ];
    for (const call of calls) await expect(call()).rejects.toMatchObject({ code: 'invalid', mayHaveHappened: false });
  });
});

it('does not repeat a write that gossip has forgotten', async () => {
  const cluster = await startCluster(BACKENDS[3], 1);
  onTestFinished(() => cluster.stop());
  const [node] = cluster.nodes;
  const client = coordinatorClient(node);
  const ask = node.ask.bind(node);
  vi.spyOn(node, 'ask').mockImplementationOnce(async (...request) => {
    await ask(...request);
    await client.put('k', 'later');
    await Promise.all(Array.from({ length: 1024 }, () => client.delete('other')));
    throw new RequestError('timeout', 'the reply was lost', true);
  });
  const late = client.put('k', 'earlier', { timeoutMs: 120_000 });
  await expect(late).rejects.toMatchObject({ code: 'unavailable', mayHaveHappened: true });
  expect(await client.get('k')).toMatchObject({ value: 'later' });
});

it('the program in the manual prints its output and exits by itself', () => {
  const page = readFileSync(new URL('../../../docs/simulation/coordination.md', import.meta.url), 'utf8');
  const [, program, output] = /```js\n([^]*?)```[^]*?```text\n([^]*?)```/.exec(page) ?? [];
  // Long timers that are still pending at `node.stop()` would keep the process running.
  const pending = `
    const ignore = () => undefined;
    await new Promise((started) => store.lead('x', () => new Promise(started), { ttlMs: 86_400_000 }).catch(ignore));
    store.lead('x', ignore).catch(ignore);
    store.watch('x').next();
    await store.get('x');
    await node.stop();`;
  const cwd = writeProject({ 'main.mjs': program.replace('await node.stop();', pending) });
  const { stdout, stderr, status } = spawnSync(process.execPath, ['main.mjs'], {
    cwd,
    timeout: 120_000,
    encoding: 'utf8',
  });
  expect({ stdout, stderr, status }).toEqual({ stdout: output, stderr: '', status: 0 });
});
