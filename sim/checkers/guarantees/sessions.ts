// Each session yields *constraints* of the form "write a precedes write b", and a cycle of them is a violation. For
// example, a process writes 1, writes 2 and reads 1. Monotonic writes puts 1 before 2, and read-your-writes puts 2
// before 1. A constraint names each write by its value.
import type { Plain } from '../../../runtime/schema/data.js';
import { HistoryError, type Operation, type ProcessName } from '../histories/index.js';
import { describeOperation, plainKey } from '../linearizability/index.js';
import { firstOf, getOrInsert } from '../../../runtime/collections/lists.js';
import {
  Constraints,
  isMark,
  SessionConstraints,
  type Constraint,
  type SessionGuarantee,
} from './session-constraints.js';

export const SESSION_GUARANTEES: readonly SessionGuarantee[] = [
  'read-your-writes',
  'monotonic-reads',
  'monotonic-writes',
  'writes-follow-reads',
];

/** Explains why no order of a key's writes satisfies the session guarantees. */
export interface SessionViolation {
  readonly key: string | null;
  /** The latest of the conflicting operations. */
  readonly culprit: Operation;
  readonly explanation: string;
}

const READS: ReadonlySet<string> = new Set(['read', 'get']);
const WRITES: ReadonlySet<string> = new Set(['write', 'put']);
const INITIAL = 'the initial value';
/** Every write follows the initial value. Messages do not show this constraint's guarantee, so any will do. */
const AFTER_INITIAL = { before: INITIAL, guarantee: 'monotonic-writes' } as const;

/**
 * Checks session guarantees, treating each process as a session. The writes to each key must have one order that
 * satisfies the requested guarantees for every session. There are no constraints between sessions.
 *
 * Each value must be written only once, so that a read identifies its write.
 * @returns The first violation, or undefined if the guarantees hold.
 * @throws HistoryError if a value is written twice, or an operation is neither a read nor a write.
 */
export function findSessionViolation(
  operations: readonly Operation[],
  guarantees: readonly SessionGuarantee[],
  initial: Plain,
  file = 'the history',
): SessionViolation | undefined {
  const inOrder = operations.toSorted((left, right) => left.calledAt - right.calledAt);
  for (const operation of inOrder) requireReadOrWrite(operation, file);
  for (const [key, own] of Map.groupBy(inOrder, ({ key }) => key)) {
    const found = checkKey(key, own, new Set(guarantees), initial, file);
    if (found !== undefined) return found;
  }
  return undefined;
}

function requireReadOrWrite({ f, line }: Operation, file: string): void {
  if (READS.has(f) || WRITES.has(f)) return;
  const supported = 'only read, get, write and put are supported';
  throw new HistoryError(file, line, `session guarantees cannot be checked for ${f}; ${supported}`);
}

function checkKey(
  key: string | null,
  operations: readonly Operation[],
  guarantees: ReadonlySet<SessionGuarantee>,
  initial: Plain,
  file: string,
): SessionViolation | undefined {
  const writes = writesOf(operations, initial, file);
  const ordering = new Constraints(guarantees);
  const sessions = new Map<ProcessName, SessionConstraints>();
  for (const operation of operations) {
    const session = getOrInsert(sessions, operation.process, () => new SessionConstraints(ordering));
    if (WRITES.has(operation.f)) {
      session.write(operation, nameOf(operation.argument));
    } else if (operation.result !== undefined) {
      const value = nameOfRead(operation.result, initial);
      if (value !== INITIAL && !writes.has(value))
        return {
          key,
          culprit: operation,
          explanation: `${describeOperation(operation)}: that value was never written`,
        };
      session.read(operation, value);
    }
  }
  const afterInitial = [...writes].map(([after, because]) => ({ ...AFTER_INITIAL, after, because }));
  return findContradiction(key, [...ordering.all, ...afterInitial]);
}

function writesOf(operations: readonly Operation[], initial: Plain, file: string): ReadonlyMap<string, Operation> {
  const writes = new Map<string, Operation>();
  for (const operation of operations) {
    if (!WRITES.has(operation.f)) continue;
    const value = nameOf(operation.argument);
    const other = writes.get(value);
    if (other !== undefined || value === nameOf(initial)) {
      const where = other === undefined ? 'the initial value' : `also written at line ${other.line}`;
      const rule = 'checking session guarantees requires each value to be written only once';
      throw new HistoryError(file, operation.line, `${value} is ${where}; ${rule}`);
    }
    writes.set(value, operation);
  }
  return writes;
}

function nameOf(value: Plain): string {
  return String(plainKey(value));
}

function nameOfRead(value: Plain, initial: Plain): string {
  const name = nameOf(value);
  return name === nameOf(initial) ? INITIAL : name;
}

/** Looks for a cycle of constraints, and blames the latest operation that contributed to it. */
function findContradiction(key: string | null, ordering: readonly Constraint[]): SessionViolation | undefined {
  const from = Map.groupBy(ordering, ({ before }) => before);
  const done = new Set<string>();
  for (const start of from.keys()) {
    const cycle = findCycle(start, from, done);
    if (cycle === undefined) continue;
    const between = betweenWrites(cycle);
    const constraints = between.filter(({ before }) => before !== INITIAL);
    const last = constraints.reduce((latest, constraint) =>
      constraint.because.calledAt > latest.because.calledAt ? constraint : latest,
    );
    const sentences = between.map(({ before, after, guarantee, because }) =>
      before === INITIAL
        ? `${after} was written after the initial value`
        : `${before} must precede ${after} (${guarantee}: line ${because.line}, process ${because.process}, ${describeOperation(because)})`,
    );
    return { key, culprit: last.because, explanation: sentences.join('; but ') };
  }
  return undefined;
}

/** Removes the markers (see `isMark`) from a cycle, for the error message: `a → #1 → #2 → b` becomes `a → b`. */
function betweenWrites(cycle: readonly Constraint[]): readonly Constraint[] {
  const start = cycle.findIndex(({ before }) => !isMark(before));
  const fromAWrite = [...cycle.slice(start), ...cycle.slice(0, start)];
  const constraints: Constraint[] = [];
  let { before } = firstOf(fromAWrite);
  for (const constraint of fromAWrite) {
    if (!isMark(constraint.before)) before = constraint.before;
    if (!isMark(constraint.after)) constraints.push({ ...constraint, before });
  }
  return constraints;
}

/** A depth-first search along `from`, which lists each node's constraints. `done` collects nodes that reach no cycle. */
function findCycle(
  start: string,
  from: ReadonlyMap<string, readonly Constraint[]>,
  done: Set<string>,
): readonly Constraint[] | undefined {
  const path: Constraint[] = [];
  // `depthOf` has the nodes on `path`, each with the index at which the path leaves it. Reaching one of them closes a
  // cycle. `nextOf` has the index of the next constraint to follow from each node.
  const depthOf = new Map<string, number>([[start, 0]]);
  const nextOf = new Map<string, number>();
  let at = start;
  for (;;) {
    const index = nextOf.get(at) ?? 0;
    nextOf.set(at, index + 1);
    const constraint = from.get(at)?.[index];
    if (constraint === undefined) {
      done.add(at);
      depthOf.delete(at);
      const back = path.pop();
      if (back === undefined) return undefined;
      at = back.before;
      continue;
    }
    const depth = depthOf.get(constraint.after);
    if (depth !== undefined) return [...path.slice(depth), constraint];
    if (done.has(constraint.after)) continue;
    path.push(constraint);
    depthOf.set(constraint.after, path.length);
    at = constraint.after;
  }
}
