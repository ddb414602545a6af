import { expect, it, vi } from 'vitest';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { NodeConfig } from '../config/config.js';
import { DiskProblems } from './disk-problems.js';

function start(coordinator: NodeConfig['coordinator'] = 'raft') {
  const log = vi.fn();
  const disks = new DiskProblems({ node: 'n1', coordinator }, log);
  return { disks, log };
}

const disowned = (knownDisk: string): ObservedRecord =>
  ({ observation: { type: 'raft-disk-disowned', knownDisk, by: 'n2' } }) as unknown as ObservedRecord;

it('a node reports a lost disk while a peer refuses its incarnation', () => {
  const { disks, log } = start();
  disks.noticed({ type: 'refused-by-peer', peer: 'n2', code: 'unknown-peer', reason: '' });
  expect(disks.outage()).toBeUndefined();
  disks.noticed({ type: 'refused-by-peer', peer: 'n2', code: 'stale-incarnation', reason: '' });
  expect(log.mock.calls).toMatchObject([['error', 'disk-lost', { knownBy: 'n2' }]]);
  expect([disks.condition(), disks.outage()]).toEqual(['disk-lost', expect.stringContaining('member replace n1 NEW')]);
  disks.noticed({ type: 'peer-connected', peer: 'n2', peerIncarnation: 2, remote: '' });
  expect([disks.condition(), disks.outage()]).toEqual(['', undefined]);
});

it.each([
  ['another disk', 'raft', 'disk-lost'],
  ['another disk', 'lease', 'disk-lost'],
  ['', 'raft', 'not-restored'],
] as const)('a node whose recorded disk is %j, on %s, reports %j', (knownDisk, coordinator, condition) => {
  const { disks } = start(coordinator);
  disks.observed(disowned(knownDisk));
  expect(disks.condition()).toBe(condition);
});

it.each(['', 'of-a-later-release'])('the problem of a peer is forgotten when it reports %j', (condition) => {
  const { disks, log } = start();
  disks.noticed({ type: 'peer-condition', peer: 'n3', condition: 'not-restored' });
  expect(disks.ofPeers).toEqual([{ node: 'n3', problem: 'not-restored' }]);
  disks.noticed({ type: 'peer-condition', peer: 'n3', condition });
  expect(disks.ofPeers).toEqual([]);
  expect(log.mock.calls).toMatchObject([['warn', 'peer-disk-problem', { peer: 'n3' }]]);
});

it.each(['etcd', 'lease', 'gossip'] as const)('on %s, a refused node is unready and names its disk', (coordinator) => {
  const { disks } = start(coordinator);
  disks.noticed({ type: 'refused-by-peer', peer: 'n2', code: 'stale-incarnation', reason: '' });
  expect(disks.outage()).toMatch(/^n1 has lost its disk.*new name/);
});

it('a store that has only lost its vote keeps serving, and its status names the disk', () => {
  const { disks } = start('lease');
  disks.observed(disowned('another disk'));
  expect([disks.outage(), disks.forStatus]).toEqual([undefined, [{ node: 'n1', problem: 'disk-lost' }]]);
});
