// Collects what the processes reported in one simulated run, and answers the questions that the checks ask about it.
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { EndOfRun, Monitor, Shared } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import {
  FAULT_MS,
  PROXY_DOWN_MS,
  recoveryMsOf,
  taskOf,
  type Application,
  type Job,
  type Operation,
  type TaskSpec,
} from '../application/application.js';
import { NO_FAILURE, type Effect, type ProductObservation } from '../application/observations.js';
import type { CallName, ValueOf } from '../programs/user/hosts.js';
import { withExemptions, type Excuses } from '../../exemptions.js';
import { itemAt, lastOf, required } from '../../required.js';
import { isWithin, parsePath, rootOf } from '../application/path.js';
import { append, uniqueBy } from '../../../runtime/collections/lists.js';

type Seen = ProductObservation | { type: 'node-started' } | { type: 'process-exited'; code: number };
/** An observation of one type, with the node that reported it and the time. */
type Stamped<Type> = Seen & { type: Type; node: string; atMs: number };
/** A call of the user to a host. It started at `startMs`, and ended at `atMs`. */
export type Call<Value = unknown> = Stamped<'called'> & { readonly startMs: number; readonly value: Value };
/** One call of a handler, step or compensation. If its process died, it has no outcome, and `endMs` is its start. */
export type Attempt = Stamped<'work-started'> & {
  readonly endMs: number;
  readonly outcome: Stamped<'work-ended'>['outcome'] | undefined;
};

/** Yields a message for each violation. It passes every item that it may skip to `excuses`. */
export type Check = (history: History, excuses: Excuses) => Iterable<string>;

/**
 * Everything that was reported in one simulated run. Times are milliseconds of the simulation. A `path` names a run or
 * a piece of work: `j3` is the run of job `j3`, and `j3/2` is its statement 2.
 */
export class History {
  readonly application: Application;
  readonly jobs: readonly Job[];
  readonly attempts: readonly Attempt[];
  /** The effects that were no duplicates: the rows in PostgreSQL, or else the first of each idempotency key. */
  readonly effects: readonly Effect[];
  readonly #calls: readonly Call[];

  constructor(
    /** The observations by type, each list in time order. */
    private readonly seen: ReadonlyMap<string, readonly object[]>,
    private readonly end: EndOfRun,
  ) {
    // The scenario passes the application to every node as its parameters, and each job as a message of the workload.
    const { nodes, workload } = end.setup;
    this.application = JSON.parse(itemAt(nodes, 0).params as string) as Application;
    this.jobs = workload
      .map(({ message }) => JSON.parse(message['value'] as string) as Job | Operation)
      .filter((item) => item.kind === 'job');
    const ends = new Map(this.all('work-ended').map((ended) => [ended.id, ended]));
    this.attempts = this.all('work-started').map((started) => ({
      ...started,
      endMs: ends.get(started.id)?.atMs ?? started.atMs,
      outcome: ends.get(started.id)?.outcome,
    }));
    this.#calls = this.all('called').map((call) => ({ ...call, startMs: call.atMs - call.tookMs }));
    this.effects = this.succeeded('effects')[0]?.value ?? uniqueBy(this.all('effect'), ({ key }) => key);
  }

  all<Type extends Seen['type']>(type: Type): readonly Stamped<Type>[] {
    return (this.seen.get(type) ?? []) as Stamped<Type>[];
  }

  /**
   * The user's calls of one method of the hosts, in the order of their ends. With `path`, only those made for that
   * path.
   */
  calls(name: CallName, path?: string): Call[] {
    return this.#calls.filter((call) => call.call === name && (path === undefined || call.path === path));
  }

  /** The calls that returned a value. For `result`, that value may still describe a run that failed. */
  succeeded<Name extends CallName>(name: Name, path?: string): Call<ValueOf<Name>>[] {
    return this.calls(name, path).filter(({ failure }) => failure === NO_FAILURE) as Call<ValueOf<Name>>[];
  }

  jobOf(path: string): Job {
    const id = parsePath(path).job;
    const job = this.jobs.find((one) => one.id === id);
    return required(job, `the job of ${path}`);
  }

  /** False for the calls of the operator and the auditor. */
  isOfJob(path: string): boolean {
    return this.jobs.some(({ id }) => id === parsePath(path).job);
  }

  /** Whether the user tried to retry the submitted run that the work belongs to. */
  isRetried(path: string): boolean {
    return this.calls('retry', rootOf(path)).length > 0;
  }

  /** The task of the path's job. For the path of a child, that is the parent's task. */
  taskOf(path: string): TaskSpec {
    return taskOf(this.application, this.jobOf(path).program);
  }

  /** The attempts of a run, its steps and its children. */
  attemptsOf(path: string): Attempt[] {
    return this.attempts.filter((attempt) => isWithin(attempt.path, path));
  }

