import type { NodeId } from '../../../runtime/actor/address.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { t, type Infer } from '../../../runtime/schema/schema.js';
import { compareNames } from '../peers.js';
import { mergeSiblings, siblingSetType, formatVector, type SiblingSet } from './siblings.js';

/** Keys with this prefix are reserved for the coordinator. */
export const OWN_PREFIX = '!';

export const CANDIDACIES = '!candidacy/';

/**
 * Whether a key's version is a write count (1, 2, 3, …) rather than a hybrid logical clock timestamp (`clock.ts`).
 * Leader records need a count: their fencing token also increases with each write, so the higher version always has the
 * higher token. All reserved keys use counts, except candidacies. A candidacy is deleted and recreated, and a count
 * would restart at 1 once its tombstone had been garbage-collected.
 */
export function isCounted(key: string): boolean {
  return key.startsWith(OWN_PREFIX) && !key.startsWith(CANDIDACIES);
}

/**
 * The version of a register: a write counter or timestamp, and the writer. A write always wins over the values that its
 * node had seen. If two writes are concurrent, every replica picks the one with the higher counter or timestamp. A node
 * never writes two values under one version, because a write is not sent before it is durable.
 */
export interface Version {
  readonly counter: number;
  readonly writer: NodeId;
}

export const registerType = t.object({
  key: t.string,
  counter: t.int,
  writer: t.string,
  /** null if the register is deleted. */
  value: t.plain,
  /** A deleted register stays as a tombstone: without one, a replica that missed the deletion would bring the value back. */
  deleted: t.bool,
  /** The id of the attached lease, or ''. */
  leaseId: t.string,
  /** The number of writes since the register was last created. */
  changes: t.int,
  /** The counter and writer of the version that this write replaced, or 0 and '' if there was none. */
  overCounter: t.int,
  overWriter: t.string,
  /** The concurrent writes and their version vector, if the key keeps siblings. `value` is then the list of values. */
  siblings: t.optional(siblingSetType),
});
export type Register = Infer<typeof registerType>;

/**
 * A total order on versions. Returns a negative number if `a` is older than `b`, 0 if they are equal, and a positive
 * number if `a` is newer.
 */
export function compareVersions(a: Version, b: Version): number {
  return a.counter - b.counter || compareNames(a.writer, b.writer);
}

/**
 * Merges two registers: the last writer wins, or both are kept as siblings. The merge is commutative, associative and
 * idempotent, so replicas converge in any delivery order. Returns `mine` itself if `theirs` adds nothing.
 */
export function mergeRegisters(mine: Register | undefined, theirs: Register): Register {
  if (mine === undefined) return theirs;
  if (mine.siblings !== undefined && theirs.siblings !== undefined) {
    const merged = mergeSiblings(mine.siblings, theirs.siblings);
    return merged === mine.siblings ? mine : registerOfSiblings(mine.key, merged);
  }
  return compareVersions(mine, theirs) < 0 ? theirs : mine;
}

/**
 * Whether two writes to a register were concurrent. Each write records which version it overwrote. Suppose the newer
 * write overwrote a version from before the older write. Then its node had not seen the older write, and the writes
 * conflict. Registers that keep concurrent values (siblings) never conflict.
 */
export function isConflict(a: Register, b: Register): boolean {
  const order = compareVersions(a, b);
  if (order === 0 || a.siblings !== undefined || b.siblings !== undefined) return false;
  const [newer, older] = order > 0 ? [a, b] : [b, a];
  return compareVersions({ counter: newer.overCounter, writer: newer.overWriter }, older) < 0;
}

export interface Write {
  readonly key: string;
  readonly value: Plain;
  readonly deleted: boolean;
  readonly leaseId: string;
}

/** Returns the register after a write by `writer` with version `counter`. */
export function writtenOver(before: Register | undefined, writer: NodeId, counter: number, write: Write): Register {
  const changes = before === undefined || before.deleted ? 1 : before.changes + 1;
  const over = { overCounter: before?.counter ?? 0, overWriter: before?.writer ?? '' };
  return { ...write, counter, writer, changes, ...over };
}

/**
 * Wraps a set of concurrent values (siblings) as a register, so that anti-entropy can compare it by version like any
 * other register. `counter` is the total number of writes in the version vector, so a replica that has seen more writes
 * has a higher version. `writer` is the vector as a string, which breaks ties.
 */
export function registerOfSiblings(key: string, siblings: SiblingSet): Register {
  const seen = siblings.vector.reduce((sum, { count }) => sum + count, 0);
  const values = siblings.siblings.filter(({ deleted }) => !deleted).map(({ value }) => value);
  return {
    key,
    value: values,
    deleted: values.length === 0,
    leaseId: '',
    changes: seen,
    siblings,
    counter: seen,
    writer: formatVector(siblings.vector),
    overCounter: 0,
    overWriter: '',
  };
}
