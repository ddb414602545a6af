import { isDate } from '../../../runtime/schema/lost-contents.js';
import { shortValue } from '../format/short-value.js';

/** A change that a handler made to one path in its actor's state. */
export interface StateChange {
  /** Such as `jobs.job-7.owner`. */
  readonly path: string;
  /** Undefined if the value was added. */
  readonly before: unknown;
  /** Undefined if the value was removed. */
  readonly after: unknown;
}

const DEPTH_MAX = 64;
const KEY_LENGTH_MAX = 200;

/**
 * Lists the deepest paths at which two states differ. Lists are compared item by item, unless items have only
 * been removed from the front, as from a queue. An object that is in the state
 * several times is compared only at the first of its paths, so cycles end.
 */
export function changesBetween(before: unknown, after: unknown): readonly StateChange[] {
  return findChanges(before, after, true);
}

function findChanges(before: unknown, after: unknown, findsShifts: boolean): readonly StateChange[] {
  const changes: StateChange[] = [];
  const compared = new Map<unknown, unknown>();
  const compare = (earlier: unknown, later: unknown, path: string, depthLeft: number): void => {
    if (Object.is(earlier, later) || (compared.has(earlier) && compared.get(earlier) === later)) return;
    const [old, now] = [partsOf(earlier), partsOf(later)];
    if (old === undefined || now === undefined || depthLeft === 0) {
      if (!hasSameContents(earlier, later)) changes.push({ path, before: earlier, after: later });
      return;
    }
    compared.set(earlier, later);
    const at = (name: string): string => (path === '' ? name : `${path}.${name}`);
    if (findsShifts && Array.isArray(earlier) && Array.isArray(later) && isRestOf(later, earlier)) {
      const removed: readonly unknown[] = earlier.slice(0, -later.length);
      for (const [index, item] of removed.entries())
        changes.push({ path: at(`${index}`), before: item, after: undefined });
      return;
    }
    for (const [name, value] of old) compare(value, now.get(name), at(name), depthLeft - 1);
    for (const [name, value] of now)
      if (!old.has(name)) changes.push({ path: at(name), before: undefined, after: value });
  };
  compare(before, after, '', DEPTH_MAX);
  return changes;
}

/** Whether `rest` is `list` without its first items. */
function isRestOf(rest: readonly unknown[], list: readonly unknown[]): boolean {
  const removed = list.length - rest.length;
  const isKept = (item: unknown, index: number): boolean =>
    findChanges(list[removed + index], item, false).length === 0;
  return removed > 0 && rest.length > 0 && rest.every(isKept);
}

/** The children of a value by name, or undefined if it is not compound. */
function partsOf(value: unknown): ReadonlyMap<string, unknown> | undefined {
  return isCompound(value) ? new Map(entriesOf(value).map(([key, item]) => [nameOfKey(key), item])) : undefined;
}

/** Whether a value has children. A byte array or a Date counts as a single value. */
export function isCompound(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !ArrayBuffer.isView(value) && !isDate(value);
}

/** The children of a value by key. Each item of a Set maps to `true`. */
export function entriesOf(value: object): readonly (readonly [unknown, unknown])[] {
  if (value instanceof Map) return [...value];
  return value instanceof Set ? [...value].map((item) => [item, true]) : Object.entries(value);
}

export function nameOfKey(key: unknown): string {
  if (typeof key === 'string') return key;
  try {
    return JSON.stringify(key) ?? 'undefined';
  } catch {
    // The key is or holds a BigInt or a cycle.
    return shortValue(key, KEY_LENGTH_MAX);
  }
}

function hasSameContents(before: unknown, after: unknown): boolean {
  if (isDate(before) && isDate(after)) return Object.is(before.getTime(), after.getTime());
  if (!(before instanceof Uint8Array) || !(after instanceof Uint8Array)) return false;
  return before.length === after.length && before.every((byte, index) => byte === after[index]);
}
