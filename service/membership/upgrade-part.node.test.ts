import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../test-support/free-port.js';
import type { StoreClient } from '../../protocols/recipes/client/client.js';
import { SCHEDULER_ACTOR } from '../../scheduler/index.js';
import { knownVersion } from '../../scheduler/upgrade/cluster-version.js';
import { NEWEST_VERSION } from '../../scheduler/model/cluster-versions.js';
import { Scheduler } from '../../tasks/index.js';
import { readConfig } from '../config/config.js';
import { startConfiguredNode } from '../node/configured-node.js';

const FOLLOWERS = [SCHEDULER_ACTOR, 'planner', 'worker', 'dispatcher', 'runner', 'conductor'];

function scratchFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-upgrade-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Starts and stops a node. Returns the version upgrades made at startup, and the version known to each actor. */
async function versionsAtStart(folder: string, fields: object): Promise<{ raised: unknown[]; known: unknown[] }> {
  const file = join(folder, 'n1.json');
  const defaults = { node: 'n1', cluster: 'test', coordinator: 'raft', listen: '127.0.0.1:0', dataDirectory: 'data' };
  writeFileSync(file, JSON.stringify({ ...defaults, ...fields }));
  const raised: unknown[] = [];
  const running = await startConfiguredNode(readConfig(file), {
    log: (_level, message, logged) => void (message === 'version-raised' && raised.push(logged?.['version'])),
    halted: () => undefined,
  });
  const versionOf = ({ store }: { store: StoreClient }): number => knownVersion(store);
  const known = [...new Set(FOLLOWERS.map((name) => running.node.stateOf(name, versionOf)))];
  const versions = { raised: [...raised], known };
  await running.stop();
  return versions;
}

test.each([{ coordinator: 'raft' }, { coordinator: 'lease', stores: ['n1'] }])(
  'a sole node on $coordinator reaches the newest version in one step before it has started',
  async (fields) => {
    const versions = await versionsAtStart(scratchFolder(), fields);
    expect(versions).toEqual({ raised: [NEWEST_VERSION], known: [NEWEST_VERSION] });
  },
  60_000,
);

test('a sole node stops at stayAtVersion, and skips to the newest version once that is removed', async () => {
  const folder = scratchFolder();
  expect(await versionsAtStart(folder, { stayAtVersion: 1 })).toEqual({ raised: [], known: [1] });
  expect(await versionsAtStart(folder, { stayAtVersion: 5 })).toEqual({ raised: [5], known: [5] });
  expect(await versionsAtStart(folder, {})).toEqual({ raised: [NEWEST_VERSION], known: [NEWEST_VERSION] });
  expect(await versionsAtStart(folder, {})).toEqual({ raised: [], known: [NEWEST_VERSION] });
}, 60_000);

test('a member starts without waiting for its peers', async () => {
  const peers = { n2: `127.0.0.1:${await freePort()}` };
  expect(await versionsAtStart(scratchFolder(), { peers })).toEqual({ raised: [], known: [1] });
}, 15_000);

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
