import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../test-support/free-port.js';
import { NEWEST_VERSION, OLDEST_VERSION } from '../../scheduler/model/cluster-versions.js';
import { startNode } from '../../runtime/node/index.js';
import { Scheduler } from '../../tasks/index.js';
import { KEYS } from '../../scheduler/store/keys.js';
import { put } from '../../scheduler/store/operations.js';
import { askActor } from '../client/node-queries.js';
import { readConfig } from '../config/config.js';
import { startConfiguredNode } from '../node/configured-node.js';

function scratchFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-upgrade-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

function configIn(folder: string, fields: object) {
  const file = join(folder, 'n1.json');
  const defaults = { node: 'n1', cluster: 'test', coordinator: 'raft', listen: '127.0.0.1:0', dataDirectory: 'data' };
  writeFileSync(file, JSON.stringify({ ...defaults, ...fields }));
  return readConfig(file);
}

/** Starts and stops a node. Returns the versions that it stored at startup, and whether it accepted requests by then. */
async function versionsAtStart(folder: string, fields: object): Promise<{ raised: unknown[]; hasTime: unknown }> {
  const raised: unknown[] = [];
  const running = await startConfiguredNode(configIn(folder, fields), {
    log: (_level, message, logged) => void (message === 'version-raised' && raised.push(logged?.['version'])),
    halted: () => undefined,
  });
  const hasTime = running.node.stateOf('scheduler', ({ epochMs }: { epochMs: number | null }) => epochMs !== null);
  const versions = { raised: [...raised], hasTime };
  await running.stop();
  return versions;
}

test.each([{ coordinator: 'raft' }, { coordinator: 'lease', stores: ['n1'] }, { coordinator: 'gossip' }])(
  'a new sole node on $coordinator is at the newest version before it has started',
  async (fields) => {
    expect(await versionsAtStart(scratchFolder(), fields)).toEqual({ raised: [NEWEST_VERSION], hasTime: true });
  },
  60_000,
);

test('a sole node stops at stayAtVersion, and raises its version once that is removed', async () => {
  const folder = scratchFolder();
  const pinned = { stayAtVersion: OLDEST_VERSION };
  expect(await versionsAtStart(folder, pinned)).toEqual({ raised: [OLDEST_VERSION], hasTime: true });
  expect(await versionsAtStart(folder, {})).toEqual({ raised: [NEWEST_VERSION], hasTime: true });
  expect(await versionsAtStart(folder, {})).toEqual({ raised: [], hasTime: true });
}, 60_000);

test('stayAtVersion below the last release is rejected', () => {
  expect(() => configIn(scratchFolder(), { stayAtVersion: 13 })).toThrow(/stayAtVersion.*at least 14.*full stop/);
});

test('a member starts without waiting for its peers', async () => {
  const peers = { n2: `127.0.0.1:${await freePort()}` };
  expect(await versionsAtStart(scratchFolder(), { peers })).toEqual({ raised: [], hasTime: false });
}, 15_000);

test('a node and a peer before the last release refuse each other, and both say how to upgrade', async () => {
  const [folder, port, said] = [scratchFolder(), await freePort(), [] as string[]];
  const old = await startNode({
    node: 'n2',
    cluster: 'test',
    actors: [],
    listen: { host: '127.0.0.1', port: 0 },
    peers: { n1: { host: '127.0.0.1', port } },
    dataDirectory: join(folder, 'old'),
    newestVersion: 13,
    event: (event) => void (event.type === 'refused-by-peer' && said.push(event.reason)),
  });
  onTestFinished(() => old.stop());
  const config = configIn(folder, { listen: `127.0.0.1:${port}`, peers: { n2: `127.0.0.1:${old.port}` } });
  const running = await startConfiguredNode(config, { log: () => undefined, halted: () => undefined });
  onTestFinished(() => running.stop());

  await expect.poll(() => said[0]).toContain('n1 needs at least 14; stop all nodes');
  const status = async () => JSON.stringify(await running.ask({ verb: 'status' }));
  await expect.poll(status).toMatch(/n1 waits for n2, because .* full stop/);
  expect([old.version, existsSync(join(folder, 'data/cluster-version.json'))]).toEqual([1, false]);
}, 120_000);

test('after a full stop, a member that is gone can be removed, and the scheduler then starts', async () => {
  const ports = { n1: await freePort(), n2: await freePort(), n3: await freePort() };
  const peers = Object.fromEntries(Object.entries(ports).map(([node, port]) => [node, `127.0.0.1:${port}`]));
  const folder = scratchFolder();
  const start = async (node: string) => {
    const { [node]: listen, ...others } = peers;
    const config = configIn(folder, { node, listen, peers: others, dataDirectory: node });
    const running = await startConfiguredNode(config, { log: () => undefined, halted: () => undefined });
    return { ...running, status: async () => JSON.stringify(await running.ask({ verb: 'status' })) };
  };
  const before = [await start('n1'), await start('n2'), await start('n3')];
  for (const { status } of before) await expect.poll(status).toContain(`"version":${NEWEST_VERSION}`);
  // The store now looks like that of an earlier release, and running members would raise it again.
  await before[2].stop();
  const then = [put(KEYS.clusterVersion, { version: 13 }), put(`${KEYS.understoodVersions}n3`, { version: 13 })];
  const write = { type: 'txn', requestId: 'old', compare: [], then, else: [] };
  await expect.poll(() => askActor(before[0].node, 'coordinator', write)).toMatchObject({ type: 'txn-done' });
  await Promise.all([before[0].stop(), before[1].stop()]);

  const [n1, n2] = [await start('n1'), await start('n2')];
  onTestFinished(async () => void (await Promise.all([n1.stop(), n2.stop()])));
  await expect.poll(n1.status).toContain('n1 waits for n3');
  expect(await n1.ask({ verb: 'change-members', remove: 'n3' })).toMatchObject({ ok: true });
  await expect.poll(() => n1.ask({ verb: 'list', limit: 1 })).toMatchObject({ ok: true });
}, 120_000);

test('the first task in a new folder keeps its checkpoint', async () => {
  const scheduler = new Scheduler({ folder: scratchFolder(), log: () => undefined });
  onTestFinished(() => scheduler.close({ graceMs: 0 }));
  const task = scheduler.handle('resumed', (_input, { attempt, progress, checkpoint }) => {
    if (attempt > 1) return checkpoint;
    progress({ page: 3 });
    throw new Error('try again');
  });
  await scheduler.start();
  expect(await (await task.submit(null)).result()).toEqual({ page: 3 });
}, 60_000);
