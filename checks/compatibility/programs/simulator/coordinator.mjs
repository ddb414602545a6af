// `orrery/coordinator`: its requests, a cached view and sharded locks, on Raft and on a lease store, without faults.
import { actor, addressOf, combineMessages, messages } from 'orrery';
import {
  cachedView,
  CLUSTER_VERSION_KEY,
  COORDINATOR_ACTOR,
  coordinatorAnswers,
  locksAnswers,
  shardedLocks,
  shardOfKey,
  viewAnswers,
} from 'orrery/coordinator';
import { leaseCoordinator } from 'orrery/lease';
import { createCalendar } from 'orrery/node';
import { raftCoordinator } from 'orrery/raft';
import { runInline, scenario } from 'orrery/sim';
import { pick, say } from '../../support/values.mjs';

say(
  'for ever',
  COORDINATOR_ACTOR,
  CLUSTER_VERSION_KEY,
  ['', 'a', 'customer-7', 'Grüße'].map((key) => shardOfKey(key, 64)),
);
const put = (key, value, leaseId = '') => ({ kind: 'put', key, value, leaseId });
const txn = (requestId, then, compare = [], otherwise = []) => [
  COORDINATOR_ACTOR,
  { type: 'txn', requestId, compare, then, else: otherwise },
];
const read = (operation) => [COORDINATOR_ACTOR, { type: 'read', operations: [operation] }];
const isNew = { key: 'p/a', target: 'version', operator: '=', operand: 0 };
const entry = (found) => found && pick(found, 'key value version');
/** Each step makes a request from the earlier responses, and picks what to print of its own response. */
const steps = {
  created: [() => txn('1', [put('p/a', 1), put('p/b', { x: [2] })], [isNew]), (a) => a.succeeded],
  notAgain: [
    () => txn('2', [put('p/a', 9)], [isNew], [{ kind: 'get', key: 'p/a' }]),
    (a) => [a.succeeded, entry(a.results[0].found)],
  ],
  watch: [
    (had) => [COORDINATOR_ACTOR, { type: 'watch', watchId: 'w', prefix: 'p/', fromRevision: had.created.revision + 1 }],
    undefined,
  ],
  range: [
    () => read({ kind: 'range', prefix: 'p/', limit: 1, count: true, sort: { by: 'key', order: 'descending' } }),
    ({ results: [r] }) => [r.found.map(entry), r.more, r.count],
  ],
  lease: [() => [COORDINATOR_ACTOR, { type: 'lease-grant', requestId: '3', ttlMs: 60_000 }], (a) => a.ttlMs],
  leased: [
    (had) => txn('4', [put('p/c', 3, had.lease.leaseId), { kind: 'delete', key: 'p/b' }]),
    (a) => a.results[1].deleted,
  ],
  view: [
    (had) => [
      'view',
      { type: 'view-range', prefix: 'p/', limit: 10, atLeast: { revision: had.leased.revision, waitMs: 3000 } },
    ],
    (a) => a.found.map(entry),
  ],
  kept: [(had) => [COORDINATOR_ACTOR, { type: 'lease-keep-alive', leaseId: had.lease.leaseId }], () => null],
  revoked: [
    (had) => [COORDINATOR_ACTOR, { type: 'lease-revoke', requestId: '5', leaseId: had.lease.leaseId }],
    () => null,
  ],
  gone: [() => read({ kind: 'get', key: 'p/c' }), (a) => a.results[0].found],
  noLease: [(had) => [COORDINATOR_ACTOR, { type: 'lease-keep-alive', leaseId: had.lease.leaseId }], (a) => a.error],
  campaign: [() => [COORDINATOR_ACTOR, { type: 'campaign', election: 'e', candidate: 'n1' }], (a) => a.election],
  guarded: [(had) => txn('6', [put('q', 1)], [had.campaign.guard]), (a) => a.succeeded],
  lock: [() => ['locks', { type: 'lock-of', key: 'customer-7' }], (a) => pick(a, 'key shard')],
  locked: [(had) => txn('7', [put('q', 2)], [had.lock.guard]), (a) => a.succeeded],
  left: [() => ['locks', { type: 'locks-leave' }], () => null],
  fenced: [(had) => txn('8', [put('q', 3)], [had.lock.guard]), (a) => a.succeeded],
};
const names = Object.keys(steps);

function next(context, state) {
  const name = names[state.at++];
  if (name === undefined) return;
  const [to, message] = steps[name][0](state.had);
  context.send(addressOf(context.node, to), message);
  if (steps[name][1] === undefined) next(context, state);
}
function answered(context, state, answer) {
  const name = names[state.at - 1];
  state.had[name] = answer;
  context.observe({ type: 'told', line: [name, answer.type, steps[name][1](answer) ?? null] });
  next(context, state);
}
const Client = combineMessages(
  'client',
  combineMessages('a', messages('orders', { go: {} }), coordinatorAnswers),
  combineMessages('b', viewAnswers, locksAnswers),
);
const client = actor(Client, {
  init: () => ({ at: 0, had: {} }),
  on: {
    ...Object.fromEntries([...Client.types].map((type) => [type, () => undefined])),
    ...Object.fromEntries(
      'txn-done read-done lease-granted lease-kept lease-revoked elected failed view-listed lock-held locks-left'
        .split(' ')
        .map((type) => [type, answered]),
    ),
    go: next,
    'watch-events': (context, _state, { events }) =>
      events.forEach(({ kind, entry: { key } }) => context.observe({ type: 'watched', line: `${kind} ${key}` })),
  },
});

for (const [coordinator, cluster] of [
  [raftCoordinator, { members: ['n1'], stores: [] }],
  [leaseCoordinator, { members: ['n1'], stores: ['store'] }],
]) {
  const seen = { told: [], watched: [] };
  const system = scenario({
    name: 'verbs',
    programs: {
      store: (node) => coordinator.storeActors(node, cluster, null),
      member: (node) => [
        ...coordinator.memberActors(node, cluster, null),
        { name: 'view', definition: cachedView, params: { prefix: 'p/' } },
        { name: 'locks', definition: shardedLocks, params: { name: 'locks', shards: 4 } },
        { name: 'client', definition: client, params: null },
      ],
    },
    setup: () => ({
      nodes: [
        { id: 'n1', program: 'member', params: null, role: 'server' },
        ...cluster.stores.map((id) => ({ id, program: 'store', params: null, role: 'store' })),
      ],
      workload: [{ atMs: 20_000, to: 'n1/client', message: { type: 'go' } }],
    }),
    faultMs: 20_000,
    healMs: 20_000,
    faults: { maxDown: 1 },
    properties: {
      always: { noted: () => ({ observe: ({ observation: { type, line } }) => void seen[type]?.push(line) }) },
      eventually: {
        allAnswered: () => ({ end: () => (seen.told.length === names.length - 1 ? undefined : 'answers are missing') }),
      },
      sometimes: {},
    },
  });
  const { verdict, violations } = runInline(system, { seed: 1, plan: { faults: [] } }, { calendar: createCalendar() });
  say(
    coordinator.name,
    verdict,
    violations.map(({ message }) => message),
    seen.watched.sort(),
  );
  for (const [name, ...rest] of seen.told) say(`  ${name}`, ...rest);
}
