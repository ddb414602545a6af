import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { getOrInsert } from '../../runtime/collections/lists.js';
import type { EndOfRun, Monitor, Observer, Shared } from '../properties/property.js';
import { SharedObservers, watchesType } from '../properties/shared-observers.js';
import type { Setup } from '../setup.js';

export type MakeMonitor = (setup: Setup, shared: Shared) => Monitor;

/**
 * What a safety property can rest on:
 * - `own-actors`: the observations come from Orrery's actors, and not from others that use the same names.
 * - `disks`: no disk loses what it has synced.
 * - `timing`: clocks do not drift, and observations are not delayed.
 * - `same-results`: every member of a Raft group computes the same results. An upgrade of the machine may change them.
 * - `clients`: no client reuses a lease id or changes the keys of an election.
 */
export type Assumption = 'own-actors' | 'disks' | 'timing' | 'same-results' | 'clients';

/** One property in one run. It has a monitor in each group. */
class Check {
  /** What a monitor has returned or thrown, until it is reported. */
  private finding: (() => string) | undefined;

  constructor(
    readonly make: (shared: Shared) => Monitor,
    private readonly appliesTo: (group: Group) => boolean,
  ) {}

  returned(group: Group, message: string | undefined): void {
    if (message === undefined || !this.appliesTo(group)) return;
    const named = group.name === undefined ? message : `in ${group.name}, ${message}`;
    this.finding ??= () => named;
  }

  threw(group: Group, error: unknown): void {
    if (!this.appliesTo(group)) return;
    this.finding ??= () => {
      throw error;
    };
  }

  report(): string | undefined {
    const { finding } = this;
    this.finding = undefined;
    return finding?.();
  }
}

/** One cluster of a protocol. Its monitors see only its own observations. */
export class Group {
  /** The assumptions that the group's observations have disproved, or have yet to confirm. */
  readonly unmet = new Set<Assumption>(['own-actors']);
  private readonly shared = new SharedObservers();
  private readonly monitors: readonly (readonly [Check, Monitor])[];
  private readonly monitorsByType = new Map<string, readonly (readonly [Check, Monitor])[]>();

  /** @param name Starts each message, if the nodes that a message names would not identify the group. */
  constructor(
    checks: readonly Check[],
    readonly name: string | undefined,
  ) {
    this.monitors = checks.map((check) => [check, check.make(this.shared)]);
  }

  observe(record: ObservedRecord): void {
    const { type } = record.observation;
    try {
      for (const observer of this.shared.observersOf(type)) observer.observe(record);
    } catch (error) {
      for (const [check] of this.monitors) check.threw(this, error);
    }
    const watching = getOrInsert(this.monitorsByType, type, () =>
      this.monitors.filter(([, monitor]) => watchesType(monitor, type)),
    );
    for (const [check, monitor] of watching) {
      try {
        check.returned(this, monitor.observe?.(record));
      } catch (error) {
        check.threw(this, error);
      }
    }
  }

  monitorOf(check: Check): Monitor | undefined {
    return this.monitors.find(([other]) => other === check)?.[1];
  }

  end(check: Check, end: EndOfRun): void {
    try {
      check.returned(this, this.monitorOf(check)?.end?.(end));
    } catch (error) {
      check.threw(this, error);
    }
  }
}

/** Sorts the observations of one protocol into its groups. All properties of a run share one instance. */
export abstract class Groups implements Observer {
  abstract readonly watches: readonly string[];
  /** The types that reach the groups. `watches` may have others, which only tell the groups apart. */
  abstract readonly checkedTypes: readonly string[];
  private readonly checks: Check[] = [];
  private readonly groups: Group[] = [];

  abstract observe(record: ObservedRecord): void;

  /** Returns a monitor that runs one of `make`'s for each group. Call it before the first observation. */
  monitor(setup: Setup, make: MakeMonitor, appliesTo: (group: Group) => boolean = () => true): Monitor {
    const check = new Check((shared) => make(setup, shared), appliesTo);
    this.checks.push(check);
    return {
      watches: this.checkedTypes,
      observe: () => check.report(),
      end: (end) => {
        for (const group of this.groups) group.end(check, end);
        return check.report();
      },
      exemptionCounts: () => {
        const counts = this.groups.flatMap((group) =>
          Object.entries(group.monitorOf(check)?.exemptionCounts?.() ?? {}).map(
            ([name, count]) => [group.name === undefined ? name : `${name} in ${group.name}`, count] as const,
          ),
        );
        return Object.fromEntries(counts);
      },
    };
  }

  protected add(name?: string): Group {
    const group = new Group(this.checks, name);
    this.groups.push(group);
    return group;
  }
}

/** A global symbol, because a bundled scenario can have its own copy of this module. */
const NAME = Symbol.for('orrery.protocolProperty');

/** Turns the checks of a single group into properties that check each group of a run. */
export function perGroup<Name extends string>(
  groups: new () => Groups,
  checks: Readonly<Record<Name, MakeMonitor>>,
): Record<Name, MakeMonitor> {
  const properties = Object.entries<MakeMonitor>(checks).map(([name, make]) => {
    const property: MakeMonitor = (setup, shared) => shared.the(groups).monitor(setup, make);
    return [name, Object.assign(property, { [NAME]: name })];
  });
  return Object.fromEntries(properties) as Record<Name, MakeMonitor>;
}

/** The name that a property of `perGroup` was made with. A scenario may list it under another. */
export function originalName(property: MakeMonitor): string | undefined {
  return Reflect.get(property, NAME) as string | undefined;
}
