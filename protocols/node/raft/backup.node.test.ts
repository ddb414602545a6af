import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startNode } from '../../../runtime/node/index.js';
import { temporaryFolder } from '../../../tasks/open-schedulers.fixture.js';
import { freePort } from '../../../test-support/free-port.js';
import { CLUSTER_VERSION_KEY, coordinatorClient } from '../coordinator/index.js';
import { raftClient, raftCoordinator, raftMember, stateMachine } from './index.js';

const members = ['n1', 'n2', 'n3'];
const counter = stateMachine({ init: () => ({ total: 0 }), commands: { add: (state) => ++state.total } });
const parameters = {
  members,
  electionTimeoutMs: { min: 300, max: 600 },
  heartbeatMs: 30,
  compactAfterEntries: 3,
  keepEntries: 0,
};

const GROUPS = {
  stateMachine: {
    actors: () => [raftMember(counter, parameters)],
    write: (node) => raftClient(node, counter).add(undefined, { timeoutMs: 120_000 }),
  },
  coordinator: {
    actors: (id) => raftCoordinator.memberActors(id, { members, stores: [] }, parameters),
    write: (node) => coordinatorClient(node).put('key', 1, { timeoutMs: 120_000 }),
  },
  scheduler: {
    actors: (id) => GROUPS.coordinator.actors(id).map(({ deployedParams: _, ...spec }) => spec),
    write: (node) => coordinatorClient(node).put(CLUSTER_VERSION_KEY, { version: 15 }, { timeoutMs: 120_000 }),
  },
};

it.each(Object.keys(GROUPS))(
  'a backup of a %s halts, also after compaction, an election and a restart of the others',
  async (kind) => {
    const { actors, write } = GROUPS[kind];
    const folder = temporaryFolder();
    const [peers, nodes] = [{}, {}];
    for (const id of members) peers[id] = { host: '127.0.0.1', port: await freePort() };
    const start = async (id) => {
      const node = await startNode({
        ...{ node: id, cluster: 'test', listen: peers[id], peers, dataDirectory: join(folder, id), journal: 'written' },
        actors: actors(id),
        limits: { minBackoffMs: 5, maxBackoffMs: 50, maxQueuedMs: 1 },
        halted: () => undefined,
      });
      onTestFinished(() => node.stop());
      nodes[id] = node;
    };
    const add = async (id, count) => {
      for (let n = 0; n < count; n++) await write(nodes[id]);
    };
    await Promise.all(members.map(start));
    await add('n3', 1);
    await nodes.n3.stop();
    cpSync(join(folder, 'n3'), join(folder, 'backup'), { recursive: true });
    const endIndex = 20;

    await start('n3');
    await add('n3', endIndex);
    const isStored = ({ identity }) => identity.watermarks.ofPeers.get('n3')?.at(-1)?.index >= endIndex;
    await expect.poll(() => nodes.n1.stateOf('raft', isStored)).toBe(true);
    for (const id of members) await nodes[id].stop();
    await Promise.all([start('n1'), start('n2')]);
    await add('n1', 10);

    rmSync(join(folder, 'n3'), { recursive: true });
    renameSync(join(folder, 'backup'), join(folder, 'n3'));
    await start('n3');
    await expect.poll(() => nodes.n3.signal.reason?.message).toContain('n3 has lost data');
    await add('n1', 1);
  },
);
