import { expect, it } from 'vitest';
import { processScenario, simulate, writeProject } from '../../../sim/process/simulate.fixture.js';
import { sized } from '../../../test-support/long-run.fixture.js';

// Every node knows only the founders. Each step is taken by the node that the step before has added.
const SERVER = `
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { startNode } from 'orrery/node';
import { raftClient, raftMember, stateMachine } from 'orrery/raft';

const id = hostname();
const members = ['n1', 'n2', 'n3'];
const machine = stateMachine({
  init: () => ({ step: 0 }),
  commands: { finish: (state, step) => void (state.step = Math.max(state.step, step + 1)) },
  queries: { step: (state) => state.step },
});
const node = await startNode({
  node: id, cluster: 'c', listen: { host: id, port: 7100 }, dataDirectory: 'data', allowPlaintext: true, event() {},
  peers: Object.fromEntries(members.map((host) => [host, { host, port: 7100 }])),
  actors: [raftMember(machine, { members, compactAfterEntries: 4, keepEntries: 0 })],
});
const group = raftClient(node, machine);
const steps = [
  ['n1', () => group.addMember('n4', 'n4:7100')],
  ['n4', () => group.addMember('n5', 'n5:7100')],
  ['n5', () => group.removeMember('n1')],
  ['n5', () => 'n4' in node.peers && group.removeMember('n4')],
];
for (;; await sleep(300)) {
  try {
    const step = await group.step();
    const [by, take] = steps[step] ?? [];
    if (by === id) await take(), await group.finish(step);
    const peers = Object.entries(node.peers).map(([peer, { host }]) => peer + '=' + host).sort();
    if (step === steps.length) console.log(id, group.status().voters.join(), peers.join());
  } catch (error) {
    if (error.code !== 'timeout') throw error;
  }
}`;

const NODES = ['n1', 'n2', 'n3', 'n4', 'n5'];
const folder = writeProject({ 'main.mjs': SERVER });
const mains = Object.fromEntries(NODES.map((id) => [id, ['main.mjs', { restart: true }]]));

it.each(Array.from({ length: sized(4, 100) }, (_, place) => place + 1))(
  'a group grows and shrinks under faults, without setPeers (seed %i)',
  async (seed) => {
    const scenario = { ...processScenario(folder, mains), faults: {}, faultMs: 8000, healMs: 30_000 };
    const { lines, violation } = await simulate(scenario, { seed }, { keepTrace: false });
    expect(violation).toBeUndefined();
    expect(['n2', 'n3', 'n5'].map((id) => lines.findLast((line) => line.startsWith(id)))).toEqual([
      'n2 n2,n3,n5 n1=n1,n3=n3,n5=n5',
      'n3 n2,n3,n5 n1=n1,n2=n2,n5=n5',
      'n5 n2,n3,n5 n1=n1,n2=n2,n3=n3',
    ]);
  },
);
