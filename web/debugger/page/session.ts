import type { FaultPlan } from '../../../sim/faults/plan.js';
import type { PageData } from '../file/page-data.js';
import { PARTS_AT_ONCE, type Outline, type Unfolded } from '../replay/outline.js';
import type { Inspection } from '../replay/recorded-run.js';
import { findParting } from '../timeline/parting.js';
import { search } from '../timeline/search.js';
import type { ShownRun } from '../timeline/shown-run.js';
import { countBelow, findEvent, NO_EVENT, type Series } from '../timeline/timeline.js';
import type { SimulatorClient } from './simulator-client.js';
import { Viewport } from './viewport.js';

/** A run in the page. One that was recorded by real processes has neither plan nor simulator. */
export interface OpenRun extends ShownRun {
  readonly plan?: FaultPlan;
  readonly simulator?: SimulatorClient;
}

/** What can change. `runs`: which there are; `active`: which of them the panels show. */
type Topic = 'runs' | 'active' | 'selection' | 'inspection' | 'filters' | 'matches' | 'view' | 'fault' | 'what-if';

/** What the reader is looking at. The parts of the page change it, and listen to it. */
export class Session {
  readonly viewport = new Viewport(() => this.tell('view'));
  /** The run with another plan, and the first event in which it differs. */
  changed: OpenRun | undefined;
  parting = NO_EVENT;
  active: OpenRun;
  event = NO_EVENT;
  /** Undefined until the simulator has answered for the selected event. */
  inspection: Inspection<Outline> | Error | undefined;
  /** The actor whose state is shown at every step; default: the one whose step it is. */
  watched: string | undefined;
  /** The name of the fault that was pointed at last. */
  fault = '';
  /** Events of the active run; undefined without a query. */
  matches: readonly number[] | Error | undefined;
  /** It stays so from step to step. */
  unfolded: Unfolded = new Map(['state', 'contents'].map((root) => [root, PARTS_AT_ONCE]));
  readonly hiddenTypes = new Set<string>();
  readonly hiddenLanes = new Set<number>();
  private query = '';
  private isInspecting = false;
  private readonly listeners: { readonly topics: readonly Topic[]; readonly listener: () => void }[] = [];

  constructor(
    readonly data: PageData,
    readonly original: OpenRun,
  ) {
    this.active = original;
    this.stretch(original.story.length > 1);
  }

  get runs(): readonly OpenRun[] {
    return this.changed === undefined ? [this.original] : [this.original, this.changed];
  }

  get endUs(): number {
    return Math.max(...this.runs.map(({ timeline }) => timeline.endUs));
  }

  get nowUs(): number {
    return this.active.timeline.atUs[this.event] ?? 0;
  }

  get partingUs(): number {
    return Math.min(...this.runs.map(({ timeline }) => timeline.atUs[this.parting] ?? Infinity));
  }

  on(topics: readonly Topic[], listener: () => void): void {
    this.listeners.push({ topics, listener });
  }

  tell(...changed: readonly Topic[]): void {
    for (const { topics, listener } of this.listeners) if (changed.some((topic) => topics.includes(topic))) listener();
  }

  readonly isShown = ({ kind, type, lane, fromLane }: Series): boolean =>
    !this.hiddenTypes.has(`${kind} ${type}`) && !this.hiddenLanes.has(lane) && !this.hiddenLanes.has(fromLane);

  stretch(isStretched: boolean): void {
    const momentsUs = this.runs.flatMap(({ story }) => story.map(({ atUs }) => atUs));
    this.viewport.setAxis(this.endUs, isStretched ? momentsUs : []);
  }

  /** Does nothing where the run is active and has no such event. */
  select(event: number, run = this.active): void {
    const exists = run.timeline.atUs[event] !== undefined;
    const isOtherRun = run !== this.active;
    if (!exists && !isOtherRun) return;
    this.active = run;
    this.event = exists ? event : run.timeline.atUs.length - 1;
    this.inspection = undefined;
    void this.inspect();
    if (isOtherRun) {
      void this.find(this.query);
      this.tell('active');
    }
    this.viewport.reveal(this.nowUs);
    this.tell('selection');
  }

  /** Goes to the next event that the filters let through, and that is wanted. */
  step(direction: 1 | -1, isWanted: (series: Series) => boolean = () => true, from = this.event): void {
    this.select(
      findEvent(
        this.active.timeline,
        from + direction,
        direction,
        (series) => this.isShown(series) && isWanted(series),
      ),
    );
  }

  /** Goes to the next of some events, which ascend; after the last comes the first. */
  stepAmong(events: readonly number[], direction: 1 | -1): void {
    const next = direction > 0 ? countBelow(events, this.event + 1) : countBelow(events, this.event) - 1;
    this.select(events.at(next % events.length) ?? NO_EVENT);
  }

  /** Goes to the same event of a run, or after the parting to the same time. */
  switchTo(run: OpenRun): void {
    const isShared = this.parting === NO_EVENT || this.event <= this.parting;
    this.select(isShared ? this.event : countBelow(run.timeline.atUs, this.nowUs), run);
  }

  unfold(path: string, partCount: number): void {
    this.unfolded = new Map(this.unfolded).set(path, partCount);
    this.select(this.event);
  }

  pointAt(fault: string): void {
    this.fault = fault;
    this.tell('fault');
  }

  compareWith(changed: OpenRun | undefined): void {
    this.switchTo(this.original);
    this.changed?.simulator?.end();
    this.changed = changed;
    this.parting = changed === undefined ? NO_EVENT : findParting(this.original.timeline, changed.timeline);
    this.stretch(this.viewport.isStretched);
    this.tell('runs');
    if (changed !== undefined) this.select(this.parting, changed);
  }

  async find(query: string): Promise<void> {
    const run = this.active;
    this.query = query;
    this.matches = undefined;
    this.tell('matches');
    if (query.trim() === '') return;
    const matches = await matchesIn(run, query).catch((error: Error) => error);
    if (run !== this.active || query !== this.query) return;
    this.matches = matches;
    this.tell('matches');
  }

  /** One question is open at a time, so that a key that is held down builds no queue. */
  private async inspect(): Promise<void> {
    const { active, event, watched, unfolded } = this;
    if (this.isInspecting || active.simulator === undefined || event === NO_EVENT) return;
    this.isInspecting = true;
    const inspection = await active.simulator.ask('inspect', event, watched, unfolded).catch((error: Error) => error);
    this.isInspecting = false;
    if (active !== this.active || event !== this.event || watched !== this.watched || unfolded !== this.unfolded)
      return this.inspect();
    this.inspection = inspection;
    this.tell('inspection');
  }
}

async function matchesIn({ simulator, timeline }: OpenRun, query: string): Promise<readonly number[]> {
  return simulator?.ask('search', query) ?? search(timeline, query, (event) => timeline.fields[event]);
}
