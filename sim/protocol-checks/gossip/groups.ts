import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { GossipObservation } from '../../../runtime/observations/gossip.js';
import { Groups, type Assumption, type Group } from '../groups.js';
import { COORDINATOR_ACTOR, MEMBERSHIP_ACTOR } from '../watching.js';
import { incarnationsGrow, noResurrection, precedenceHolds, suspicionsEnd, tombstonesKept } from './membership.js';
import { registerTombstonesKept } from './register-tombstones.js';
import { tokensGrow, versionsAreWrittenOnce, versionsGrow } from './registers.js';

/** None of these forbids two leaders, because each side of a partition elects its own. */
export const GOSSIP_CHECKS = Object.freeze({
  'incarnations-grow': incarnationsGrow,
  'precedence-holds': precedenceHolds,
  'no-resurrection': noResurrection,
  'suspicions-end': suspicionsEnd,
  'tombstones-kept': tombstonesKept,
  'register-tombstones-kept': registerTombstonesKept,
  'versions-grow': versionsGrow,
  'versions-are-written-once': versionsAreWrittenOnce,
  'tokens-grow-at-each-node': tokensGrow,
});

export const GOSSIP_ASSUMPTIONS = Object.freeze({
  'suspicions-end': ['timing'],
  'tombstones-kept': ['timing'],
  'register-tombstones-kept': ['timing'],
} satisfies Partial<Record<keyof typeof GOSSIP_CHECKS, readonly Assumption[]>>);

export const GOSSIP_TYPES: readonly GossipObservation['type'][] = Object.freeze([
  'member-started',
  'member-alive',
  'member-suspect',
  'member-dead',
  'member-left',
  'member-forgotten',
  'refuted',
  'group-rejoined',
  'suspicion-timed',
  'register-recovered',
  'register-written',
  'register-merged',
  'register-collected',
  'siblings-written',
  'siblings-merged',
  'elected',
]);

/** Each check concerns one node, or one writer's versions. So a single group serves any number of clusters. */
export class GossipGroups extends Groups {
  readonly watches = GOSSIP_TYPES;
  readonly checkedTypes = GOSSIP_TYPES;
  private group: Group | undefined;

  observe(record: ObservedRecord): void {
    const { actor, observation } = record;
    if (actor !== MEMBERSHIP_ACTOR && actor !== COORDINATOR_ACTOR) return;
    // The lease store's members also report `elected`, with a key.
    if (observation.type === 'elected' && ('key' in observation || !('candidate' in observation))) return;
    this.group ??= this.add();
    if ('accuser' in observation || 'overWriter' in observation) this.group.unmet.delete('own-actors');
    this.group.observe(record);
  }
}
