import { getOrInsert } from '../../runtime/collections/lists.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { Scenario } from '../scenario.js';
import type { Setup } from '../setup.js';
import { inspectReferences, inspectShape, recordingLookups } from './inspect-monitor.js';
import type { Usage } from './usage.js';
import { returnedBy, thrownBy, type Finding } from './broken-property.js';
import type { EndOfRun, Gauge, Lookout, Monitor, Observer, Properties, Shared, Violation } from './property.js';
import { watchesType, SharedObservers } from './shared-observers.js';

interface Watched {
  readonly property: string;
  readonly kind: 'always' | 'eventually';
  readonly monitor: Monitor;
}

interface Watching {
  readonly name: string;
  readonly detector: Lookout;
}

/**
 * Called with the first observation of each type. Returns `always` properties that apply from then on, although the
 * scenario does not list them. They must watch no type that has occurred before.
 */
export type AutomaticProperties = (type: string) => NonNullable<Properties['always']>;

type Place = Pick<Violation, 'step' | 'atMs' | 'foundAtEnd'>;

/** Checks one run against its scenario's properties. It creates new monitors for each run. */
export class Judge {
  readonly violations: Violation[] = [];
  /** For each `sometimes` property, 1 if its condition occurred and 0 if not. */
  readonly reached: Record<string, number> = {};
  figures: Readonly<Record<string, readonly number[]>> | undefined;
  exemptions: Record<string, { checked: number; excused: number }> | undefined;

  private readonly shared = new SharedObservers();
  private readonly listed: readonly Watched[];
  /** The listed properties, followed by the automatic ones. */
  private readonly watched: Watched[];
  private readonly following: readonly Watched[];
  private lookouts: readonly Watching[] = [];
  private readonly observing = new Map<string, readonly Watched[]>();
  private readonly lookoutsByType = new Map<string, readonly Watching[]>();
  private readonly gauge: Gauge | undefined;
  private hasFollowed = false;
  /** The monitors whose `end` was called. */
  private readonly ended = new Set<Watched>();

  constructor(
    scenario: Pick<Scenario, 'properties' | 'gauge'>,
    private readonly setup: Setup,
    isProgressRequired = true,
    private readonly usage?: Usage,
    private readonly automatic?: AutomaticProperties,
  ) {
    const { always = {}, eventually = {}, sometimes = {} } = scenario.properties;
    this.listed = [
      ...this.makeMonitors('always', always),
      ...(isProgressRequired ? this.makeMonitors('eventually', eventually) : []),
    ];
    this.watched = [...this.listed];
    this.following = this.watched.filter(({ monitor }) => monitor.follow !== undefined);
    this.lookouts = Object.entries(sometimes).flatMap(([name, make]) => {
      this.reached[name] = 0;
      const detector = this.guarded(name, 'crash', this.startOfRun(), () => make(setup, this.shared));
      if (usage !== undefined) inspectShape(usage, `sometimes.${name}`, detector);
      return detector === undefined ? [] : [{ name, detector }];
    });
    this.gauge = this.guarded('gauge', 'crash', this.startOfRun(), () => scenario.gauge?.(setup));
  }

  observe(record: ObservedRecord): void {
    const { type } = record.observation;
    const observing = getOrInsert(this.observing, type, () => this.monitorsOfNewType(type));
    for (const observer of this.shared.observersOf(type)) this.notify(observer, record);
    for (const watched of observing) {
      const message = this.ask(watched, record);
      if (message !== undefined) this.add(watched.property, watched.kind, placeOf(record), returnedBy(message));
    }
    if (this.lookouts.length > 0) this.checkLookoutsFor(type, record);
    if (this.gauge !== undefined) this.measure(this.gauge, record);
  }

  private monitorsOfNewType(type: string): readonly Watched[] {
    for (const [property, make] of Object.entries(this.automatic?.(type) ?? {}))
      this.watched.push({ property, kind: 'always', monitor: make(this.setup, this.shared) });
    return this.watched.filter(({ monitor }) => watchesType(monitor, type));
  }

  follow(record: ObservedRecord): void {
    this.hasFollowed = true;
    for (const { property, kind, monitor } of this.following) {
      const message = this.guarded(property, kind, placeOf(record), () => monitor.follow?.(record));
      if (message !== undefined) this.add(property, kind, placeOf(record), returnedBy(message));
    }
  }

  /** Runs the end-of-run checks. `step` is the last step of the run. */
  end(end: EndOfRun, step: string, isProgressRequired = true): void {
    const place: Place = { step, atMs: end.simulatedMs, foundAtEnd: 'last-step' };
    for (const watched of this.watched) {
      const { property, kind, monitor } = watched;
      if (monitor.end === undefined || (kind === 'eventually' && !isProgressRequired)) continue;
      this.ended.add(watched);
      const given = this.usage === undefined ? end : recordingLookups(this.usage, `${kind}.${property}`, end);
      const message = this.guarded(property, kind, place, () => monitor.end?.(given));
      if (message === undefined) continue;
      const culprit = this.guarded(property, kind, place, () => monitor.culprit?.());
      this.add(
        property,
        kind,
        culprit === undefined ? place : { ...placeOf(culprit), foundAtEnd: 'culprit' },
        returnedBy(message),
      );
    }
    for (const watched of this.watched)
      this.guarded(watched.property, watched.kind, place, () => this.countExemptions(watched));
    this.checkLookouts(this.lookouts, (detector) => detector.end?.(end) === true, place);
    this.figures = this.guarded('gauge', 'crash', place, () => this.gauge?.end(end));
  }

