import { AsyncResource, executionAsyncId, executionAsyncResource } from 'node:async_hooks';
import { inspect, types } from 'node:util';
import type { RanLine } from '../../world/host/machine.js';
import { describeSite, sourceOfSite } from '../modules/source-places.js';

/** Recording stops after this many lines in one callback, so that a hot loop stays fast. */
const LINES_MAX = 200;
const VALUE_LENGTH_MAX = 200;
/** With these options, `inspect` calls none of the program's getters, proxy traps or custom inspectors. */
const INSPECT_OPTIONS = {
  depth: 2,
  breakLength: Infinity,
  compact: true,
  customInspect: false,
  showProxy: true,
  maxArrayLength: 10,
  maxStringLength: VALUE_LENGTH_MAX,
};

type Entry = { -readonly [Key in keyof RanLine]: RanLine[Key] };

/** Records which of the user's lines each callback of a process runs, for explanations. */
export class LineRecorder {
  private entries: Entry[] = [];
  /** Async ids only grow, so the first id of each callback tells which step created a promise or a timer. */
  private readonly starts: { readonly asyncId: number; readonly step: number }[] = [];
  private root: AsyncResource | undefined;
  private asyncId = 0;

  /** @param root The resource in whose scope the callback runs. */
  start(step: number, root: AsyncResource | undefined): void {
    this.clear();
    this.root = root;
    this.starts.push({ asyncId: new AsyncResource('SimulatedCallback').asyncId(), step });
  }

  clear(): void {
    this.entries = [];
    this.root = undefined;
    this.asyncId = 0;
  }

  get lines(): readonly RanLine[] {
    return this.entries;
  }

  get isFull(): boolean {
    return this.entries.length >= LINES_MAX;
  }

  run(site: number): void {
    const last = this.entries.at(-1);
    const isSameStatement = last?.place === describeSite(site) && last.value === undefined && last.waits !== true;
    if (!isSameStatement || this.asyncId !== executionAsyncId()) this.add(site);
  }

  assign(site: number, value: unknown): void {
    const text = describeValue(value);
    if (text !== undefined) (this.find(site) ?? this.add(site)).value = text;
  }

  suspend(site: number): void {
    (this.find(site) ?? this.add(site)).waits = true;
  }

  resume(site: number, value: unknown): void {
    const waiting = this.earlierStep() === undefined ? this.find(site) : undefined;
    if (waiting !== undefined) delete waiting.waits;
    else this.add(site).resumes = true;
    // `Promise.all` over functions without a result gives an array of `undefined`.
    const isEmpty = Array.isArray(value) && !types.isProxy(value) && value.length > 0 && value[0] === undefined;
    if (value !== undefined && !isEmpty) this.assign(site, value);
  }

  private find(site: number): Entry | undefined {
    const place = describeSite(site);
    return this.entries.findLast((entry) => entry.place === place);
  }

  private add(site: number): Entry {
    const entry: Entry = { place: describeSite(site), source: sourceOfSite(site) };
    const continues = this.asyncId === executionAsyncId() ? undefined : this.earlierStep();
    if (continues !== undefined) entry.continues = continues;
    this.asyncId = executionAsyncId();
    this.entries.push(entry);
    return entry;
  }

  /** The step that awaited the current promise or scheduled the current callback, unless it is the current step. */
  private earlierStep(): number | undefined {
    const resource = executionAsyncResource();
    if (resource !== this.root && !types.isPromise(resource)) return undefined;
    const id = executionAsyncId();
    const { starts } = this;
    let [before, after] = [-1, starts.length];
    while (after - before > 1) {
      const middle = (before + after) >> 1;
      if (starts[middle]!.asyncId < id) before = middle;
      else after = middle;
    }
    return after === starts.length ? undefined : starts[before]?.step;
  }
}

/** Returns undefined for functions and for instances of classes, such as a socket, whose fields would be noise. */
function describeValue(value: unknown): string | undefined {
  if (typeof value === 'function' || (typeof value === 'object' && value !== null && !isData(value))) return undefined;
  const text = inspect(value, INSPECT_OPTIONS);
  return text.length > VALUE_LENGTH_MAX ? `${text.slice(0, VALUE_LENGTH_MAX)}…` : text;
}

function isData(value: object): boolean {
  if (types.isProxy(value)) return false;
  if (Array.isArray(value) || types.isMap(value) || types.isSet(value) || types.isDate(value)) return true;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) return false;
  // An object with accessors or methods is probably a module.
  const fields = Object.values(Object.getOwnPropertyDescriptors(value));
  return fields.every((field) => 'value' in field && typeof field.value !== 'function');
}
