/** One place of an actor's state that a turn changed. */
export interface StateChange {
  /** Such as `jobs.job-7.owner`. */
  readonly path: string;
  /** Undefined where there was nothing. */
  readonly before: unknown;
  /** Undefined where nothing is left. */
  readonly after: unknown;
}

const DEPTH_MAX = 64;

/** What differs between two copies of a state, the smallest places that do; a list that only grew or shrank at its end counts item by item. */
export function changesBetween(before: unknown, after: unknown): readonly StateChange[] {
  const changes: StateChange[] = [];
  compare(before, after, '', changes, DEPTH_MAX);
  return changes;
}

function compare(before: unknown, after: unknown, path: string, changes: StateChange[], depthLeft: number): void {
  if (Object.is(before, after)) return;
  const [old, now] = [partsOf(before), partsOf(after)];
  if (old === undefined || now === undefined || depthLeft === 0) {
    if (!isSameBytes(before, after)) changes.push({ path, before, after });
    return;
  }
  const at = (name: string): string => (path === '' ? name : `${path}.${name}`);
  for (const [name, value] of old) compare(value, now.get(name), at(name), changes, depthLeft - 1);
  for (const [name, value] of now)
    if (!old.has(name)) changes.push({ path: at(name), before: undefined, after: value });
}

/** The parts of a value by name; undefined where it has none. */
function partsOf(value: unknown): ReadonlyMap<string, unknown> | undefined {
  return isCompound(value) ? new Map(entriesOf(value).map(([key, item]) => [nameOfKey(key), item])) : undefined;
}

/** Whether a value of a state has parts. Bytes count as one value. */
export function isCompound(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !ArrayBuffer.isView(value);
}

/** The parts of a value by their keys. A Set holds `true` for each of its items. */
export function entriesOf(value: object): readonly (readonly [unknown, unknown])[] {
  if (value instanceof Map) return [...value];
  return value instanceof Set ? [...value].map((item) => [item, true]) : Object.entries(value);
}

export function nameOfKey(key: unknown): string {
  return typeof key === 'string' ? key : JSON.stringify(key);
}

function isSameBytes(before: unknown, after: unknown): boolean {
  if (!(before instanceof Uint8Array) || !(after instanceof Uint8Array)) return false;
  return before.length === after.length && before.every((byte, index) => byte === after[index]);
}
