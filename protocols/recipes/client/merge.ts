import type { Compare, Operation } from '../../coordinator/index.js';
import type { Part, Transaction } from './client.js';

/*
 * The transactions of a batch usually repeat the same guards, and nearly always succeed. Merging them sends each guard
 * once and leaves out the reads that explain a conflict. A merged transaction commits all of its parts or none. If it
 * fails, the lane sends the parts again one by one, so the caller sees the same results either way.
 */

/**
 * The maximum length of a merged transaction's lists. etcd allows 128 operations on each path through the nesting. A
 * batch takes up to 64 of them, and the adapter's marker takes 2.
 */
const OPERATIONS_MAX = 62;

type Put = Extract<Operation, { kind: 'put' }>;

/** Parts that are sent as one transaction. A group of several parts has no `else` branch. */
export interface Group<C> {
  readonly parts: readonly Part<C>[];
  readonly transaction: Transaction;
}

export function alone<C>(part: Part<C>): Group<C> {
  return { parts: [part], transaction: part.transaction };
}

/** Splits a batch into groups of consecutive parts. The parts must write different keys. */
export function groupsOf<C>(parts: readonly Part<C>[]): readonly Group<C>[] {
  const groups: Group<C>[] = [];
  for (let from = 0; from < parts.length; from += groups.at(-1)!.parts.length) groups.push(groupAt(parts, from));
  return groups;
}

function groupAt<C>(parts: readonly Part<C>[], from: number): Group<C> {
  const first = parts[from]!;
  const { merging } = first;
  if (merging === undefined || from === parts.length - 1) return alone(first);
  const { joinedPrefix, markerPrefix } = merging;
  const compare: Compare[] = [];
  const byKey = new Map<string, Compare>();
  const then: Operation[] = [];
  const joined: Put[] = [];
  const markedSubjects = new Set<string>();
  let end = from;
  for (; end < parts.length && parts[end]!.merging === merging; end++) {
    const own = parts[end]!.transaction;
    const fits =
      compare.length + own.compare.length <= OPERATIONS_MAX && then.length + own.then.length < OPERATIONS_MAX;
    if (!fits || !own.then.every(isPlainWrite)) break;
    for (const one of own.compare) {
      if (isSame(one, byKey.get(one.key))) continue;
      byKey.set(one.key, one);
      compare.push(one);
    }
    for (const write of own.then) {
      if (write.kind !== 'put') then.push(write);
      else if (isUnder(joinedPrefix, write)) joined.push(write);
      else if (!isUnder(markerPrefix, write) || addSubject(markedSubjects, write)) then.push(write);
    }
  }
  if (end - from < 2) return alone(first);
  if (joined.length > 0) {
    const last = joined.reduce((left, right) => (left.key > right.key ? left : right));
    then.push({ ...last, value: joined.map(({ value }) => value as string).join('') });
  }
  return { parts: parts.slice(from, end), transaction: { compare, then, else: [] } };
}

function isUnder(prefix: string | undefined, { key }: Put): boolean {
  return prefix !== undefined && key.startsWith(prefix);
}

/** Returns false if `subjects` already has the marker's subject. */
function addSubject(subjects: Set<string>, { key }: Put): boolean {
  const { size } = subjects;
  return subjects.add(key.slice(key.lastIndexOf('/') + 1)).size > size;
}

function isPlainWrite({ kind }: Operation): boolean {
  return kind === 'put' || kind === 'delete' || kind === 'delete-prefix';
}

function isSame(one: Compare, other: Compare | undefined): boolean {
  if (other === undefined || one.end !== other.end || one.prefix !== other.prefix) return false;
  return one.target === other.target && one.operator === other.operator && one.operand === other.operand;
}
