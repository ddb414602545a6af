import { expect, it } from 'vitest';
import { adviceOn, clusterNodes, describeSilence } from './node-status.js';

it('lists all nodes by name, with their addresses and reachability', () => {
  const at = (port: number) => ({ host: '127.0.0.1', port });
  const config = { node: 'n2', listen: at(4002), peers: { n3: at(4003), n1: at(4001) } };
  expect(clusterNodes(config, ['n1'])).toEqual([
    { node: 'n1', address: '127.0.0.1:4001', state: 'answers' },
    { node: 'n2', address: '127.0.0.1:4002', state: 'this node' },
    { node: 'n3', address: '127.0.0.1:4003', state: 'does not answer' },
  ]);
  expect(clusterNodes(config, ['n1'], ['n1', 'n2']).at(-1)).toMatchObject({ node: 'n3', state: 'no member' });
});

it('advises on unreachable nodes unless there is an outage', () => {
  const nodes = [
    { node: 'n1', address: '127.0.0.1:1', state: 'this node' },
    { node: 'n2', address: '127.0.0.1:2', state: 'does not answer' },
  ] as const;
  expect(adviceOn(nodes, { coordinator: 'raft' })).toMatch(/^n2 does not answer/);
  expect(adviceOn(nodes, { coordinator: 'raft', outage: '2 of 3 members are needed' })).toBe(
    '2 of 3 members are needed',
  );
  expect(adviceOn(nodes.slice(0, 1), { coordinator: 'raft' })).toBeUndefined();
});

it('names unreachable nodes with the remedy', () => {
  expect(describeSilence(['n3'])).toBe('n3 does not answer; check that it is running and reachable from this node');
  expect(describeSilence(['n1', 'n2', 'n3'])).toMatch(/^n1, n2 and n3 do not answer; check that they are running/);
});

it('the advice on a full store does not assume that workers are short', () => {
  const advice = adviceOn([], { coordinator: 'raft' }, { used: 9, limit: 10, unit: 'bytes' });
  expect(advice).toMatch(/; send the signals .*add workers if all slots are busy/);
});
