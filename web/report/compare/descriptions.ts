import type { CoordinatorName, SituationName } from '../comparison.js';

interface SituationText {
  readonly label: string;
  readonly meaning: string;
}

/** The rows of the comparison, in order. The leader is the member that fires the schedules. */
export const SITUATIONS: Readonly<Record<SituationName, SituationText>> = Object.freeze({
  'leader-dies': { label: 'leader dies', meaning: 'The leader crashes and never returns.' },
  'leader-cut-off': {
    label: 'leader is cut off',
    meaning: 'For 8 s, the leader reaches no other node of the cluster. The client still reaches it.',
  },
  'leader-pauses': { label: 'leader pauses', meaning: 'The leader freezes for 8 s, and then continues.' },
  'worker-dies': { label: 'worker dies', meaning: 'A member that leads nothing crashes and never returns.' },
  'majority-lost': {
    label: 'majority is lost',
    meaning: 'The leader and a second member crash, and restart after 8 s. A separate store stays up.',
  },
  'store-dies': { label: 'store dies', meaning: 'The separate store crashes, and restarts with its disk after 8 s.' },
  random: {
    label: 'random faults',
    meaning: 'Three crashes, pauses, partitions, bad links or slow disks hit the members within 8 s.',
  },
});

export const SITUATION_NAMES = Object.freeze(Object.keys(SITUATIONS)) as readonly SituationName[];

interface CoordinatorText {
  /** How the coordinator replaces a leader, with its default timeouts. */
  readonly recovery: string;
  /** Where an accepted task is stored. */
  readonly storage: string;
  /** What the coordinator gives up. */
  readonly cost: string;
  /** Decides which is safest if the measured harm is equal. 0: a quorum has each task. 1: one store. 2: no agreement. */
  readonly risk: number;
}

const LEASE_RECOVERY =
  "waits until the old leader's 3 s lease has expired; submitted tasks have a lease of their own, which another member may hold";

/** Each string is a sentence without its subject, which is the coordinator's name. */
export const COORDINATORS: Readonly<Record<CoordinatorName, CoordinatorText>> = Object.freeze({
  raft: {
    recovery: 'elects a new leader after 1 to 2 s without heartbeats',
    storage: 'stores each task on a majority of the members before accepting it',
    cost: 'stops while a majority is down',
    risk: 0,
  },
  lease: {
    recovery: LEASE_RECOVERY,
    storage: 'keeps the only copy of each task on one extra node, the store',
    cost: 'stops while the store is down',
    risk: 1,
  },
  etcd: {
    recovery: LEASE_RECOVERY,
    storage: 'keeps each task in etcd, for which one simulated store node stands in',
    cost: 'stops while etcd is down',
    risk: 0,
  },
  gossip: {
    recovery:
      'suspects a silent leader for about 2 s, declares it dead, and then waits 1 s more; only its schedules need a leader',
    storage: 'accepts and runs a task on one member, without asking the others',
    cost: "keeps running on any member, so both sides of a partition can run the same task, and a dead member's newest tasks can be lost",
    risk: 2,
  },
});
