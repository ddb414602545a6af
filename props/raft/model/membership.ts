import { plainEqual } from '../../../runtime/schema/plain-value.js';
import type { TraceChange, TraceEvent } from './event.js';
import { ensureStateMatches, inForce, termAt, type ModelNode, type ModelState } from './model-state.js';
import { ensure } from './refusal.js';

/**
 * A leader appends a configuration entry (thesis, chapter 4). Changes happen one at a time, and only after the leader
 * has committed an entry of its own term (Ongaro, raft-dev, 2015). Every old majority must overlap every new majority.
 */
export function takeChange(model: ModelState, node: ModelNode, event: TraceEvent): void {
  ensureStateMatches(node, event);
  const change = event.prop?.cc;
  ensure(change !== undefined, () => 'the event has no configuration change');
  ensure(node.role === 'StateLeader', () => `a ${node.role} cannot change the configuration (thesis, §4.1)`);
  const { index } = inForce(model, node.log);
  ensure(index <= node.commit, () => `the previous change at index ${index} is not committed yet (thesis, §4.1)`);
  const hasOwn = termAt(node.log, node.commit) === node.term;
  ensure(hasOwn, () => `it has not yet committed an entry of its term ${node.term} (raft-dev, 2015)`);
  const problem = validateChange(node.conf, change);
  ensure(problem === undefined, () => `${problem} (thesis, §4.1, §4.3)`);
  const { newconf, outgoing, learners } = change;
  node.log = [...node.log, node.term];
  const members = new Set([...newconf, ...outgoing, ...learners]);
  model.configurations.push({ index: node.log.length, term: node.term, conf: [newconf, outgoing], members });
  // Forget the match index of removed members, because their logs are unknown if they rejoin.
  for (const member of node.match.keys()) if (member !== node.id && !members.has(member)) node.match.delete(member);
}

function validateChange([voters, outgoing]: TraceEvent['conf'], change: TraceChange): string | undefined {
  const { newconf, outgoing: joint } = change;
  if (newconf.length === 0) return 'the configuration has no voters';
  if (outgoing.length > 0) {
    if (joint.length > 0) return 'a joint configuration cannot be followed by another joint configuration';
    return plainEqual(voters, newconf) ? undefined : 'a joint configuration must be followed by its incoming voters';
  }
  if (joint.length > 0)
    return plainEqual(voters, joint)
      ? undefined
      : 'the outgoing voters of a joint configuration must be the current voters';
  const staying = voters.filter((voter) => newconf.includes(voter)).length;
  const changed = voters.length + newconf.length - 2 * staying;
  return changed <= 1 ? undefined : `${changed} voters change in one step`;
}

/** A member uses the latest configuration in its log, whether or not it is committed (thesis, §4.1). */
export function takeInForce(_model: ModelState, node: ModelNode, event: TraceEvent): void {
  ensureStateMatches(node.role === 'StateFollower' ? (node.appended ?? node) : node, event);
  const change = event.prop?.cc;
  const shown = [change?.newconf, change?.outgoing].map((half) => half?.join());
  const isShown = shown.every((half, i) => half === node.conf[i]?.join());
  ensure(isShown, () => 'the applied configuration is not the latest one in its log (thesis, §4.1)');
}
