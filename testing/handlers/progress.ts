import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { schedulerObservation, type ExecutionChanged } from '../../scheduler/index.js';
import { rootRunIdOf } from '../../scheduler/model/index.js';
import type { Setup } from '../../sim/setup.js';
import { handlerObservation } from './observations.js';

/** The simulation ends after this long without activity, so that the last requests of a handler can arrive. */
const QUIET_MS = 1_000;
/**
 * The simulation waits at most this long for a handler, because an aborted one may never return. The time counts from
 * the handler's start, or from when its node last paused or resumed.
 */
const ZOMBIE_MS = 45_000;
const SHOWN_MAX = 5;

const ACTIVITY = ['handler-started', 'handler-returned', 'handler-threw', 'run-ended', 'submission-accepted'] as const;
const LIFECYCLE = ['node-paused', 'node-resumed', 'node-crashed', 'node-started', 'process-exited'] as const;

export const PROGRESS_TYPES = Object.freeze([...ACTIVITY, ...LIFECYCLE, 'execution-changed', 'scheduler-started']);

/** The times of a simulation, in milliseconds since its start. */
export interface Timing {
  /** The simulation lasts at least this long. It does not wait for later ticks of schedules. */
  readonly durationMs: number;
  /** The simulation does not wait for runs that are created or first due after this time. */
  readonly faultMs: number;
}

/** Tracks the work that a simulation still has to wait for. */
export class Progress {
  #submissionsLeft: number;
  #lastActivityMs = 0;
  /** The client programs that have not exited. */
  readonly #clients: Set<string>;
  /** The workers whose application has not started its scheduler yet. */
  readonly #unstarted: Set<string>;
  /** The nodes that are paused or down. */
  readonly #stopped = new Set<string>();
  /** The ids of the awaited runs, and of their steps, that have not ended. */
  readonly #open = new Set<string>();
  readonly #ended = new Set<string>();
  /** Whether the simulation waits for a run, by run id. */
  readonly #isAwaited = new Map<string, boolean>();
  /** The handler calls that have not ended, by node, run and attempt. */
  readonly #running = new Map<string, { readonly node: string; readonly runId: string; sinceMs: number }>();

  constructor(
    private readonly setup: Setup,
    private readonly timing: Timing,
  ) {
    const idsOf = (role: string): string[] => setup.nodes.filter((node) => node.role === role).map(({ id }) => id);
    this.#submissionsLeft = setup.workload.length;
    this.#clients = new Set(idsOf('client'));
    this.#unstarted = new Set(idsOf('server'));
  }

  observe(record: ObservedRecord): void {
    const { node, observation } = record;
    const nowMs = record.atUs / 1000;
    const changed = schedulerObservation(record, 'execution-changed');
    if (changed !== undefined) return this.#noteRunChange(changed, nowMs);
    if (observation.type === 'scheduler-started') this.#unstarted.delete(node);
    else if (LIFECYCLE.some((type) => type === observation.type)) this.#noteLifecycle(node, observation.type, nowMs);
    else if (!this.#noteActivity(record, nowMs)) return;
    this.#lastActivityMs = nowMs;
  }

  /**
   * Whether the simulation can end: it has lasted `durationMs`, no work is unfinished, and all nodes are up and quiet.
   */
  isSettled(nowMs: number): boolean {
    const hasHandlers = [...this.#running.values()].some(
      ({ runId, sinceMs }) => this.#awaits(runId) && nowMs < sinceMs + ZOMBIE_MS,
    );
    const isQuiet = !hasHandlers && this.#stopped.size === 0 && nowMs >= this.#lastActivityMs + QUIET_MS;
    return isQuiet && nowMs >= this.timing.durationMs && this.unfinished() === undefined;
  }

  /** Describes the work that has not finished, if any. */
  unfinished(): string | undefined {
    const open = [...this.#open].slice(0, SHOWN_MAX);
    if (this.#unstarted.size > 0)
      return `no scheduler was started on ${[...this.#unstarted].join(', ')}; the application must import "orrery/tasks" without bundling it, and call start()`;
    if (this.#submissionsLeft > 0)
      return `no worker accepted ${this.#submissionsLeft} of ${this.setup.workload.length} submissions; raise healMs`;
    if (open.length > 0)
      return `unfinished runs: ${open.join(', ')}; check that a worker has their handlers, and raise healMs or set maxWaitMs if they need more time`;
    if (this.#clients.size === 0) return undefined;
    return `${[...this.#clients].join(', ')} did not exit; a client must close its scheduler and its servers when it is done`;
  }

  /**
   * Decides, when a run is first seen, whether to wait for it. A submitted run is awaited if it is due by `faultMs`. A
   * schedule's run, whose `nominalMs` is the time of its tick and not 0, is awaited if it is created by `durationMs`.
   */
  #noteRunChange({ executionId, nominalMs, notBeforeMs }: ExecutionChanged, nowMs: number): void {
    const { durationMs, faultMs } = this.timing;
    const runId = rootRunIdOf(executionId);
    if (!this.#isAwaited.has(runId)) {
      const dueMs = Math.max(nowMs, notBeforeMs - (this.setup.epochMs ?? 0));
      this.#isAwaited.set(runId, nominalMs === 0 ? dueMs <= faultMs : nowMs <= durationMs);
    }
    if (this.#awaits(runId) && !this.#ended.has(executionId)) this.#open.add(executionId);
  }

  #noteLifecycle(node: string, type: string, nowMs: number): void {
    if (type === 'node-paused' || type === 'node-crashed') this.#stopped.add(node);
    else this.#stopped.delete(node);
    if (type === 'process-exited') this.#clients.delete(node);
    for (const [call, running] of this.#running) {
      if (running.node !== node) continue;
      if (type === 'process-exited' || type === 'node-crashed') this.#running.delete(call);
      else running.sinceMs = nowMs;
    }
  }

  /** Returns true if the observation is about a run that the simulation waits for. */
  #noteActivity(record: ObservedRecord, nowMs: number): boolean {
    const fact = handlerObservation(record, ...ACTIVITY);
    if (fact === undefined) return false;
    if (fact.type === 'submission-accepted') this.#submissionsLeft--;
    else if (fact.type === 'run-ended') {
      this.#ended.add(fact.runId);
      this.#open.delete(fact.runId);
    } else {
      const call = `${record.node} ${fact.runId} ${fact.attempt}`;
      if (fact.type !== 'handler-started') this.#running.delete(call);
      else this.#running.set(call, { node: record.node, runId: fact.runId, sinceMs: nowMs });
    }
    return fact.type === 'submission-accepted' || this.#awaits(fact.runId);
  }

  #awaits(runId: string): boolean {
    return this.#isAwaited.get(rootRunIdOf(runId)) === true;
  }
}
