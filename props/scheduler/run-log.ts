import { observationReader, type ObservedRecord } from '../../runtime/actor/observation.js';
import { isTerminal, type ExecutionChanged, type SchedulerObservation, type WorkInput } from '../../scheduler/index.js';
import type { AttemptReported } from '../../scheduler/observations.js';
import { rootRunIdOf, type AttemptResult } from '../../scheduler/model/index.js';
import type { Observer, Setup } from '../../sim/index.js';
import type { LifecycleObservation } from '../../sim/world/host/node-recorder.js';
import { getOrInsert } from '../../runtime/collections/lists.js';
import type { WorkObservation } from './workloads/instrumented.js';
import type { AdminObservation } from './workloads/node-admin.js';

const read = observationReader<SchedulerObservation | WorkObservation | AdminObservation | LifecycleObservation>();

/** A state of a run in the store, and the simulated time at which an auditor first reported it. */
export type SeenState = ExecutionChanged & { readonly seenMs: number };

/**
 * One attempt as it actually ran. Times are simulated time, except for the `NodeMs` fields, which use the node's clock.
 */
export interface Work {
  readonly input: WorkInput;
  readonly node: string;
  readonly incarnation: number;
  readonly startedMs: number;
  readonly startedNodeMs: number;
  /** When the attempt finished or was cancelled, or its node stopped. Infinity while the attempt is running. */
  endedMs: number;
  /** When the attempt was aborted. A simulated attempt keeps running after an abort. */
  abortedMs?: number;
  /** The attempt's duration on the node's clock. Absent if the attempt is still running or its node crashed. */
  tookNodeMs?: number;
  /** The attempt's result. Present only if the attempt finished without having been aborted. */
  result?: AttemptResult;
  /** The worker's report of the result. Present only if the store accepted the report. */
  report?: AttemptReported;
  /** For a remote worker: a time by which a member had received the result. */
  receivedMs?: number;
}

export interface LoggedRun {
  readonly executionId: string;
  /** The run's stored states, sorted by revision. */
  readonly states: SeenState[];
  /** The attempts that actually ran, sorted by start time. */
  readonly works: Work[];
  /**
   * The attempts that ended by snoozing (asking to run again later). They do not count towards the attempt limit and
   * are not included in `works`.
   */
  readonly snoozes: Work[];
}

const TYPES = Object.freeze([
  'cluster-time',
  'version-reached',
  'execution-changed',
  'attempt-reported',
  'work-started',
  'work-aborted',
  'work-cancelled',
  'work-finished',
  'node-crashed',
  'node-halted',
  'node-paused',
  'node-resumed',
  'node-shut-down',
] as const);

/**
 * Records the history of every run, for properties that compare stored records and API responses with the attempts that
 * actually ran.
 */
export class RunLog implements Observer {
  readonly watches = TYPES;
  /**
   * The offset between the scheduler's clock (cluster time) and the simulator's clock. `min` and `max` are the extremes
   * reported by any node. `max - min` is an upper bound on the clock error.
   */
  readonly clockOffsetMs = { min: Infinity, max: -Infinity };
  /** When each member's scheduler last started. */
  readonly #startedMs = new Map<string, number>();
  readonly #runs = new Map<string, LoggedRun>();
  readonly #pauses: { readonly node: string; readonly fromMs: number; toMs: number }[] = [];
  readonly #running = new Map<string, Work>();
  /** The attempts that were aborted while their start was waiting for a disk sync. */
  readonly #abortedEarly = new Set<string>();

