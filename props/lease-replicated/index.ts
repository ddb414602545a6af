import type { Properties } from '../../sim/properties/property.js';
import { leaseProperties, onAnotherNode } from '../lease/index.js';
import { raftSafety } from '../raft/index.js';
import {
  deadLeasesEnd,
  goneWhenItHasEnded,
  keptBeforeItsEnd,
  keptWhileLeaseIsAlive,
  neverEndsEarly,
  notesAreTrue,
  snapshotsKeepTimeLeft,
  timeLeftIsHandedOver,
  unansweredTakeNothing,
  wholeTimeIsNoted,
} from './leases.js';
import { replicasAreEqual, replicasCatchUp } from './replicas.js';
import { checkpointUsed, primaryChanged } from './sometimes.js';
import { reachedBy } from '../watching.js';

export { LEASE_KEEPER, leaseKeeper, type LeaseKeeperParams } from './workloads/lease-keeper.js';

// Omit the properties that assume a store with a single clock and a single disk.
const {
  'lease-never-expires-early': _early,
  'lease-time-counts-on': _countsOn,
  ...always
} = leaseProperties.always ?? {};
const { 'dead-leases-end': _dead, ...eventually } = leaseProperties.eventually ?? {};
const {
  'lease-time-restored': _restored,
  'store-crashed-with-unsynced-writes': _unsynced,
  'store-took-snapshot': _snapshot,
  ...sometimes
} = leaseProperties.sometimes ?? {};

/**
 * Properties of a replicated lease store: those of a single store, plus consistency between replicas and across changes
 * of primary.
 */
export const replicatedLeaseProperties: Properties = Object.freeze({
  always: {
    ...always,
    'election-safety': raftSafety?.['election-safety'] as NonNullable<typeof raftSafety>[string],
    'state-machine-safety': raftSafety?.['state-machine-safety'] as NonNullable<typeof raftSafety>[string],
    'replicas-are-equal': replicasAreEqual,
    'lease-never-ends-early': neverEndsEarly,
    'time-left-is-handed-over': timeLeftIsHandedOver,
    'notes-are-true': notesAreTrue,
    'unanswered-take-nothing': unansweredTakeNothing,
    'whole-time-is-noted': wholeTimeIsNoted,
    'snapshots-keep-time-left': snapshotsKeepTimeLeft,
    'kept-while-it-lives': keptWhileLeaseIsAlive,
    'kept-before-its-end': keptBeforeItsEnd,
    'gone-when-it-has-ended': goneWhenItHasEnded,
  },
  eventually: {
    ...eventually,
    'dead-leases-end': deadLeasesEnd,
    'replicas-catch-up': replicasCatchUp,
  },
  sometimes: {
    ...sometimes,
    'primary-changed': primaryChanged,
    'lease-survived-change': onAnotherNode('lease-kept-alive', ({ leaseId }) => leaseId),
    'checkpoint-used': checkpointUsed,
    'watch-resumed-elsewhere': onAnotherNode('watch-resumed', ({ session, watchId }) => `${session}/${watchId}`),
    'snapshot-installed': reachedBy('raft-snapshot-installed'),
  },
});