  /** The earliest time at which the job can have reached the scheduler. */
  submittedMs(path: string): number {
    const { id } = this.jobOf(path);
    return Math.min(...this.#calls.filter((call) => parsePath(call.path).job === id).map(({ startMs }) => startMs));
  }

  hasPhase(phase: Stamped<'phase'>['phase']): boolean {
    return this.all('phase').some((one) => one.phase === phase);
  }

  /** Returns the time at which a phase started, or Infinity if it never did. */
  phaseMs(phase: Stamped<'phase'>['phase']): number {
    return this.all('phase').find((one) => one.phase === phase)?.atMs ?? Infinity;
  }

  /** When a durable function first reached the sleep or wait `path`, and how long that is. */
  waitAt(path: string): Stamped<'wait-reached'> {
    const reached = this.all('wait-reached').find((one) => one.path === path);
    return required(reached, `the wait ${path}`);
  }

  /** Converts a time that the scheduler has recorded to the time of the simulation. */
  fromWallMs(wallMs: number): number {
    const clock = itemAt(this.all('clock-read'), 0);
    return wallMs - clock.wallMs + clock.atMs;
  }

  hasLogged(...messages: readonly string[]): boolean {
    return this.all('logged').some(({ message }) => messages.includes(message));
  }

  /** Whether a restore may have taken the run back to an earlier state. */
  isRewound(path: string): boolean {
    if (!this.hasPhase('backup') || this.submittedMs(path) > this.phaseMs('restored')) return false;
    // A run is safe only if the user saw its result before the backup. That does not cover a *detached* run, which a
    // step submitted and nobody awaits. The audit reads every result again, so its reads do not count.
    const lastResult = this.succeeded('result', rootOf(path)).findLast(
      ({ startMs }) => startMs < this.phaseMs('audit'),
    );
    return lastResult === undefined || lastResult.atMs > this.phaseMs('backup') || parsePath(path).isDetached;
  }

  /** Whether one of `nodes`, or by default any node, may have been down during this period. */
  hasCrash(fromMs: number, toMs: number, nodes?: readonly string[]): boolean {
    const starts = Map.groupBy(this.all('node-started'), ({ node }) => node);
    const restarts = [...starts.values()].flatMap((ofNode) => ofNode.slice(1));
    // A crash is only seen when the node starts again, and can have come at any time after its last report.
    return restarts
      .filter(({ node }) => nodes === undefined || nodes.includes(node))
      .some(({ node, atMs }) => atMs >= fromMs && this.#lastReportMs(node, atMs) <= toMs);
  }

  /** Whether a fault can have delayed or interrupted work in this period. */
  hasFault(fromMs: number, toMs: number): boolean {
    const { cluster } = this.application;
    const faultKinds = Object.keys(this.end.faults);
    const recoveryMs = recoveryMsOf(this.application);
    // The last call of `setFaultPoints` before the audit turns them off.
    const faultPointsEndMs = lastOf(this.calls('setFaultPoints')).atMs + recoveryMs;
    if (Object.keys(this.application.faultPoints).length > 0 && fromMs < faultPointsEndMs) return true;
    // In a cluster, any fault counts until all hosts have recovered.
    if (cluster !== undefined) {
      const downMs = this.phaseMs('proxy-down');
      if (this.hasPhase('proxy-down') && downMs <= toMs && fromMs < downMs + PROXY_DOWN_MS + recoveryMs) return true;
      const hasFaults = faultKinds.length > 0 || cluster.proxy.failurePercent > 0;
      return hasFaults && fromMs < this.phaseMs('hosts-up') + recoveryMs;
    }
    const hasDelays = faultKinds.some((kind) => ['pause', 'slow-disk', 'stalled-disk'].includes(kind));
    // In an embedded application, a delay counts for the whole fault phase and 1 s more, because a late one can outlast
    // the phase. A crash counts only until 500 ms after the restart, while the scheduler recovers.
    return (hasDelays && fromMs < FAULT_MS + 1_000) || this.hasCrash(fromMs - 500, toMs);
  }

  /** Whether neither a fault nor the operator, by a restart or a change of members, has disturbed this period. */
  isCalm(fromMs: number, toMs: number): boolean {
    const recoveryMs = recoveryMsOf(this.application);
    const operations = [...this.calls('configure'), ...this.calls('http', 'members')];
    const hasOperation = operations.some(({ startMs, atMs }) => startMs <= toMs && atMs + recoveryMs >= fromMs);
    return !hasOperation && !this.hasFault(fromMs, toMs);
  }

  get hasArchiveOutage(): boolean {
    return this.calls('setArchiveFull').length + this.calls('lockArchive').length > 0;
  }

  /** Whether the user was warned that finished runs may be missing. */
  get hasGap(): boolean {
    return (
      this.succeeded('list').some(({ value }) => value.hasGap) ||
      (this.application.archive !== 'absent' && this.hasLogged('archive-not-loaded'))
    );
  }

  /** The last time before `beforeMs` at which the node is known to have been up, because it finished some work. */
  #lastReportMs(node: string, beforeMs: number): number {
    return this.all('work-ended').findLast((one) => one.node === node && one.atMs < beforeMs)?.atMs ?? 0;
  }
}

/** Records the observations up to the end of the audit. All properties share one. */
export class Recorder {
  readonly #seen = new Map<string, object[]>();
  #history: History | undefined;
  #isAudited = false;

  observe({ observation, node, atUs }: ObservedRecord): void {
    // What the operator does after the audit must not excuse anything.
    this.#isAudited ||= observation['phase'] === 'audited';
    if (this.#isAudited && observation.type !== 'user-finished') return;
    append(this.#seen, observation.type, { ...observation, node, atMs: atUs / 1000 });
  }

  /** Undefined unless the user has finished the audit, because most checks need the whole history. */
  historyAt(end: EndOfRun): History | undefined {
    this.#history ??= new History(this.#seen, end);
    return this.#history.all('user-finished')[0]?.unfinished.length === 0 ? this.#history : undefined;
  }
}

/** Makes a property from checks of the complete history. */
export function checking(...checks: readonly Check[]): (setup: Setup, shared: Shared) => Monitor {
  return (_setup, shared) => {
    const recorder = shared.the(Recorder);
    let checked = 0;
    return withExemptions((excuses) => ({
      end(end) {
        const history = recorder.historyAt(end);
        checked = history?.attempts.length ?? 0;
        return history && checks.flatMap((check) => [...check(history, excuses)])[0];
      },
      checkedCount: () => checked,
    }));
  };
}
