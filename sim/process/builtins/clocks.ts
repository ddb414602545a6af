import { createHistogram } from 'node:perf_hooks';
import { currentProcess } from '../globals.js';
import type { Locale } from '../isolation/locale.js';
import type { Process } from '../process.js';
import { patchedModule, type Exports } from '../host/host-modules.js';
import { temporalOn } from './temporal.js';

// The constructor is read from the prototype, because the nondeterminism guard may have wrapped the global.
const HostDate = Date.prototype.constructor as DateConstructor;

const nowMs = (): number => Math.floor(currentProcess().wallUs() / 1000);

/** Returns a `Date` class that reads the node's wall clock. Its instances are ordinary dates. */
export function createDate(locale: Locale): unknown {
  const parse = (text: unknown): number => locale.zone?.parse(String(text)) ?? HostDate.parse(text as string);
  function inZone(args: unknown[]): unknown[] {
    if (args.length > 1 && locale.zone !== undefined) return [locale.zone.toUtc(HostDate.UTC(...(args as [number])))];
    return args.length === 1 && typeof args[0] === 'string' ? [parse(args[0])] : args;
  }
  function Date(...args: unknown[]): unknown {
    if (new.target === undefined) return new HostDate(nowMs()).toString();
    const target = (new.target as unknown) === Date ? HostDate : new.target;
    return Reflect.construct(HostDate, args.length === 0 ? [nowMs()] : inZone(args), target);
  }
  return Object.assign(Date, { prototype: HostDate.prototype, now: nowMs, parse, UTC: HostDate.UTC });
}

/** Returns a `Temporal` that reads the node's wall clock and the process's time zone. */
export function createTemporal(locale: Locale, original: typeof Temporal | undefined): object | undefined {
  return temporalOn({ wallMs: nowMs, timeZoneId: () => locale.zone?.name ?? 'UTC' }, original);
}

interface Entry {
  readonly name: string;
  readonly entryType: string;
  readonly startTime: number;
  readonly duration: number;
  readonly detail: unknown;
}

/** A time in milliseconds, or the name of a mark. */
type Moment = number | string | undefined;

export class Performance {
  readonly timeOrigin: number;
  readonly now: () => number;
  readonly nodeTiming = { name: 'node', entryType: 'node', startTime: 0, duration: 0, idleTime: 0 };
  #entries: Entry[] = [];

  constructor(process: Process) {
    this.timeOrigin = (process.wallUs() - process.uptimeUs()) / 1000;
    this.now = () => process.uptimeUs() / 1000;
  }

  mark(name: string, { startTime = this.now(), detail = null }: { startTime?: number; detail?: unknown } = {}): Entry {
    return this.#add({ name, entryType: 'mark', startTime, duration: 0, detail });
  }

  measure(name: string, from?: string | { start?: Moment; end?: Moment; detail?: unknown }, to?: string): Entry {
    const { start, end, detail = null } = typeof from === 'object' ? from : { start: from, end: to };
    const startTime = this.#timeOf(start ?? 0);
    return this.#add({ name, entryType: 'measure', startTime, duration: this.#timeOf(end) - startTime, detail });
  }

  getEntries(): Entry[] {
    return this.#entries.toSorted((a, b) => a.startTime - b.startTime);
  }

  getEntriesByType(type: string): Entry[] {
    return this.getEntries().filter(({ entryType }) => entryType === type);
  }

  getEntriesByName(name: string, type?: string): Entry[] {
    return this.getEntries().filter((entry) => entry.name === name && entry.entryType === (type ?? entry.entryType));
  }

  clearMarks(name?: string): void {
    this.#clear('mark', name);
  }

  clearMeasures(name?: string): void {
    this.#clear('measure', name);
  }

  /** Callbacks take no virtual time, so the event loop is always idle. */
  readonly eventLoopUtilization = (): object => ({ idle: this.now(), active: 0, utilization: 0 });

  timerify<T>(measured: T): T {
    return measured;
  }

  markResourceTiming(): void {}

  clearResourceTimings(): void {}

  #add(entry: Entry): Entry {
    this.#entries.push(entry);
    return entry;
  }

  #clear(type: string, name: string | undefined): void {
    this.#entries = this.#entries.filter((entry) => entry.entryType !== type || entry.name !== (name ?? entry.name));
  }

  #timeOf(moment: Moment): number {
    if (typeof moment !== 'string') return moment ?? this.now();
    const mark = this.#entries.findLast(({ name, entryType }) => name === moment && entryType === 'mark');
    if (mark === undefined) throw new DOMException(`The "${moment}" performance mark has not been set`, 'SyntaxError');
    return mark.startTime;
  }
}

/** An observer that is never called. Real entries would describe the machine that runs the simulation. */
export class PerformanceObserver {
  static readonly supportedEntryTypes: readonly string[] = [];

  observe(): void {}

  disconnect(): void {}

  takeRecords(): Entry[] {
    return [];
  }
}

export function perfHooksModule(process: Process): Exports {
  const performance = process.local(Performance);
  return patchedModule('perf_hooks', {
    performance,
    PerformanceObserver,
    eventLoopUtilization: performance.eventLoopUtilization,
    monitorEventLoopDelay: () => Object.assign(createHistogram(), { enable: () => true, disable: () => true }),
  });
}
