import { assert } from '../../../runtime/assert.js';
import type { RelatedOperation } from '../../properties/related-operations.js';
import type { Operation } from '../histories/index.js';
import type { Counterexample } from './counterexample.js';
import type { Model } from './model.js';

type Related = readonly [Operation, RelatedOperation['role']];

const WITNESSES_MAX = 2;

/** The operations that a reader needs in order to understand a counterexample, most important first. */
export function relatedOperations<State>(model: Model<State>, counterexample: Counterexample): readonly Related[] {
  const { culprit, prefix, isArgued } = counterexample;
  const isRead = (operation: Operation): boolean => model.isRead?.(operation) === true;
  const withRole = (operation: Operation): Related => [operation, isRead(operation) ? 'witness' : 'write'];
  // A proof about a sum names no single write. The latest acknowledged writes are then the most likely to be lost.
  const isEarlierWrite = (one: Operation): boolean => one.returnedAt < culprit.calledAt && !isRead(one);
  const witnesses = prefix.length > 0 ? prefix : counterexample.operations.filter(isEarlierWrite);
  const others = isArgued ? witnesses.slice(-WITNESSES_MAX).toReversed().map(withRole) : aroundConflict(counterexample);
  return [[culprit, 'failing'], ...others];
}

/**
 * Picks the writes and the read that show a conflict. Take `write(1)`, `write(2)` and a stale `read → 1`. The result is
 * `write(2)`, which overwrote the value, and `write(1)`. If `write(2)` was still in flight, it also has the earlier
 * read that proves its effect.
 */
function aroundConflict({ culprit, conflict, prefix, prefixStates, initialState }: Counterexample): readonly Related[] {
  if (conflict === undefined) return [];
  const index = prefix.indexOf(conflict.operation);
  const changesState = (at: number): boolean =>
    at === index || prefixStates[at] !== (prefixStates[at - 1] ?? initialState);
  const hasCompleted = ({ returnedAt }: Operation): boolean => returnedAt < culprit.calledAt;
  // A concurrent write may have an arbitrary place in the order. It is binding only once a completed operation saw it.
  const binding = prefix.findIndex((one, at) => at >= index && hasCompleted(one));
  const write = prefix.findLast((_, at) => at <= Math.max(binding, index) && changesState(at));
  assert(write !== undefined, 'the conflicting operation is in the prefix');
  // The write whose value the culprit saw. If it saw the initial state, the latest acknowledged write was lost too.
  const other =
    prefix.findLast((_, at) => at < index && changesState(at)) ??
    prefix.findLast((one, at) => one !== write && changesState(at) && hasCompleted(one));
  const witness = prefix[binding];
  const related: Related[] = [[write, 'write']];
  if (other !== undefined) related.push([other, 'write']);
  if (witness !== undefined && witness !== write) related.push([witness, 'witness']);
  return related;
}