  observe(record: ObservedRecord): void {
    const fact = read(record, ...TYPES);
    const { node, incarnation } = record;
    const atMs = record.atUs / 1000;
    if (fact?.type === 'cluster-time') {
      this.clockOffsetMs.min = Math.min(this.clockOffsetMs.min, fact.clusterMs - atMs);
      this.clockOffsetMs.max = Math.max(this.clockOffsetMs.max, fact.clusterMs - atMs);
    } else if (fact?.type === 'version-reached') this.#startedMs.set(node, atMs);
    else if (fact?.type === 'execution-changed') this.#addState({ seenMs: atMs, ...fact });
    else if (fact?.type === 'attempt-reported') {
      const { works } = this.#runOf(fact.executionId);
      const isRemote = fact.worker !== undefined;
      const work = works.find((one) => (one.node === node || isRemote) && one.input.fencingToken === fact.token);
      if (work !== undefined) work.report = fact;
      if (work !== undefined && isRemote) work.receivedMs = atMs;
    } else if (fact?.type === 'work-started') {
      const { input, nodeMs: startedNodeMs } = fact;
      const work: Work = { input, node, incarnation, startedMs: atMs, startedNodeMs, endedMs: Infinity };
      if (this.#abortedEarly.delete(`${node} ${incarnation} ${fact.workId}`)) work.abortedMs = atMs;
      this.#start(work);
      this.#running.set(`${node} ${fact.workId}`, work);
    } else if (fact?.type === 'work-aborted') {
      const work = this.#running.get(`${node} ${fact.workId}`);
      if (work === undefined) this.#abortedEarly.add(`${node} ${incarnation} ${fact.workId}`);
      else work.abortedMs = atMs;
    } else if (fact?.type === 'work-cancelled' || fact?.type === 'work-finished') {
      const work = this.#end(`${node} ${fact.workId}`, atMs);
      if (work !== undefined) work.tookNodeMs = fact.nodeMs - work.startedNodeMs;
      if (work !== undefined && fact.type === 'work-finished') this.#finish(work, fact.result);
    } else if (fact?.type === 'node-paused') this.#pauses.push({ node, fromMs: atMs, toMs: Infinity });
    else {
      for (const pause of this.#pauses) if (pause.node === node) pause.toMs = Math.min(pause.toMs, atMs);
      if (fact?.type === 'node-resumed') return;
      for (const [key, work] of this.#running) if (work.node === node) this.#end(key, atMs);
    }
  }

  wasPaused(node: string, fromMs: number, toMs: number): boolean {
    return this.#pauses.some((pause) => pause.node === node && pause.fromMs <= toMs && pause.toMs >= fromMs);
  }

  /** Returns undefined if the run is unknown, or if its id was reused after retention removed it. */
  get(runId: string): LoggedRun | undefined {
    return this.wasReused(runId) ? undefined : this.#runs.get(runId);
  }

  /** Returns all runs whose id was not reused. */
  all(): readonly LoggedRun[] {
    return [...this.#runs.values()].filter(({ executionId }) => !this.wasReused(executionId));
  }

  /**
   * Returns an upper bound on the number of matching runs. If an id was reused, its runs cannot be told apart, so each
   * state recorded under that id counts as a match.
   */
  count(matches: (run: LoggedRun) => boolean): number {
    return [...this.#runs.values()].reduce(
      (sum, run) => sum + (this.wasReused(run.executionId) ? run.states.length : Number(matches(run))),
      0,
    );
  }

  /** Returns the simulated time at which a member's scheduler last started, or Infinity if one never did. */
  allStartedMs({ nodes }: Setup): number {
    return Math.max(
      ...nodes.filter(({ role }) => role === 'server').map(({ id }) => this.#startedMs.get(id) ?? Infinity),
    );
  }

  wasReused(runId: string): boolean {
    const states = this.#runs.get(rootRunIdOf(runId))?.states ?? [];
    return states.slice(0, -1).some(({ state }) => isTerminal(state));
  }

  #runOf(executionId: string): LoggedRun {
    return getOrInsert(this.#runs, executionId, () => ({ executionId, states: [], works: [], snoozes: [] }));
  }

  #addState(seen: SeenState): void {
    // `notBeforeMs` 0 marks a stub that only remembers the dedupe key of a deleted run.
    if (seen.notBeforeMs === 0) return;
    const { states } = this.#runOf(seen.executionId);
    const at = states.findLastIndex(({ revision }) => revision <= seen.revision);
    if (states[at]?.revision !== seen.revision) states.splice(at + 1, 0, seen);
  }

  /** A durable function that has returned is replayed under the same attempt number if a message has come meanwhile. */
  #start(work: Work): void {
    const { works, snoozes } = this.#runOf(work.input.executionId);
    const replayed = works.findIndex(
      ({ input, result, report }) =>
        input.durable !== undefined && input.attempt === work.input.attempt && result?.ok === true && !report,
    );
    if (replayed !== -1) snoozes.push(...works.splice(replayed, 1));
    works.push(work);
  }

  #finish(work: Work, result: AttemptResult): void {
    // Ignore the result of an aborted attempt.
    if (work.abortedMs !== undefined) return;
    work.result = result;
    const { works, snoozes } = this.#runOf(work.input.executionId);
    const waits =
      result.durable !== undefined && result.durable.kind !== 'failed' && result.durable.kind !== 'cancelled';
    if (result.snoozeMs !== undefined || waits) snoozes.push(...works.splice(works.indexOf(work), 1));
  }

  #end(key: string, atMs: number): Work | undefined {
    const work = this.#running.get(key);
    this.#running.delete(key);
    if (work !== undefined) work.endedMs = atMs;
    return work;
  }
}

/** Returns the last known stored state of the run before the given simulated time. */
export function stateBefore(run: LoggedRun | undefined, atMs: number): SeenState | undefined {
  return run?.states.findLast(({ seenMs }) => seenMs < atMs);
}

/** A tolerance for clock drift, and for corrections of cluster time that are too small to be reported. */
export const CLOCK_SLACK_MS = 100;

/**
 * Returns the tolerance for timing checks: the largest disagreement between the members' clocks during the simulation,
 * plus `CLOCK_SLACK_MS`.
 */
export function clockErrorMs({ clockOffsetMs }: RunLog): number {
  return clockOffsetMs.max - clockOffsetMs.min + CLOCK_SLACK_MS;
}
