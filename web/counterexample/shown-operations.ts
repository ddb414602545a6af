import type { Operation } from '../../sim/checkers/histories/index.js';
import type { Counterexample } from '../../sim/checkers/linearizability/index.js';

export type Role = 'ordered' | 'culprit' | 'refused' | 'later';

export interface ShownOperation {
  readonly operation: Operation;
  readonly role: Role;
  /**
   * The operation's 1-based position in the longest valid linearization, or undefined if the operation is not part of
   * it.
   */
  readonly place: number | undefined;
}

/**
 * The picture shows at most this many linearized operations. It shows the last ones, because they are closest to the
 * failure.
 */
export const ORDERED_SHOWN_MAX = 10;
const REFUSED_SHOWN_MAX = 16;
const LATER_SHOWN_MAX = 3;

/** The operations to draw, in call order. */
export function shownOperations({ operations, prefix, culprit, refusals }: Counterexample): readonly ShownOperation[] {
  const first = Math.max(0, prefix.length - ORDERED_SHOWN_MAX);
  const ordered = prefix.slice(first).map((operation, index) => shown(operation, 'ordered', first + index + 1));
  const refused = refusals
    .filter(({ operation }) => operation !== culprit)
    .slice(0, REFUSED_SHOWN_MAX)
    .map(({ operation }) => shown(operation, 'refused'));
  const known = new Set([...prefix, ...refusals.map(({ operation }) => operation), culprit]);
  const later = operations
    .filter((operation) => !known.has(operation) && operation.calledAt > culprit.returnedAt)
    .slice(0, LATER_SHOWN_MAX)
    .map((operation) => shown(operation, 'later'));
  const all = [...ordered, ...refused, shown(culprit, 'culprit'), ...later];
  return all.sort((left, right) => left.operation.calledAt - right.operation.calledAt);
}

function shown(operation: Operation, role: Role, place?: number): ShownOperation {
  return { operation, role, place };
}
