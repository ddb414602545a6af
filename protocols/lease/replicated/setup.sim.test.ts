import { expect, it } from 'vitest';
import { processScenario, simulate, writeProject } from '../../../sim/process/simulate.fixture.js';
import { leaseCoordinator } from '../index.js';
import { replicatedLeaseCoordinator } from './index.js';

const PRELUDE = `
import { existsSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { coordinatorClient } from 'orrery/coordinator';
import { leaseCoordinator } from 'orrery/lease';
import { replicatedLeaseCoordinator } from 'orrery/lease-replicated';
import { startNode } from 'orrery/node';
import { raftCoordinator } from 'orrery/raft';
const [node, all] = [hostname(), ['n1', 'n2', 'n3']];
const peers = Object.fromEntries(all.map((host) => [host, { host, port: 7100 }]));
async function start(coordinator, stores) {
  const cluster = { members: stores, stores };
  const actors = [...coordinator.storeActors(node, cluster, null), ...coordinator.memberActors(node, cluster, null)];
  const own = { node, cluster: 'c', listen: peers[node], peers, dataDirectory: 'data', allowPlaintext: true };
  return coordinatorClient(await startNode({ ...own, actors, event() {} }));
}`;

function run(program: string, nodes: readonly string[]) {
  const folder = writeProject({ 'main.mjs': PRELUDE + program });
  const mains = Object.fromEntries(nodes.map((id) => [id, ['main.mjs', { restart: true }] as const]));
  return simulate({ ...processScenario(folder, mains), faultMs: 6000, healMs: 0 });
}

it.each(['replicatedLeaseCoordinator', 'raftCoordinator'])(
  'new nodes with a longer list do not found a second store beside the first node (%s)',
  async (coordinator) => {
    const { lines, observations } = await run(
      `const store = await start(${coordinator}, node === 'n1' ? ['n1'] : all);
       await store.lock('l', () => new Promise(() => console.log(node)));`,
      ['n1', 'n2', 'n3'],
    );
    expect(lines).toHaveLength(1);
    // Only the first node's disk becomes known.
    expect(observations.filter(({ type }) => type === 'raft-disk-known')).toHaveLength(1);
  },
);

it.each([
  ['single', 'leaseCoordinator', 'replicatedLeaseCoordinator'],
  ['replicated', 'replicatedLeaseCoordinator', 'leaseCoordinator'],
])("the other kind of store refuses a %s store's data, instead of starting empty", async (kind, first, second) => {
  const { violation } = await run(
    `const isRestart = existsSync('started');
     writeFileSync('started', '', { flush: true });
     await (await start(isRestart ? ${second} : ${first}, ['n1'])).put('k', 1);
     if (!isRestart) process.exit(1);`,
    ['n1'],
  );
  expect(violation).toContain(`holds the data of a ${kind} lease store`);
});

it.each([leaseCoordinator, replicatedLeaseCoordinator])('an unknown option is refused', (coordinator) => {
  const cluster = { members: ['n1'], stores: ['n1'] };
  for (const actorsOf of [coordinator.memberActors, coordinator.storeActors]) {
    expect(() => actorsOf('n1', cluster, { sessionTtlMs: 9000 })).toThrow('the options are member, store');
    expect(() => actorsOf('n1', cluster, { member: { sessionTTLMs: 9000 } })).toThrow('did you mean "sessionTtlMs"');
    expect(() => actorsOf('n1', cluster, { store: { maxStateByte: 1 } })).toThrow('did you mean "maxStateBytes"');
  }
});
