import { STORAGE_FAULT_POINTS } from '../../runtime/storage/index.js';
import { RAFT_FAULT_POINTS } from '../../protocols/raft/index.js';
import { builtInScenario } from '../../sim/define-scenario.js';
import type { Scenario } from '../../sim/index.js';
import { lostDiskProperties } from '../raft/index.js';
import { raftScenario } from './raft.js';

/**
 * The `raft` scenario with lost disks. Members restart under their old names with empty disks (at most one of three, or
 * two of five) while others are down or partitioned. Such a member has lost its votes and its log, so it must not vote
 * or count towards a quorum.
 */
export const raftLostDisksScenario: Scenario = builtInScenario({
  ...raftScenario,
  name: 'raft-lost-disks',
  faults: {
    faults: [
      'wipe',
      'replace',
      'crash',
      'partition',
      'partition-partial',
      'partition-one-way',
      'pause',
      'hold',
      'slow-link',
      'fault-point',
    ],
    faultPoints: [...STORAGE_FAULT_POINTS, ...RAFT_FAULT_POINTS],
    reactToMessages: ['vote', 'append-accepted', 'introduce', 'introduced'],
    reactTo: ['raft-became-leader', 'raft-voted', 'raft-committed'],
  },
  properties: lostDiskProperties,
});
