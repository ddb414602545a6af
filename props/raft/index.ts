import { checksInSet, propertiesInSet } from '../../sim/properties/property-set.js';
import type { Properties } from '../../sim/properties/property.js';
import { disksAreKnownByMajorities } from './disks.js';
import { exactlyOnce } from './exactly-once.js';
import { followsModel } from './model/index.js';
import { restartKeepsPromise } from './lease-reads.js';
import {
  acknowledgedSurvives,
  changesComplete,
  coreConverges,
  linearizable,
  oneLeads,
  askedAfterHealing,
  operationsComplete,
} from './clients.js';
import {
  electionSafety,
  leaderAppendOnly,
  leaderCommitsOwnTerm,
  leaderCompleteness,
  logMatching,
  receivedVotesAreDurable,
  stateMachineSafety,
  termsStartWithCandidates,
  votesAndTermsHold,
} from './safety.js';
import {
  committedIsOnMajority,
  configurationsChangeSafely,
  leaderWasElected,
  snapshotsKeepConfigurations,
} from './membership.js';
import { membershipCoverage } from './membership-sometimes.js';
import { changesDoWhatWasAsked } from './requested-changes.js';
import { nothingIsLeftOver } from './leaks.js';
import { promotedHadCaughtUp } from './promotions.js';
import { logsMatchReports } from './reported-logs.js';
import { leaderChanged, requestRepeated, journalCoverage } from './sometimes.js';
import { reachedBy } from '../watching.js';

export { administrator, type Transition } from './workloads/administrator.js';
export { PROBE } from './clients.js';
export { journal, type Journal } from './workloads/journal.js';
export { journalPrograms } from './workloads/journal-programs.js';
export { leaderReturns } from './leader-returns.js';

const SET = 'raft-properties';

/** Safety properties of any Raft cluster, regardless of its state machine. */
export const raftSafety: Properties['always'] = checksInSet(
  SET,
  Object.freeze({
    'election-safety': electionSafety,
    'leader-was-elected': leaderWasElected,
    'configurations-change-safely': configurationsChangeSafely,
    'snapshots-keep-configurations': snapshotsKeepConfigurations,
    'leader-append-only': leaderAppendOnly,
    'log-matching': logMatching,
    'logs-are-as-told': logsMatchReports,
    'leader-completeness': leaderCompleteness,
    'state-machine-safety': stateMachineSafety,
    'terms-begin-with-candidates': termsStartWithCandidates,
    'votes-and-terms-hold': votesAndTermsHold,
    'received-votes-are-durable': receivedVotesAreDurable,
    'leader-commits-own-term': leaderCommitsOwnTerm,
    'committed-is-on-majority': committedIsOnMajority,
    'follows-model': followsModel,
  }),
);

/** Additional properties for scenarios with membership changes. */
export const membershipProperties: Properties = propertiesInSet(
  SET,
  Object.freeze({
    always: { 'promoted-had-caught-up': promotedHadCaughtUp, 'changes-do-what-was-asked': changesDoWhatWasAsked },
    eventually: { 'changes-complete': changesComplete },
    sometimes: membershipCoverage,
  }),
);

/**
 * Properties for scenarios in which Raft members lose their disks. They cover the guarantees of the cluster as a whole,
 * such as election safety and linearizability. Per-member invariants, such as "the term never decreases", are left out
 * because a wiped disk breaks them. A member that lost its disk is also not required to catch up.
 */
export const lostDiskProperties: Properties = propertiesInSet(
  SET,
  Object.freeze({
    always: {
      'election-safety': electionSafety,
      'leader-was-elected': leaderWasElected,
      'disks-are-known-by-majorities': disksAreKnownByMajorities,
      'log-matching': logMatching,
      'leader-completeness': leaderCompleteness,
      'state-machine-safety': stateMachineSafety,
      'follows-model': followsModel,
      'acknowledged-survives': acknowledgedSurvives,
      'exactly-once': exactlyOnce,
      linearizable,
    },
    eventually: {
      'one-leads': oneLeads,
      'operations-complete': operationsComplete,
      'asked-after-healing': askedAfterHealing,
    },
    sometimes: {
      'disk-disowned': reachedBy('raft-disk-disowned'),
      'leader-changed': leaderChanged,
      'request-repeated': requestRepeated,
    },
  }),
);

/** Additional properties for scenarios with lease reads. */
export const leaseReadProperties: Properties = propertiesInSet(
  SET,
  Object.freeze({
    always: { 'restart-keeps-promise': restartKeepsPromise },
    sometimes: {
      'leader-changed': leaderChanged,
      'leadership-transferred': reachedBy('client-transferred'),
      'request-repeated': requestRepeated,
    },
  }),
);

/** Properties of a Raft cluster that replicates the `journal` state machine for clients. */
export const journalProperties: Properties = propertiesInSet(
  SET,
  Object.freeze({
    always: {
      ...raftSafety,
      'acknowledged-survives': acknowledgedSurvives,
      'exactly-once': exactlyOnce,
      linearizable,
    },
    eventually: {
      'one-leads': oneLeads,
      'operations-complete': operationsComplete,
      'asked-after-healing': askedAfterHealing,
      'core-converges': coreConverges,
      'nothing-is-left-over': nothingIsLeftOver,
    },
    sometimes: journalCoverage,
  }),
);
