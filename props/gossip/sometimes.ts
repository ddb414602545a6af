import type { NodeId } from '../../runtime/actor/address.js';
import type { Lookout, Properties } from '../../sim/index.js';
import { isCheckable } from './convergence.js';
import { describeNode } from '../../sim/protocol-checks/gossip/observed.js';
import { reachedBy, watching } from '../watching.js';

// `sometimes` properties: situations that at least one seed must reach. Otherwise the other properties would pass
// without testing anything.

/** Detects that a node declared a member dead and later saw it alive again. */
function deadCameBack(): Lookout {
  const dead = new Set<string>();
  return watching(['member-dead', 'member-alive'], ({ type, member }, record) => {
    if (type === 'member-dead') dead.add(`${describeNode(record)} ${member}`);
    return type === 'member-alive' && dead.has(`${describeNode(record)} ${member}`);
  });
}

/**
 * Detects that two nodes were leaders at the same time. The gossip coordinator allows this split brain and does not
 * hide it.
 */
function twoLed(): Lookout {
  const leading = new Set<NodeId>();
  return watching(['elected', 'deposed', 'node-crashed'], ({ type }, { node }) => {
    if (type === 'elected') leading.add(node);
    else leading.delete(node);
    return leading.size > 1;
  });
}

export const gossipCoverage: Properties['sometimes'] = Object.freeze({
  'somebody-suspected': reachedBy('member-suspect'),
  'suspicion-confirmed': () => watching(['suspicion-timed'], ({ confirmations }) => confirmations > 0),
  'suspicion-refuted': reachedBy('refuted'),
  'dead-came-back': deadCameBack,
  'saved-by-ping-req': reachedBy('probe-relayed'),
  'felt-unwell': reachedBy('health-changed'),
  'two-led': twoLed,
  'conflict-resolved': reachedBy('conflict-resolved'),
  'checked-write-refused': reachedBy('checked-write-refused'),
  'tombstone-merged': () => watching(['register-merged'], (merged) => merged.deleted && merged.replacedCounter > 0),
  'siblings-stood-together': () => watching(['siblings-merged'], ({ siblings }) => siblings > 1),
  'lease-of-dead-ended': () => watching(['lease-expired'], ({ owner }, { node }) => owner !== node),
  // Convergence was then checked on the remaining nodes only.
  'node-left-down': (): Lookout => ({ end: (end) => end.core.length < end.nodes.length && isCheckable(end) }),
  'member-left': reachedBy('member-left'),
  'member-rejoined': reachedBy('group-rejoined'),
  'tombstone-collected': reachedBy('member-forgotten'),
  'register-tombstone-collected': reachedBy('register-collected'),
});
