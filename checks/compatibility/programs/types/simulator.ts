import type { linearizability } from 'orrery/props';
import { explore } from 'orrery/hunt';
import { startNode, type NodeOptions } from 'orrery/node';
import { raftMember } from 'orrery/raft';
import type { Monitor, Scenario } from 'orrery/sim';
import { simulate } from 'orrery/vitest';
import { queue } from '../../stored/0.1.0/simulator/jobs/scenario.js';

export const counter: linearizability.Model<number> = {
  name: 'counter',
  initial: () => 0,
  step(count, { f, result }) {
    if (f === 'add') return count + 1;
    return result === undefined || result === count ? count : undefined;
  },
  stateKey: (count) => count,
  partition: ({ key }) => key,
  isRead: ({ f }) => f === 'get',
};
export const monitor = (): Monitor => ({
  observe: ({ node, observation: { type } }) => (type === 'x' ? node : undefined),
});
export const scenario: Scenario = queue;
export const options: Pick<NodeOptions, 'node' | 'cluster' | 'listen'> = {
  node: 'n1',
  cluster: 'c',
  listen: { host: '127.0.0.1', port: 1 },
};
export const used = [explore, startNode, raftMember, simulate];
