// Release 0.5.0 halts at the entry with which a store skips revisions. So its stores skip once all their members are new.
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { leaseCoordinator } from '../../protocols/lease/index.js';
import { replicatedLeaseCoordinator } from '../../protocols/lease/replicated/index.js';
import { coordinatorClient } from '../../protocols/node/coordinator/index.js';
import { raftCoordinator } from '../../protocols/node/raft/index.js';
import { startNode } from '../../runtime/node/index.js';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';
import { freePort } from '../../test-support/free-port.js';
import { hasCommit, loadCommit } from './old-build.fixture.js';

const RELEASE = '8316008f';
const SKIPPED = 1e12;
const members = ['n1', 'n2', 'n3'];
const raft = { electionTimeoutMs: { min: 400, max: 800 }, heartbeatMs: 40 };

let release;

async function cluster(name, stores, options) {
  release ??= await loadCommit(RELEASE, {
    'runtime/node/index': 'startNode',
    'service/coordinator-client/client': 'coordinatorClient',
    'protocols/raft/coordinator/coordinator': 'raftCoordinator',
    'protocols/lease/coordinator': 'leaseCoordinator',
    'protocols/lease/replicated/coordinator': 'replicatedLeaseCoordinator',
  });
  const current = { startNode, coordinatorClient, raftCoordinator, leaseCoordinator, replicatedLeaseCoordinator };
  const [folder, peers, running] = [temporaryFolder(), {}, {}];
  for (const id of members) peers[id] = { host: '127.0.0.1', port: await freePort() };
  const start = async (id, age, copy = 'data') => {
    await running[id]?.node.stop();
    const build = age === 'old' ? release : current;
    const actorsOf = (method) => build[name][method](id, { members, stores }, options);
    const node = await build.startNode({
      ...{ node: id, cluster: 'mixed', listen: peers[id], peers, dataDirectory: join(folder, copy, id) },
      actors: [...(stores.includes(id) ? actorsOf('storeActors') : []), ...actorsOf('memberActors')],
      limits: { minBackoffMs: 5, maxBackoffMs: 50 },
      event: () => undefined,
      halted: () => undefined,
    });
    onTestFinished(() => node.stop());
    running[id] = { node, store: build.coordinatorClient(node) };
  };
  const stopAll = () => Promise.all(members.map((id) => running[id]?.node.stop()));
  const restartAll = (age, copy) => stopAll().then(() => Promise.all(members.map((id) => start(id, age, copy))));
  const backUp = (copy) => stopAll().then(() => cpSync(join(folder, 'data'), join(folder, copy), { recursive: true }));
  let lockCount = 0;
  const token = (id) =>
    running[id].store.lock(`lock-${lockCount++}`, (held) => held.token, { signal: AbortSignal.timeout(60_000) });
  const haltsOf = () => members.flatMap((id) => running[id].node.signal.reason?.message ?? []);
  return { start, restartAll, backUp, token, haltsOf, storeOf: (id) => running[id].store };
}

const REPLICATED = [
  ['raftCoordinator', [], raft],
  ['replicatedLeaseCoordinator', members, { store: { raft } }],
];

describe.skipIf(!hasCommit(RELEASE))('a store that release 0.5.0 created', () => {
  it.each([...REPLICATED, ['leaseCoordinator', ['n1'], null]])(
    'issues higher tokens after a backup from before or after the upgrade is restored (%s)',
    async (...kind) => {
      const { restartAll, backUp, token } = await cluster(...kind);
      await restartAll('old');
      const tokens = [await token('n1')];
      for (const copy of ['before', 'after']) {
        await backUp(copy);
        await restartAll('new');
        tokens.push(await token('n1'), await token('n2'), await token('n3'));
      }
      for (const copy of ['before', 'after']) {
        await restartAll('new', copy);
        tokens.push(await token('n1'));
      }
      expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    },
  );

  it.each(REPLICATED)(
    'issues no token from a backup of that release while a member is missing (%s)',
    async (...kind) => {
      const { start, restartAll, backUp, token } = await cluster(...kind);
      await restartAll('old');
      await token('n1');
      await backUp('before');
      for (const id of ['n1', 'n2']) await start(id, 'new', 'before');
      const first = token('n1');
      await Promise.race([first, sleep(3 * raft.electionTimeoutMs.max)]);
      await start('n3', 'new', 'before');
      expect(await first).toBeGreaterThan(SKIPPED);
    },
  );

  it.each(REPLICATED)('can be rolled back until its last member is upgraded, and then skips (%s)', async (...kind) => {
    const { start, restartAll, token, haltsOf } = await cluster(...kind);
    await restartAll('old');
    await token('n1');
    for (const [id, age] of [
      ['n1', 'new'],
      ['n2', 'new'],
      ['n1', 'old'],
      ['n3', 'new'],
    ]) {
      // The reports that n1 sent before its rollback must be outdated.
      if (id === 'n3') await sleep(3 * raft.electionTimeoutMs.max);
      await start(id, age);
      for (const member of members) expect(await token(member)).toBeLessThan(SKIPPED);
    }
    await start('n1', 'new');
    await expect.poll(() => token('n1'), { timeout: 20_000 }).toBeGreaterThan(SKIPPED);
    expect(haltsOf()).toEqual([]);
  });

  it('serves lease members of that release after it has skipped', async () => {
    const { start, restartAll, token } = await cluster('leaseCoordinator', ['n1'], null);
    await restartAll('old');
    await token('n2');
    await start('n1', 'new');
    expect(await token('n2')).toBeGreaterThan(SKIPPED);
  });

  it.each([['old', 'leaseCoordinator', ['n1'], null], ...REPLICATED.map((kind) => ['new', ...kind])])(
    'keeps the watches of a member (%s) whole across the first skip (%s)',
    async (age, ...kind) => {
      const { start, restartAll, token, storeOf } = await cluster(...kind);
      await restartAll('old');
      for (const id of ['n2', 'n3']) await start(id, age);
      const store = storeOf('n2');
      const put = (key) => store.put(key, 1, { timeoutMs: 30_000 });
      await put('k/1');
      const { revision } = await store.list('k/');
      const firstTwo = async () => {
        const keys = [];
        const signal = AbortSignal.timeout(40_000);
        for await (const { entry } of store.watch('k/', { fromRevision: revision + 1, signal }))
          if (keys.push(entry.key) === 2) break;
        return keys;
      };
      const live = firstTwo();
      await put('k/2');
      await start('n1', 'new');
      await expect.poll(() => token('n2'), { timeout: 20_000 }).toBeGreaterThan(SKIPPED);
      await put('k/3');
      for (const keys of [live, firstTwo()]) expect(await keys).toEqual(['k/2', 'k/3']);
    },
  );
});
