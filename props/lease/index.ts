import { checksInSet, propertiesInSet } from '../../sim/properties/property-set.js';
import type { Properties } from '../../sim/properties/property.js';
import { perGroup } from '../../sim/protocol-checks/groups.js';
import { LEASE_CHECKS, LeaseGroups } from '../../sim/protocol-checks/lease/groups.js';
import { leaderReadsTrue, proclaimsUnderOwnKey } from './elections.js';
import { olderTokensRefused, readsLinearizable } from './history.js';
import { deadLeasesEnd } from './leases.js';
import {
  lockIsTaken,
  membersSeeEachOther,
  observersCatchUp,
  requestsEnd,
  transactionsSucceed,
  watchersGoForward,
} from './progress.js';
import { leaseCoverage } from './sometimes.js';
import { registersLinearizable } from './registers.js';
import { pastReadTruly, transactionsAtomic } from './trees.js';
import { rangesWatched, watchesCatchUp, watchesStartWhereRequested } from './watches.js';

export { onAnotherNode } from './sometimes.js';
export { simulateSlowWrite } from './workloads/slow-write.js';
export { storePrograms, type StoreNodeParams } from './workloads/store-programs.js';
export { pickOne as pick } from '../../sim/faults/draws.js';
export { bearableDriftPpm, drawLeaseWorkload, drawReads, drawUse, marginOf } from './workloads/workload.js';

const SET = 'lease-properties';

/**
 * Safety properties of any cluster that uses a lease store. They check each store with its members separately, and also
 * apply without being listed.
 */
export const leaseSafety: Properties['always'] = checksInSet(SET, Object.freeze(perGroup(LeaseGroups, LEASE_CHECKS)));

/** Properties of the `lease` scenario, with its lock workers, clients and watchers. */
export const leaseProperties: Properties = propertiesInSet(
  SET,
  Object.freeze({
    always: {
      ...leaseSafety,
      'proclaims-under-own-key': proclaimsUnderOwnKey,
      'leader-reads-true': leaderReadsTrue,
      'older-tokens-refused': olderTokensRefused,
      'reads-linearizable': readsLinearizable,
      'registers-linearizable': registersLinearizable,
      'watchers-go-forward': watchersGoForward,
      'watches-begin-where-asked': watchesStartWhereRequested,
      'ranges-watched': rangesWatched,
      'past-read-truly': pastReadTruly,
      'transactions-atomic': transactionsAtomic,
    },
    eventually: {
      'dead-leases-end': deadLeasesEnd,
      'lock-is-taken': lockIsTaken,
      'transactions-succeed': transactionsSucceed,
      'members-see-each-other': membersSeeEachOther,
      'requests-end': requestsEnd,
      'watches-catch-up': watchesCatchUp,
      'observers-catch-up': observersCatchUp,
    },
    sometimes: leaseCoverage,
  }),
);
