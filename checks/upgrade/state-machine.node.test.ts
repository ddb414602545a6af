// In release 0.5.0, a command that throws keeps its changes. All members must switch to the new rule at the same entry.
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { raftClient, raftMember, stateMachine } from '../../protocols/node/raft/index.js';
import { startNode } from '../../runtime/node/index.js';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';
import { freePort } from '../../test-support/free-port.js';
import { hasCommit, loadCommit } from './old-build.fixture.js';

const RELEASE = '8316008f';
const hasRelease = hasCommit(RELEASE);
const PATIENT = { timeoutMs: 120_000 };

const definition = {
  init: () => ({ counts: new Map([['spoiled', { n: 0 }]]) }),
  commands: {
    spoil({ counts }) {
      counts.get('spoiled').n++;
      throw new Error('too late');
    },
  },
  queries: { spoiled: ({ counts }) => counts.get('spoiled').n },
};

let release;

async function cluster(members, parameters) {
  const exports = {
    'runtime/node/index': 'startNode',
    'service/raft-client/exports': 'raftClient, raftMember, stateMachine',
  };
  release ??= await loadCommit(RELEASE, exports);
  const builds = { old: release, new: { startNode, raftClient, raftMember, stateMachine } };
  const folder = temporaryFolder();
  const peers = {};
  for (const id of members) peers[id] = { host: '127.0.0.1', port: await freePort() };
  const [running, seen, warnings] = [{}, new Set(), []];
  const start = async (id, name, directory = id) => {
    const build = builds[name];
    const machine = build.stateMachine(definition);
    const fast = { members, electionTimeoutMs: { min: 300, max: 600 }, heartbeatMs: 30 };
    const node = await build.startNode({
      ...{ node: id, cluster: 'mixed', listen: peers[id], peers, dataDirectory: join(folder, directory) },
      actors: [build.raftMember(machine, { ...fast, ...parameters })],
      limits: { minBackoffMs: 5, maxBackoffMs: 50, maxQueuedMs: 1 },
      observed: ({ observation }) => seen.add(`${name} ${observation.type}`),
      event: ({ warning }) => void (warning !== undefined && warnings.push(warning)),
      halted: () => undefined,
    });
    onTestFinished(() => node.stop());
    return (running[id] = { node, group: build.raftClient(node, machine) });
  };
  const spoil = (id) => expect(running[id].group.spoil(undefined, PATIENT)).rejects.toThrow('too late');
  const counts = () => Promise.all(members.map((id) => running[id].group.spoiled(undefined, PATIENT)));
  const hasVersion15 = (id) => running[id].node.stateOf('raft', ({ replica }) => replica.machine.hasVersion15);
  return { folder, running, seen, warnings, start, spoil, counts, hasVersion15 };
}

it.skipIf(!hasRelease)(
  'a log of release 0.5.0 gives the same state, and that release halts at newer entries',
  async () => {
    const { folder, running, start, spoil, counts } = await cluster(['n1']);
    // A clean stop would replace the log with a snapshot.
    const crashInto = async (from, to) => {
      cpSync(join(folder, from), join(folder, to), {
        recursive: true,
        filter: (path) => !/lock|sock/.test(path.slice(folder.length)),
      });
      await running.n1.node.stop();
    };
    await start('n1', 'old');
    for (let n = 0; n < 2; n++) await spoil('n1');
    await crashInto('n1', 'old-log');

    const { node } = await start('n1', 'new', 'old-log');
    expect(node.stateOf('raft', ({ snapshot }) => snapshot === undefined)).toBe(true);
    await spoil('n1');
    expect(await counts()).toEqual([2]);
    await crashInto('old-log', 'mixed-log');

    const rolledBack = await start('n1', 'old', 'mixed-log');
    await expect.poll(() => rolledBack.node.signal.reason?.message).toContain('cluster version 15');
    await rolledBack.node.stop();
    await start('n1', 'new', 'mixed-log');
    expect(await counts()).toEqual([2]);
    await running.n1.node.stop();
    await expect(start('n1', 'old', 'mixed-log')).rejects.toThrow('the snapshot was not written by');
  },
);

it.skipIf(!hasRelease)('a mixed group keeps the old rule until its last member is upgraded', async () => {
  const parameters = { compactAfterEntries: 3, keepEntries: 0, snapshotStepBytes: 64 };
  const group = await cluster(['n1', 'n2', 'n3'], parameters);
  const { running, seen, start, spoil } = group;
  await Promise.all([start('n1', 'new'), start('n2', 'new'), start('n3', 'old')]);
  let count = 0;
  for (const [id, name, other] of [
    ['n3', 'old', 'n1'],
    ['n2', 'old', 'n1'],
    ['n2', 'new', 'n3'],
  ]) {
    await group.counts();
    const { appliedIndex } = running[id].group.status();
    await running[id].node.stop();
    // The member misses enough to need a snapshot.
    const firstIndexOf = ({ node }) => node.stateOf('raft', ({ log }) => log.firstIndex);
    const others = Object.values(running).filter((member) => member !== running[id]);
    for (; count < 1000 && others.some((member) => firstIndexOf(member) <= appliedIndex + 3); count++) {
      await spoil(other);
      // Each command enlarges the next snapshot. Without a pause, the commands can run out before that snapshot ends.
      await sleep(10);
    }
    await start(id, name);
    expect(await group.counts()).toEqual([count, count, count]);
  }
  expect([...seen]).toEqual(expect.arrayContaining(['old raft-snapshot-installed', 'new raft-snapshot-installed']));

  // A call with a caller's id has more fields, and its repeat through the old member has not.
  for (const id of ['n1', 'n3', 'n2'])
    await expect(running[id].group.spoil(undefined, { requestId: 'r', ...PATIENT })).rejects.toThrow('too late');
  count++;

  // The old member would refuse a node that is not in its `peers`.
  await expect(running.n1.group.addMember('n4', '127.0.0.1:1', { timeoutMs: 100 })).rejects.toMatchObject({
    message: expect.stringContaining('a member of release 0.5.0'),
    mayHaveHappened: false,
  });
  expect(Object.keys(running.n1.node.peers)).toEqual(['n2', 'n3']);
  await running.n1.group.addMember('n3', PATIENT);

  await running.n3.node.stop();
  await start('n3', 'new');
  await expect.poll(() => group.hasVersion15('n3')).toBe(true);
  await spoil('n3');
  expect(await group.counts()).toEqual([count, count, count]);
  expect(group.warnings).toEqual([]);
});
