import type { Properties } from '../../sim/properties/property.js';
import { registersLinearizable } from '../lease/registers.js';
import { changesOnce, changesSettled } from './tallies.js';
import { reachedBy } from '../watching.js';

export { ETCD_NODE } from './tallies.js';
export { tallyClient } from './workloads/tally-client.js';

/** Properties of transactions on a store that does not deduplicate requests, such as etcd. */
export const etcdProperties: Properties = Object.freeze({
  always: { 'changes-once': changesOnce, 'registers-linearizable': registersLinearizable },
  eventually: { 'changes-settled': changesSettled },
  sometimes: {
    'change-recognised': reachedBy('change-recognised'),
    'change-called-off': reachedBy('change-called-off'),
  },
});
