import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { RunningNode } from '../../runtime/node/index.js';
import type { NodeConfig } from '../config/config.js';
import type { DiskProblem } from '../membership/disk-problems.js';
import { quorumPart } from './quorum-part.js';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] }));
afterEach(() => void vi.useRealTimers());

const at = (port: number) => ({ host: '127.0.0.1', port });
const configured = (voters: string[], learners: string[] = []) =>
  ({ observation: { type: 'raft-configured', voters, learners } }) as unknown as ObservedRecord;

/** Creates the quorum monitor of n1, which is connected to the nodes in `reached`. */
async function partOf(
  config: Partial<NodeConfig>,
  reached: Set<string>,
  voters: readonly string[] = [],
  ofPeers: readonly DiskProblem[] = [],
  raft: object = { role: 'leader' },
) {
  const peers = { n2: at(2), n3: at(3), s1: at(4) };
  const whole = { node: 'n1', coordinator: 'raft', peers, stores: [], ...config } as unknown as NodeConfig;
  const part = quorumPart(whole, voters.length === 0 ? undefined : { voters, members: voters }, { ofPeers });
  await part.started?.({
    version: 14,
    isConnectedTo: (peer: string) => reached.has(peer),
    stateOf: (_actor: string, select: (state: object) => unknown) =>
      select({ identity: { isKnown: true }, parameters: { electionTimeoutMs: { max: 2_000 } }, ...raft }),
  } as unknown as RunningNode);
  return part;
}

it('names the unreachable nodes once the quorum has been lost for a while', async () => {
  const reached = new Set(['n2', 'n3']);
  const part = await partOf({}, reached, ['n1', 'n2', 'n3']);
  vi.advanceTimersByTime(60_000);
  reached.delete('n3');
  vi.advanceTimersByTime(60_000);
  expect(part.outage?.()).toBeUndefined();
  reached.delete('n2');
  vi.advanceTimersByTime(4_000);
  expect(part.outage?.()).toBeUndefined();
  vi.advanceTimersByTime(2_000);
  expect(part.outage?.()).toMatch(/^2 of 3 members are needed, and n2 and n3 do not answer/);
  reached.add('n2');
  vi.advanceTimersByTime(500);
  expect(part.outage?.()).toBeUndefined();
  await part.close?.();
});

it('reports an outage on a member that reaches its peers but hears from no leader', async () => {
  const raft = { role: 'follower', leaderHeardMs: 0 };
  const part = await partOf({}, new Set(['n2', 'n3']), ['n1', 'n2', 'n3'], [], raft);
  vi.advanceTimersByTime(9_000);
  expect(part.outage?.()).toBeUndefined();
  vi.advanceTimersByTime(2_000);
  expect(part.outage?.()).toMatch(/^n1 hears from no leader/);
  raft.leaderHeardMs = 11_000;
  vi.advanceTimersByTime(500);
  expect(part.outage?.()).toBeUndefined();
  await part.close?.();
});

it('reports an outage soon after the leader has said that this node was removed, until it is added again', async () => {
  const raft = { role: 'follower', leaderHeardMs: 0 };
  const part = await partOf({}, new Set(['n2', 'n3']), ['n1', 'n2', 'n3'], [], raft);
  part.noticed?.({ type: 'peer-condition', peer: 'n2', condition: 'not-a-member' });
  vi.advanceTimersByTime(1_000);
  expect(part.outage?.()).toMatch(/^n1 was removed from its cluster/);
  raft.leaderHeardMs = 1_000;
  part.observed?.(configured(['n2', 'n3']));
  vi.advanceTimersByTime(1_000);
  expect(part.outage?.()).toMatch(/^n1 was removed from its cluster/);
  raft.leaderHeardMs = 2_000;
  part.observed?.(configured(['n2', 'n3'], ['n1']));
  expect(part.outage?.()).toBeUndefined();
  // The leader's next heartbeat and keep-alive are both late.
  vi.advanceTimersByTime(1_000);
  expect(part.outage?.()).toBeUndefined();
  part.noticed?.({ type: 'peer-condition', peer: 'n2', condition: '' });
  vi.advanceTimersByTime(5_000);
  expect(part.outage?.()).toBeUndefined();
  await part.close?.();
});

it.each([
  ['leader', 'n3', 'not-a-member'],
  ['leader', 'n2', ''],
  ['follower', 'n3', ''],
])('the %s of n1 and n2 sends %s the condition %j', async (role, peer, condition) => {
  const part = await partOf({}, new Set(['n2', 'n3']), ['n1', 'n2'], [], { role });
  expect(part.conditionFor(peer)).toBe(condition);
  await part.close?.();
});

it('does not poll on the only voter, and reports an outage after a second one is added', async () => {
  const voters = ['n1'];
  const part = await partOf({}, new Set(), voters);
  vi.advanceTimersByTime(60_000);
  expect(vi.getTimerCount()).toBe(0);
  voters.push('n2');
  part.observed?.(configured(voters));
  vi.advanceTimersByTime(4_000);
  expect(part.outage?.()).toBeUndefined();
  vi.advanceTimersByTime(2_000);
  expect(part.outage?.()).toMatch(/n2 does not answer/);
  await part.close?.();
});

it('counts the store nodes for lease, and needs no quorum for gossip', async () => {
  const leased = await partOf({ coordinator: 'lease', stores: ['s1'] }, new Set(['n2', 'n3']));
  const gossiping = await partOf({ coordinator: 'gossip' }, new Set());
  vi.advanceTimersByTime(10_000);
  expect(leased.outage?.()).toMatch(/^the store is needed, and s1 does not answer/);
  expect(gossiping.outage?.()).toBeUndefined();
  for (const part of [leased, gossiping]) await part.close?.();
});

it('does not count a member that has lost its disk towards the majority', async () => {
  const reached = new Set(['n2', 'n3']);
  const part = await partOf({}, reached, ['n1', 'n2', 'n3'], [{ node: 'n3', problem: 'disk-lost' }]);
  vi.advanceTimersByTime(10_000);
  expect(part.outage?.()).toBeUndefined();
  reached.delete('n2');
  vi.advanceTimersByTime(10_000);
  expect(part.outage?.()).toMatch(/^2 of 3 members are needed, and n2 does not answer.*n3 has lost/);
  await part.close?.();
});
