import { checksInSet, propertiesInSet } from '../../sim/properties/property-set.js';
import type { Properties } from '../../sim/properties/property.js';
import { perGroup } from '../../sim/protocol-checks/groups.js';
import { RAFT_CHECKS, RaftGroups } from '../../sim/protocol-checks/raft/groups.js';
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
import { membershipCoverage } from './membership-sometimes.js';
import { changesDoWhatWasAsked } from './requested-changes.js';
import { nothingIsLeftOver } from './leaks.js';
import { unlessFounderIsLost } from './lost-founder.js';
import { promotedHadCaughtUp } from './promotions.js';
import { leaderChanged, requestRepeated, journalCoverage } from './sometimes.js';
import { reachedBy } from '../watching.js';

export { administrator, type Transition } from './workloads/administrator.js';
export { PROBE } from './clients.js';
export { journal, type Journal } from './workloads/journal.js';
export { journalPrograms } from './workloads/journal-programs.js';
export { machineState } from './machine-state.js';
export { leaderReturns } from './leader-returns.js';

const SET = 'raft-properties';

const safety = { ...perGroup(RaftGroups, RAFT_CHECKS), 'follows-model': followsModel };

/**
 * Safety properties of any Raft group, regardless of its state machine. They check each group separately. All except
 * `follows-model` also apply without being listed.
 */
export const raftSafety: Properties['always'] = checksInSet(SET, Object.freeze(safety));

/** Additional properties for scenarios with membership changes. */
export const membershipProperties: Properties = propertiesInSet(
  SET,
  Object.freeze({
    always: {
      ...perGroup(RaftGroups, { 'promoted-had-caught-up': promotedHadCaughtUp }),
      'changes-do-what-was-asked': changesDoWhatWasAsked,
    },
    eventually: { 'changes-complete': unlessFounderIsLost(changesComplete) },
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
      'election-safety': safety['election-safety'],
      'leader-was-elected': safety['leader-was-elected'],
      ...perGroup(RaftGroups, { 'disks-are-known-by-majorities': disksAreKnownByMajorities }),
      'log-matching': safety['log-matching'],
      'leader-completeness': safety['leader-completeness'],
      'state-machine-safety': safety['state-machine-safety'],
      'follows-model': followsModel,
      'acknowledged-survives': acknowledgedSurvives,
      'exactly-once': exactlyOnce,
      linearizable,
    },
    eventually: {
      'one-leads': unlessFounderIsLost(oneLeads),
      'operations-complete': unlessFounderIsLost(operationsComplete),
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
      'one-leads': unlessFounderIsLost(oneLeads),
      'operations-complete': unlessFounderIsLost(operationsComplete),
      'asked-after-healing': askedAfterHealing,
      'core-converges': coreConverges,
      'nothing-is-left-over': nothingIsLeftOver,
    },
    sometimes: journalCoverage,
  }),
);
