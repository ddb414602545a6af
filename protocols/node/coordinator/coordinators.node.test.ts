// The same tests run on every coordinator. The clusters run concurrently, because they mostly wait for timers.
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { RunningNode } from '../../../runtime/node/index.js';
import { BACKENDS } from './backends.fixture.js';
import { aborted, failCoordinator, Holder, startCluster, type Cluster } from './cluster.fixture.js';
import { coordinatorClient, type CoordinatorClient, type WatchEvent } from './index.js';

const PATIENT = { timeoutMs: 120_000 };
const until = <T>(check: () => T | Promise<T>) => vi.waitFor(check, { timeout: 120_000, interval: 20 });
const test = (name: string, run: () => Promise<void>, applies = true) =>
  applies && it(name, { concurrent: false }, run);

async function take(events: AsyncIterator<WatchEvent>, count: number): Promise<string[]> {
  const taken: string[] = [];
  while (taken.length < count) {
    const { kind, entry } = (await events.next()).value as WatchEvent;
    taken.push(`${kind} ${entry.key} ${JSON.stringify(entry.value)}`);
  }
  return taken;
}

describe.concurrent.each(BACKENDS)('$name', (backend) => {
  const { exclusiveLeader: isExclusive } = backend.coordinator.guarantees;
  let cluster: Cluster;
  let nodes: readonly RunningNode[];
  let a: CoordinatorClient, b: CoordinatorClient, c: CoordinatorClient;

  beforeAll(async () => {
    cluster = await startCluster(backend, 3);
    ({ nodes } = cluster);
    [a, b, c] = nodes.map(coordinatorClient);
    await Promise.all([a, b, c].map((client) => client.get('ready', PATIENT)));
  });
  afterAll(() => cluster.stop());

  /** Runs a test on a node of its own, which it may break. */
  async function alone(run: (node: RunningNode, client: CoordinatorClient) => Promise<void>): Promise<void> {
    const single = await startCluster(backend, 1);
    await run(single.nodes[0], coordinatorClient(single.nodes[0])).finally(() => single.stop());
  }

  const putOf = (key: string) => ({ kind: 'put', key, value: 1, leaseId: '' }) as const;

  test('txn writes several keys, or runs its other branch', async () => {
    const compare = [{ key: 'both/a', target: 'version', operator: '=', operand: 0 }] as const;
    const txn = { compare, then: [putOf('both/a'), putOf('both/b')], else: [{ kind: 'get', key: 'both/b' }] } as const;
    expect(await a.txn(txn, PATIENT)).toMatchObject({ succeeded: true });
    expect(await a.txn(txn, PATIENT)).toMatchObject({ succeeded: false, results: [{ found: { version: 1 } }] });
    await expect(a.txn({ than: [] } as never)).rejects.toMatchObject({ code: 'invalid' });
  });

  test('a txn message is applied only if its id is surely new', async () => {
    const send = (requestId: string, key = 'by-id') =>
      nodes[0].ask('coordinator', { type: 'txn', requestId, compare: [], then: [putOf(key)], else: [] }, PATIENT);
    expect(await send('order-7')).toMatchObject({ error: 'invalid', detail: expect.stringContaining('uniqueId()') });
    const inDoubt = { error: 'unknown', isFinal: true, detail: expect.stringContaining('from another node') };
    expect(await send('n2-1-900')).toMatchObject(inDoubt);
    expect(await a.get('by-id', PATIENT)).toBeUndefined();
    const prefix = nodes[0].stateOf('coordinator', ({ sent }) => sent.ownPrefix);
    for (let n = 0; n < 2; n++) expect(await send(`${prefix}900`)).toMatchObject({ type: 'txn-done' });
    expect(await a.get('by-id', PATIENT)).toMatchObject({ version: 1 });
    expect(await send(`${prefix}900`, 'other')).toMatchObject({ error: 'invalid' });
  });

  test('serves every subscription to a client from node.connect', async () => {
    const heard = new Set<string>();
    const client = nodes[1].connect((_, { type }) => heard.add(type));
    client.ask('coordinator', { type: 'campaign', election: 'raw', candidate: 'me' });
    client.ask('coordinator', { type: 'watch', watchId: 'w', prefix: 'viewed/', fromRevision: 1 });
    client.ask('coordinator', { type: 'watch-members' });
    client.ask('view', { type: 'view-subscribe' });
    client.ask('shards', { type: 'locks-follow' });
    await b.put('viewed/a', 1, PATIENT);
    const expected = ['elected', 'watch-events', 'members', 'view-changed', 'locks-changed'];
    await until(() => expect([...heard]).toEqual(expect.arrayContaining(expected)));
    client.ask('view', { type: 'view-unsubscribe' });
    client.ask('coordinator', { type: 'resign', election: 'raw', token: 0 });
    await until(() => expect(heard).toContain('resigned'));
  });

  test('a watch that has started sees the write of another node', async () => {
    const events = b.watch('started/');
    await events.started;
    await a.put('started/key', 1, PATIENT);
    expect(await take(events, 1)).toEqual(['put started/key 1']);
    await events.return?.();
  });

  test('reads, writes and watches keys', async () => {
    const events = b.watch('price/');
    await b.put('price/tea', { cents: 1 }, PATIENT);
    await b.put('other', 2, PATIENT);
    const revision = await b.put('price/jam', 3, PATIENT);
    await b.delete('price/tea', PATIENT);
    expect(await take(events, 3)).toEqual(['put price/tea {"cents":1}', 'put price/jam 3', 'delete price/tea null']);
    await events.return?.();
    expect(await b.get('price/tea', PATIENT)).toBeUndefined();
    expect((await b.list('price/', PATIENT)).entries).toMatchObject([{ key: 'price/jam', modRevision: revision }]);
    const past = b.watch('price/', { fromRevision: revision });
    expect(await take(past, 2)).toEqual(['put price/jam 3', 'delete price/tea null']);
    await past.return?.();
  });

  test(
    'refuses a lock that it cannot keep exclusive',
    async () => {
      await expect(a.lock('x', () => 1)).rejects.toMatchObject({ code: 'invalid', mayHaveHappened: false });
    },
    !isExclusive,
  );

  for (const verb of isExclusive ? (['lock', 'lead'] as const) : (['lead'] as const)) {
    test(`${verb}: the next holder starts after a return or a throw, and fences the previous one`, async () => {
      const first = new Holder((work) => b[verb]('turns', work, { ttlMs: 600_000 }));
      const { token, guard } = await first.started;
      await until(async () => expect(await c.get(guard[0].key)).toBeDefined());
      const failure = new Error('failed');
      let secondToken = 0;
      const fail = (held: { token: number }) => ((secondToken = held.token), Promise.reject(failure));
      const second = c[verb]('turns', fail, { ttlMs: 600_000 }).catch((error: unknown) => error);
      await b.put('fenced', 1, { guard, ...PATIENT });
      expect(secondToken).toBe(0);
      expect(await first.finish()).toBe('done');
      expect(await second).toBe(failure);
      expect(secondToken).toBeGreaterThan(token);
      await expect(b.put('fenced', 2, { guard, ...PATIENT })).rejects.toMatchObject({ code: 'guard-failed' });
      expect(await b[verb]('turns', () => 'again')).toBe('again');
    });

    test(`${verb}: concurrent callers exclude each other, with growing tokens`, async () => {
      const tokens: number[] = [];
      const increment = (client: CoordinatorClient) =>
        client[verb]('counter', async ({ token }) => {
          tokens.push(token);
          const count = Number((await client.get(`count/${verb}`, PATIENT))?.value ?? 0);
          await client.put(`count/${verb}`, count + 1, PATIENT);
        });
      const callers = isExclusive ? [a, b, c, a, b, c] : [a, coordinatorClient(nodes[0]), a];
      await Promise.all(callers.map(increment));
      expect((await a.get(`count/${verb}`, PATIENT))?.value).toBe(callers.length);
      expect(tokens).toEqual([...new Set(tokens)].sort((left, right) => left - right));
    });

    test(`${verb}: a caller that stops waiting leaves nothing behind`, async () => {
      const first = new Holder((work) => a[verb]('impatient', work));
      const { guard } = await first.started;
      await until(async () => expect(await b.get(guard[0].key)).toBeDefined());
      const stop = new AbortController();
      const options = { signal: stop.signal, ttlMs: 600_000 };
      const waiters = [a, b].map((client) => new Holder((work) => client[verb]('impatient', work, options)));
      const queue = `coordinator-client/${verb}/impatient/`;
      if (isExclusive) await until(async () => expect((await a.list(queue)).entries).toHaveLength(2));
      stop.abort();
      for (const { ended } of waiters) expect(await ended).toMatchObject({ code: 'aborted', mayHaveHappened: false });
      await first.finish();
      expect(await c[verb]('impatient', () => 'free')).toBe('free');
      expect(waiters.some(({ hasStarted }) => hasStarted)).toBe(false);
    });
  }

  test(
    'a holder that is cut off is aborted before the next one starts, and its watch catches up',
    async () => {
      const verbs = ['lock', 'lead'] as const;
      const events = c.watch('missed/');
      await c.put('missed/a', 0, PATIENT);
      expect(await take(events, 1)).toEqual(['put missed/a 0']);
      const cutOff = verbs.map((verb) => new Holder((work) => c[verb]('cut', work, { ttlMs: 2000 })));
      const held = await Promise.all(cutOff.map(({ started }) => started));
      const reconnect = cluster.isolate(nodes[2]);
      const successors = verbs.map((verb, index) =>
        a[verb]('cut', ({ token }) => held[index].signal.aborted && token > held[index].token),
      );
      await expect(c.put('unsure', 1, { timeoutMs: 200 })).rejects.toMatchObject({ code: 'timeout' });
      await expect(c.get('unsure', { timeoutMs: 200 })).rejects.toMatchObject({ mayHaveHappened: false });
      for (const value of [1, 2]) await a.put('missed/a', value, PATIENT);
      for (const { ended } of cutOff) expect(await ended).toMatchObject({ code: 'lost', mayHaveHappened: true });
      expect(await Promise.all(successors)).toEqual([true, true]);
      reconnect();
      await a.put('missed/a', 3, PATIENT);
      expect(await take(events, 3)).toEqual(['put missed/a 1', 'put missed/a 2', 'put missed/a 3']);
      await events.return?.();
    },
    isExclusive,
  );

  test(
    'each side of a partition has a leader, and one of them is aborted when it heals',
    async () => {
      const reconnect = cluster.isolate(nodes[2]);
      const leaders = [a, c].map((client) => new Holder((work) => client.lead('split', work)));
      await Promise.all(leaders.map(({ started }) => started));
      reconnect();
      expect(await Promise.race(leaders.map(({ ended }) => ended))).toMatchObject({ code: 'lost' });
      expect(await Promise.all(leaders.map((leader) => leader.finish()))).toContain('done');
    },
    !isExclusive,
  );

  test('a leader is aborted when its coordinator actor fails', () =>
    alone(async (node, client) => {
      const leader = new Holder((work) => client.lead('reaper', work, { ttlMs: 4000 }));
      await leader.started;
      const events = client.watch('k');
      await client.put('k', 1, PATIENT);
      expect(await take(events, 1)).toEqual(['put k 1']);
      failCoordinator(node);
      expect(await leader.ended).toMatchObject({ code: 'stopped', mayHaveHappened: true });
      expect(await events.next()).toMatchObject({ done: true });
    }));

  test(
    'lists more than fits in a message',
    async () => {
      for (let n = 0; n < 18; n++) await a.put(`large/${n}`, '\u20ac'.repeat(170_000), PATIENT);
      expect((await c.list('large/', PATIENT)).entries).toHaveLength(18);
    },
    backend.stores === 1,
  );

  test('everything ends when the node stops', async () => {
    const leader = new Holder((work) => b.lead('last', work));
    const { signal } = await leader.started;
    const waiter = new Holder((work) => b.lead('last', work));
    const next = b.watch('quiet/').next();
    await Promise.all([nodes[1].stop(), aborted(signal)]);
    expect(await leader.ended).toMatchObject({ code: 'stopped', mayHaveHappened: true });
    expect(await waiter.ended).toMatchObject({ code: 'stopped', mayHaveHappened: false });
    expect(await next).toMatchObject({ done: true });
    await expect(b.put('late', 1)).rejects.toMatchObject({ code: 'stopped', mayHaveHappened: false });
  });
});
