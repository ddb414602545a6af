// `orrery/raft` with a state machine in a simulated cluster, and the names of the other protocols.
import { actor, combineMessages, messages, t } from 'orrery';
import { compareVersions, gossipCoordinator, MEMBERSHIP_ACTOR } from 'orrery/gossip';
import { LEASE_STORE_ACTOR, leaseCoordinator, leaseStore } from 'orrery/lease';
import { replicatedLeaseCoordinator } from 'orrery/lease-replicated';
import { explore } from 'orrery/hunt';
import {
  beginSession,
  noteAnswered,
  RAFT_ACTOR,
  raftAnswers,
  raftCoordinator,
  raftMember,
  takeNumber,
} from 'orrery/raft';
import { scenario } from 'orrery/sim';

const tally = {
  init: () => ({ total: 0 }),
  apply(state, command) {
    state.total += Number(command);
    return { result: state.total };
  },
  query: (state) => state.total,
};
const members = ['n1', 'n2', 'n3'];
const Client = combineMessages('client', messages('orders', { add: { id: t.string } }), raftAnswers);
const ask = (context, state, id) =>
  void context.ask(
    `${members[state.at++ % 3]}/${RAFT_ACTOR}`,
    { type: 'propose', requestId: id, command: 1 },
    { timeoutMs: 500, tag: id },
  );
const client = actor(Client, {
  init: () => ({ at: 0, results: {} }),
  on: {
    add: (context, state, { id }) => ask(context, state, id),
    proposed: (context, state, { result }) => void (state.results[context.answerTag] = result),
    'propose-failed': (context, _state) =>
      context.setTimer(`again ${context.answerTag}`, 50, { type: 'add', id: context.answerTag }),
  },
  signals: { askTimedOut: (context, state, { tag }) => ask(context, state, tag) },
});
const tallied = scenario({
  name: 'tally',
  programs: {
    member: () => [raftMember(tally, { members })],
    client: () => [{ name: 'client', definition: client, params: null }],
  },
  setup: () => ({
    nodes: [
      ...members.map((id) => ({ id, program: 'member', params: null, role: 'server' })),
      { id: 'c', program: 'client', params: null, role: 'client' },
    ],
    workload: [1, 2, 3, 4, 5].map((n) => ({ atMs: 1_000 * n, to: 'c/client', message: { type: 'add', id: `r${n}` } })),
  }),
  faultMs: 6_000,
  healMs: 10_000,
  faults: { maxDown: 1 },
  properties: {
    always: {},
    eventually: {
      eachOnce: () => ({
        end(run) {
          const results = Object.values(run.state('c', 'client').results).sort().join();
          return results === '1,2,3,4,5' ? undefined : `results are ${results}`;
        },
      }),
    },
    sometimes: {},
  },
});
const { failure, seedsRun } = await explore(tallied, { seeds: 8 });
console.log('raft tally', seedsRun, failure?.result.violations[0].message ?? 'all hold');
const session = beginSession(7);
const number = takeNumber(session);
noteAnswered(session, number);
console.log(number < takeNumber(session), typeof compareVersions);
console.log(
  RAFT_ACTOR,
  LEASE_STORE_ACTOR,
  MEMBERSHIP_ACTOR,
  [raftCoordinator, leaseCoordinator, replicatedLeaseCoordinator, gossipCoordinator, leaseStore]
    .map((it) => typeof it)
    .join(),
);
