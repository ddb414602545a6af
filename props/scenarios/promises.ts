import type { Coordinator, Guarantees } from '../../protocols/coordinator/index.js';
import { etcdCoordinator } from '../../protocols/etcd/index.js';
import { gossipCoordinator } from '../../protocols/gossip/index.js';
import { leaseCoordinator } from '../../protocols/lease/index.js';
import { replicatedLeaseCoordinator } from '../../protocols/lease/replicated/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import type { Scenario } from '../../sim/index.js';
import { etcdScenario } from './etcd.js';
import { gossipScenario } from './gossip.js';
import { leaseReplicatedScenario } from './lease-replicated.js';
import { leaseScenario } from './lease.js';
import { raftScenario } from './raft.js';
import {
  schedulerEtcdScenario,
  schedulerGossipScenario,
  schedulerLeaseScenario,
  schedulerRaftScenario,
} from './scheduler/basic.js';

/**
 * The evidence that a coordinator keeps one of its guarantees. It lists the properties that check the guarantee in one
 * of the coordinator's scenarios.
 */
export interface Backing {
  readonly scenario: Scenario;
  /**
   * The `always` and `eventually` properties that check the guarantee. If the coordinator does not offer the guarantee,
   * this lists `sometimes` properties that demonstrate a violation.
   */
  readonly properties: readonly string[];
  /** The file and title of a test that checks the guarantee, if the scenario does not. */
  readonly test?: { readonly file: string; readonly name: string };
  /** A limit on the guarantee that the coordinator's own declaration does not mention. */
  readonly bound?: string;
}

/**
 * Raft replicas recognise a repeated request without a session only among the most recent transactions. This text
 * states that limit.
 */
const WITHIN_WINDOW =
  'as long as fewer than 10,000 other transactions have been applied since; under `startNode`, a later retry is refused';

export interface StatedCoordinator {
  readonly name: string;
  readonly coordinator: Coordinator;
  readonly backing: Readonly<Record<keyof Guarantees, Backing>>;
}

/**
 * The labels for the table of coordinator guarantees in the documentation. `title` names a guarantee, and `words` maps
 * each of its possible values to a phrase. If `words` is absent, the value itself is printed.
 */
export const GUARANTEES: Readonly<Record<keyof Guarantees, { readonly title: string; readonly words?: Words }>> =
  Object.freeze({
    consistency: { title: 'consistency of transactions and reads' },
    exclusiveLeader: {
      title: 'a single leader',
      words: {
        true: "only one leader's guarded transactions can succeed at a time",
        false: 'not guaranteed: each side of a partition may have its own leader',
      },
    },
    tokensGrow: {
      title: 'fencing tokens',
      words: { true: 'increase with every election', false: 'increase on each node, but not across nodes' },
    },
    transactionsOnce: {
      title: 'a transaction with the same requestId',
      words: {
        true: 'takes effect once',
        false:
          'may take effect twice: only the node that received it detects a duplicate, and only until it restarts; under `startNode`, any other retry is refused',
      },
    },
    safetyRestsOn: { title: 'safety depends on' },
    state: { title: 'where state is stored' },
    effectOnce: {
      title: 'a side effect whose target checks the fencing token',
      words: {
        always: 'happens once',
        'while-connected': 'happens once while all members are connected; not guaranteed during a partition',
      },
    },
  });
type Words = Readonly<Record<string, string>>;

function on(scenario: Scenario, ...properties: readonly string[]): Backing {
  return { scenario, properties };
}

/** Each coordinator, with the evidence for each of the guarantees that it declares. */
export const STATED_COORDINATORS: readonly StatedCoordinator[] = Object.freeze([
  {
    name: 'raft',
    coordinator: raftCoordinator,
    backing: {
      consistency: on(raftScenario, 'linearizable'),
      exclusiveLeader: on(schedulerRaftScenario, 'mandates-exclusive', 'deposed-planners-commit-nothing'),
      tokensGrow: on(schedulerRaftScenario, 'effect-tokens-rise'),
      transactionsOnce: { ...on(raftScenario, 'exactly-once'), bound: WITHIN_WINDOW },
      safetyRestsOn: on(raftScenario, 'election-safety', 'leader-completeness', 'received-votes-are-durable'),
      state: on(raftScenario, 'acknowledged-survives', 'core-converges'),
      effectOnce: on(schedulerRaftScenario, 'effect-at-most-once'),
    },
  },
  {
    name: 'lease',
    coordinator: leaseCoordinator,
    backing: {
      consistency: on(leaseScenario, 'registers-linearizable', 'reads-linearizable'),
      exclusiveLeader: on(leaseScenario, 'lease-exclusivity', 'owner-at-the-store'),
      tokensGrow: on(leaseScenario, 'tokens-grow'),
      transactionsOnce: on(leaseScenario, 'transactions-once'),
      safetyRestsOn: on(leaseScenario, 'lease-never-expires-early', 'older-tokens-refused'),
      state: on(leaseScenario, 'acknowledged-survives'),
      effectOnce: on(schedulerLeaseScenario, 'effect-at-most-once'),
    },
  },
  {
    name: 'lease, replicated',
    coordinator: replicatedLeaseCoordinator,
    backing: {
      consistency: on(leaseReplicatedScenario, 'registers-linearizable', 'reads-linearizable'),
      exclusiveLeader: on(leaseReplicatedScenario, 'lease-exclusivity', 'owner-at-the-store'),
      tokensGrow: on(leaseReplicatedScenario, 'tokens-grow'),
      transactionsOnce: { ...on(leaseReplicatedScenario, 'transactions-once'), bound: WITHIN_WINDOW },
      safetyRestsOn: on(leaseReplicatedScenario, 'election-safety', 'lease-never-ends-early', 'older-tokens-refused'),
      state: on(leaseReplicatedScenario, 'acknowledged-survives', 'replicas-are-equal'),
      effectOnce: on(leaseReplicatedScenario, 'older-tokens-refused'),
    },
  },
  {
    name: 'etcd',
    coordinator: etcdCoordinator,
    backing: {
      consistency: on(etcdScenario, 'registers-linearizable'),
      exclusiveLeader: on(schedulerEtcdScenario, 'mandates-exclusive', 'deposed-planners-commit-nothing'),
      tokensGrow: on(schedulerEtcdScenario, 'effect-tokens-rise'),
      transactionsOnce: {
        ...on(etcdScenario, 'changes-once'),
        bound:
          'as long as the member that received it has not restarted and has received fewer than 10,000 other transactions since',
      },
      safetyRestsOn: on(schedulerEtcdScenario, 'mandates-exclusive', 'effect-tokens-rise'),
      state: on(etcdScenario, 'changes-once'),
      effectOnce: on(schedulerEtcdScenario, 'effect-at-most-once'),
    },
  },
  {
    name: 'gossip',
    coordinator: gossipCoordinator,
    backing: {
      consistency: on(gossipScenario, 'registers-converge', 'writes-survive', 'siblings-survive'),
      exclusiveLeader: on(gossipScenario, 'two-led', 'one-leads'),
      tokensGrow: on(gossipScenario, 'tokens-grow-at-each-node'),
      transactionsOnce: {
        ...on(gossipScenario),
        test: {
          file: 'protocols/gossip/coordination/actor.test.ts',
          name: 'return the cached response for a duplicate request',
        },
      },
      safetyRestsOn: on(gossipScenario, 'conflict-resolved', 'versions-grow'),
      state: on(gossipScenario, 'writes-survive', 'registers-converge'),
      effectOnce: on(schedulerGossipScenario, 'effect-at-most-once', 'planners-overlapped'),
    },
  },
]);
