import type { FaultPlan } from '../../../sim/faults/plan.js';
import type { PageData } from '../file/page-data.js';
import { PARTS_PER_PAGE, type Outline, type Expanded } from '../replay/outline.js';
import type { Inspection } from '../replay/recorded-run.js';
import { captionsOf } from '../timeline/captions.js';
import { findDivergence } from '../timeline/divergence.js';
import { search } from '../timeline/search.js';
import type { ShownRun } from '../timeline/shown-run.js';
import { countBelow, findEvent, NO_EVENT, type Series } from '../timeline/timeline.js';
import type { SimulatorAccess } from './simulator-client.js';
import { Viewport } from './viewport.js';

/** A run loaded in the debugger. A run recorded by real processes has no fault plan and no simulator. */
export interface OpenRun extends ShownRun {
  readonly plan?: FaultPlan;
  readonly simulator?: SimulatorAccess;
}

/**
 * The topics of change notifications. `runs`: the list of runs changed. `active`: the panels switched to another run.
 */
type Topic =
  | 'runs'
  | 'active'
  | 'selection'
  | 'inspection'
  | 'filters'
  | 'matches'
  | 'view'
  | 'fault'
  | 'what-if'
  | 'tab';

/** These messages between processes are hidden until the user selects them in the filters. */
const TCP_NOISE = ['turn tcp-ack', 'turn tcp-probe'];

/** The debugger's UI state. Components update it and subscribe to it. */
export class Session {
  readonly viewport = new Viewport(() => this.notify('view'));
  /** The run with the edited fault plan. `divergence` is the first event at which it differs from the original run. */
  changed: OpenRun | undefined;
  divergence = NO_EVENT;
  active: OpenRun;
  event = NO_EVENT;
  /** Undefined until the simulator has returned the details of the selected event. */
  inspection: Inspection<Outline> | Error | undefined;
  /**
   * The address of the actor that the user has pinned in the state panel. If undefined, the panel shows the state of
   * whichever actor handled the selected event.
   */
  watched: string | undefined;
  /** The name of the last selected fault. */
  fault = '';
  /** The search results in the active run. Undefined if there is no query. */
  matches: readonly number[] | Error | undefined;
  /** The paths of the expanded rows in the tree views. These rows stay expanded when the user selects another event. */
  expanded: Expanded = new Map(['state', 'machine', 'contents', 'stored'].map((root) => [root, PARTS_PER_PAGE]));
  readonly hiddenTypes = new Set<string>();
  readonly hiddenLanes = new Set<number>();
  /** The types that are hidden until the user changes the filters. */
  readonly noiseTypes: readonly string[];
  /** The names of the tabs, the one that the page starts with, and the one that is shown. */
  tabs: readonly string[] = [];
  firstTab = '';
  tab = '';
  query = '';
  private isInspecting = false;
  private readonly listeners: { readonly topics: readonly Topic[]; readonly listener: () => void }[] = [];

  constructor(
    readonly data: PageData,
    readonly original: OpenRun,
  ) {
    this.active = original;
    this.noiseTypes = original.steps === undefined ? [] : TCP_NOISE;
    for (const type of this.noiseTypes) this.hiddenTypes.add(type);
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

  get divergenceUs(): number {
    return Math.min(...this.runs.map(({ timeline }) => timeline.atUs[this.divergence] ?? Infinity));
  }

  on(topics: readonly Topic[], listener: () => void): void {
    this.listeners.push({ topics, listener });
  }

  notify(...changed: readonly Topic[]): void {
    for (const { topics, listener } of this.listeners) if (changed.some((topic) => topics.includes(topic))) listener();
  }

  readonly isShown = ({ kind, type, lane, fromLane }: Series): boolean =>
    !this.hiddenTypes.has(`${kind} ${type}`) && !this.hiddenLanes.has(lane) && !this.hiddenLanes.has(fromLane);

  stretch(isStretched: boolean): void {
    const momentsUs = this.runs.flatMap(({ story }) => story.map(({ atUs }) => atUs));
    this.viewport.setAxis(this.endUs, isStretched ? momentsUs : []);
  }

  /** Selects an event in `run`. Does nothing if `run` is already active and has no such event. */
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
      this.notify('active');
    }
    this.viewport.reveal(this.nowUs);
    this.notify('selection');
  }

  /** Selects the next event that passes the filters and `isWanted`. */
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

  /** Selects the next event from a sorted list, wrapping around at the end. */
  stepAmong(events: readonly number[], direction: 1 | -1): void {
    const next = direction > 0 ? countBelow(events, this.event + 1) : countBelow(events, this.event) - 1;
    this.select(events.at(next % events.length) ?? NO_EVENT);
  }

  /**
   * Makes `run` the active run, and keeps the user's position. The original and the edited run have the same events up
   * to `divergence`. Up to that point, the event index stays the same. After it, the event at the same simulated time
   * is selected.
   */
  switchTo(run: OpenRun): void {
    const isShared = this.divergence === NO_EVENT || this.event <= this.divergence;
    this.select(isShared ? this.event : countBelow(run.timeline.atUs, this.nowUs), run);
  }

  expand(path: string, partCount: number): void {
    this.expanded = new Map(this.expanded).set(path, partCount);
    this.select(this.event);
  }

  showTab(name: string): void {
    this.tab = name;
    this.notify('tab');
  }

  pointAt(fault: string): void {
    this.fault = fault;
    this.notify('fault');
  }

  compareWith(changed: OpenRun | undefined): void {
    this.switchTo(this.original);
    this.changed?.simulator?.end();
    this.changed = changed;
    this.divergence = changed === undefined ? NO_EVENT : findDivergence(this.original.timeline, changed.timeline);
    this.stretch(this.viewport.isStretched);
    this.notify('runs');
    if (changed !== undefined) this.select(this.divergence, changed);
  }

  async find(query: string): Promise<void> {
    const run = this.active;
    this.query = query;
    this.matches = undefined;
    this.notify('matches');
    if (query.trim() === '') return;
    const matches = await matchesIn(run, query).catch((error: Error) => error);
    if (run !== this.active || query !== this.query) return;
    this.matches = matches;
    this.notify('matches');
  }

  /**
   * Fetches the details of the selected event. Only one request is in flight at a time, so that holding down a key does
   * not build up a queue.
   */
  private async inspect(): Promise<void> {
    const { active, event, watched, expanded } = this;
    if (this.isInspecting || active.simulator === undefined || event === NO_EVENT) return;
    this.isInspecting = true;
    const inspection = await active.simulator.ask('inspect', event, watched, expanded).catch((error: Error) => error);
    this.isInspecting = false;
    if (active !== this.active || event !== this.event || watched !== this.watched || expanded !== this.expanded)
      return this.inspect();
    this.inspection = inspection;
    this.notify('inspection');
  }
}

async function matchesIn(run: OpenRun, query: string): Promise<readonly number[]> {
  const { simulator, timeline } = run;
  const captions = captionsOf(run);
  const inTimeline = (): readonly number[] =>
    search(timeline, query, { contentsOf: (event) => timeline.fields[event], captions });
  // A simulator that has failed leaves the events and the story on the screen. An invalid query throws again here.
  return simulator?.ask('search', query, captions).catch(inTimeline) ?? inTimeline();
}