  private countExemptions({ property, kind, monitor }: Watched): void {
    if (monitor.exemptionCounts === undefined) return;
    const invalid = (returned: string): TypeError => {
      const message =
        `exemptionCounts() returned ${returned}; return two whole numbers under the name of each exemption, ` +
        'as in { crash: { checked: 9, excused: 1 } }';
      // The stack would point to this file instead of the user's property.
      return Object.assign(new TypeError(message), { stack: '' });
    };
    const byName = monitor.exemptionCounts();
    if (typeof byName !== 'object' || byName === null) throw invalid(JSON.stringify(byName));
    for (const [name, counts] of Object.entries(byName)) {
      if (![counts?.checked, counts?.excused].every((count) => Number.isSafeInteger(count) && count >= 0))
        throw invalid(`${JSON.stringify(counts)} for "${name}"`);
      const { checked, excused } = counts;
      (this.exemptions ??= {})[`${property}: ${name}`] = { checked, excused };
      if (checked > 0) this.usage?.addFact(`${kind}.${property}`, 'checked', name);
      if (excused > 0) this.usage?.addFact(`${kind}.${property}`, 'excused', name);
    }
  }

  /**
   * Records which observation types occurred in the run and which monitors checked something.
   * @param hasMadeProgress True if the run ended early through `endsWhen`. The `eventually` properties then count as
   * checked.
   */
  recordUsage(hasMadeProgress: boolean): void {
    const { usage } = this;
    if (usage === undefined) return;
    usage.addNames('observation', this.observing.keys());
    const observers = new Set([...this.observing.values()].flat());
    for (const watched of this.listed) {
      const { property, kind, monitor } = watched;
      const name = `${kind}.${property}`;
      const hasFollowed = this.hasFollowed && monitor.follow !== undefined;
      const wasCalled =
        observers.has(watched) || this.ended.has(watched) || hasFollowed || (hasMadeProgress && kind === 'eventually');
      const count = wasCalled ? monitor.checkedCount?.() : 0;
      if (count !== 0) usage.addFact(name, 'exercised');
      if (observers.has(watched)) usage.addFact(name, 'observed');
      if (hasFollowed || (count ?? 0) > 0) usage.addFact(name, 'has-other-input');
    }
  }

  /**
   * Passes an observation to a monitor. This method runs for every observation and property, so it avoids `guarded`,
   * which would allocate a closure.
   */
  private ask({ property, kind, monitor }: Watched, record: ObservedRecord): string | undefined {
    try {
      return monitor.observe?.(record);
    } catch (error) {
      this.add(property, kind, placeOf(record), thrownBy('property', error));
      return undefined;
    }
  }

  private notify(observer: Observer, record: ObservedRecord): void {
    try {
      observer.observe(record);
    } catch (error) {
      this.add('observer', 'crash', placeOf(record), thrownBy('property', error));
    }
  }

  private measure(gauge: Gauge, record: ObservedRecord): void {
    try {
      gauge.observe(record);
    } catch (error) {
      this.add('gauge', 'crash', placeOf(record), thrownBy('gauge', error));
    }
  }

  private checkLookoutsFor(type: string, record: ObservedRecord): void {
    const lookoutsByType = getOrInsert(this.lookoutsByType, type, () =>
      this.lookouts.filter(({ detector }) => watchesType(detector, type)),
    );
    if (lookoutsByType.length > 0)
      this.checkLookouts(lookoutsByType, (detector) => detector.observe?.(record) === true, record);
  }

  private checkLookouts(
    asked: readonly Watching[],
    isReached: (detector: Lookout) => boolean,
    where: ObservedRecord | Place,
  ): void {
    for (const watching of asked) {
      const { name, detector } = watching;
      try {
        if (!isReached(detector)) continue;
        this.reached[name] = 1;
      } catch (error) {
        this.add(name, 'crash', 'node' in where ? placeOf(where) : where, thrownBy('property', error));
      }
      this.lookouts = this.lookouts.filter((other) => other !== watching);
      this.lookoutsByType.clear();
    }
  }

  private makeMonitors(
    kind: Watched['kind'],
    monitors: Readonly<Record<string, (setup: Setup, shared: Shared) => Monitor>>,
  ): readonly Watched[] {
    return Object.entries(monitors).flatMap(([property, make]) => {
      const monitor = this.guarded(property, kind, this.startOfRun(), () => make(this.setup, this.shared));
      if (monitor === undefined) return [];
      if (this.usage !== undefined) {
        inspectShape(this.usage, `${kind}.${property}`, monitor);
        inspectReferences(this.usage, `${kind}.${property}`, make, monitor);
      }
      return [{ property, kind, monitor }];
    });
  }

  /** Returns the result of `call`. If it throws, records the error as a violation of the property. */
  private guarded<T>(property: string, kind: Violation['kind'], place: Place, call: () => T): T | undefined {
    try {
      return call();
    } catch (error) {
      this.add(property, kind, place, thrownBy(property === 'gauge' ? 'gauge' : 'property', error));
      return undefined;
    }
  }

  private add(property: string, kind: Violation['kind'], place: Place, finding: Finding): void {
    this.violations.push({ property, kind, ...place, ...finding });
  }

  private startOfRun(): Place {
    return { step: `${this.setup.nodes[0]?.id ?? ''}:0`, atMs: 0 };
  }
}

function placeOf(record: Pick<ObservedRecord, 'node' | 'step' | 'atUs'>): Place {
  return { step: `${record.node}:${record.step}`, atMs: record.atUs / 1000 };
}
