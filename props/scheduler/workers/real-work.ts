import { plainEqual } from '../../../protocols/store/index.js';
import {
  isUndoId,
  OVERDUE_GRACE_MS,
  PERMANENT_FAILURE,
  rootRunIdOf,
  withExpandedInput,
  type AttemptResult,
} from '../../../scheduler/model/index.js';
import { isTerminal, type Retry, type TaskDefinition } from '../../../scheduler/index.js';
import type { EndOfRun, Monitor, Properties, Setup, Shared } from '../../../sim/index.js';
import { ancestryOf } from '../workflows/ancestry.js';
import { optionsOf } from '../drawn-options.js';
import { DUE_BEFORE_END_MS } from '../progress.js';
import { CLOCK_SLACK_MS, clockErrorMs, RunLog, type LoggedRun, type Work } from '../run-log.js';
import { findTooMany } from '../limits/spans.js';
import { isRetriedRun } from '../workloads/workflows/retried-runs.js';
import { submissionsOf, tasksOf } from '../workloads/workload.js';
import { isStep } from '../workflows/workflows.js';
import { withExemptions, type Excuses } from '../../exemptions.js';
import { firstViolation } from '../../watching.js';

/** These faults can prevent a node from stopping its work in time, or delay its report that the work has stopped. */
const STALLS = /slow-node|disk|sync/;
/** A healed node has worked off its backlog after this long. */
const CATCH_UP_MS = 5_000;

type Definition = Pick<TaskDefinition, 'executor' | 'retry' | 'timeoutMs' | 'heartbeatMs'>;

interface Evidence {
  readonly log: RunLog;
  readonly end: EndOfRun;
  readonly excuses: Excuses;
  readonly tasks: ReadonlyMap<string, TaskDefinition>;
  /** The definition of the task, step or compensation. Undefined if it cannot be derived from the workload. */
  readonly definition: Definition | undefined;
}

/** Builds a property that checks every attempt that ran, at the end of the simulation. */
export function ofEachWork(check: (work: Work, run: LoggedRun, evidence: Evidence) => string | undefined) {
  return (setup: Setup, shared: Shared): Monitor => {
    const [log, tasks] = [shared.the(RunLog), tasksOf(setup)];
    const submitted = new Map(
      submissionsOf(setup).map(({ task, submissionId }) => [`${task.id}=${submissionId}`, task]),
    );
    const checkWork = (work: Work, run: LoggedRun, end: EndOfRun, excuses: Excuses): string | undefined => {
      const violation = check(work, run, {
        log,
        end,
        tasks,
        excuses,
        definition: submitted.get(run.executionId) ?? definitionOf(tasks, work),
      });
      return violation && `attempt ${work.input.attempt} of ${run.executionId} on ${work.node} ${violation}`;
    };
    return withExemptions((excuses) => ({
      end: (end) =>
        firstViolation(log.all(), (run) => firstViolation(run.works, (one) => checkWork(one, run, end, excuses))),
    }));
  };
}

function definitionOf(tasks: Evidence['tasks'], { input }: Work): Definition | undefined {
  if (isRetriedRun(input.executionId)) return undefined;
  if (!isStep(input.executionId)) return tasks.get(input.taskId);
  const step = ancestryOf(tasks, input).at(-1)?.step;
  if (step?.executor.kind === 'workflow') return undefined;
  return isUndoId(input.executionId) ? step?.undo : step;
}

/** A step must end by the deadline of its workflow. A compensation need not. */
function hasDeadline(runId: string): boolean {
  return isStep(runId) && !isUndoId(runId);
}

/**
 * Whether the attempt's node may have stalled while the attempt ran. Pauses are observed. The other faults are only
 * counted, so they may have hit any member until it was healed.
 */
function hasStalled({ node, startedMs, endedMs }: Work, { log, end }: Evidence): boolean {
  if (log.wasPaused(node, startedMs - CLOCK_SLACK_MS, endedMs)) return true;
  const { setup, core, healedAtMs = Infinity, faults } = end;
  const isRemote = setup.nodes.some(({ id, role }) => id === node && role === 'client');
  if (isRemote || (core.includes(node) && startedMs > healedAtMs + CATCH_UP_MS)) return false;
  return Object.entries(faults).some(([name, times]) => times > 0 && STALLS.test(name));
}

/**
 * No attempt starts before it is due. A delayed task is due when its delay has elapsed, counted from the client's
 * request. A scheduled run is due at its tick.
 */
function workStartsWhenDue(setup: Setup, shared: Shared): Monitor {
  const dueMs = new Map<string, number>();
  for (const { atMs, submissionId, task } of submissionsOf(setup)) {
    const id = `${task.id}=${submissionId}`;
    if (task.schedule.kind === 'delay')
      dueMs.set(id, Math.min(dueMs.get(id) ?? Infinity, atMs + task.schedule.delayMs));
  }
  return ofEachWork(({ input, startedMs }, { executionId }, { log }) => {
    const tickMs = input.nominalMs - log.clockOffsetMs.min;
    const earlyMs = Math.max(tickMs, dueMs.get(rootRunIdOf(executionId)) ?? 0) - startedMs;
    return earlyMs > clockErrorMs(log) ? `started ${Math.round(earlyMs)} ms before it was due` : undefined;
  })(setup, shared);
}

/**
 * Returns the documented retry delay, computed independently of the scheduler's code. Returns undefined if the failure
 * must not be retried.
 */
function retryDelayOf(retry: Retry, spent: number, result: AttemptResult): { min: number; max: number } | undefined {
  const { classes = [], retryAfterMs = 0 } = result;
  const lists = ['never', 'later', 'atOnce'] as const;
  const [time] = classes.flatMap((name) => lists.filter((list) => retry[list]?.includes(name)));
  if (result.isStillRunning === true && result.retryAfterMs === undefined) return undefined;
  if (spent >= retry.maxAttempts || time === 'never' || classes.includes(PERMANENT_FAILURE)) return undefined;
  let backoffMs = time === 'atOnce' ? 0 : retry.initialMs;
  for (let retries = 1; retries < spent; retries++) backoffMs = Math.min(retry.maxMs, backoffMs * retry.multiplier);
  const leastMs = backoffMs * (1 - retry.jitterPercent / 100);
  return { min: Math.max(leastMs, retryAfterMs), max: Math.max(backoffMs, retryAfterMs) };
}

/**
 * A failure is retried if and only if the retry policy allows it. The retry waits for the backoff, or for the delay
 * that the failed attempt requested.
 */
const retriesFollowPolicy = ofEachWork((work, { executionId, states, works }, { log, definition }) => {
  const { input, result, report } = work;
  const stored = states.find(({ state, attempt }) => state === report?.state && attempt === input.attempt);
  if (result === undefined || stored === undefined || definition === undefined) return undefined;
  if (stored.outcome !== 'failed' && stored.outcome !== 'timed-out') return undefined;
  const delay = retryDelayOf(definition.retry, input.attempt - (stored.handOvers ?? 0), result);
  // A durable run that is cancelled while it compensates a failure ends as CANCELLED.
  const hasEnded = stored.state === 'FAILED' || (stored.state === 'CANCELLED' && input.durable !== undefined);
  if (delay === undefined) return hasEnded ? undefined : 'was retried although its policy forbids it';
  // A step also fails when its retry would miss the deadline of its workflow.
  if (stored.state !== 'PENDING')
    return hasDeadline(executionId) ? undefined : 'was not retried although its policy allows it';
  // For a remote attempt, the backoff starts when a member receives the result.
  const lateMs = stored.notBeforeMs - log.clockOffsetMs.max - (work.receivedMs ?? work.endedMs) - delay.max;
  if (lateMs > CLOCK_SLACK_MS) return `was retried ${Math.round(lateMs)} ms later than its policy specifies`;
  const nextMs = works.find((next) => next.input.attempt > input.attempt)?.startedMs ?? Infinity;
  const earlyMs = work.startedMs + input.simulate.minDurationMs + delay.min - nextMs;
  return earlyMs > clockErrorMs(log) ? `was retried ${Math.round(earlyMs)} ms too early` : undefined;
});

/**
 * The stored outcome of an attempt matches its actual result. No attempt starts twice, or starts after the run's final
 * outcome was reported.
 */
const outcomesMatchWork = ofEachWork((work, { works }) => {
  const { input, result, report, tookNodeMs = 0 } = work;
  if (works.some((other) => other !== work && other.input.attempt === input.attempt)) return 'was started twice';
  if (report === undefined) return undefined;
  const { outcome, state } = report;
  if (isTerminal(state) && works.some((other) => other.input.attempt > input.attempt))
    return 'ended the run but was followed by another attempt';
  if (result?.ok === true || outcome === 'succeeded') {
    return result?.ok === true && state === 'SUCCEEDED'
      ? undefined
      : `was reported as ${outcome}, which does not match the result of its work`;
  }
  const isOverdue = tookNodeMs >= input.timeoutMs;
  const failure = result?.durable?.kind === 'cancelled' ? 'cancelled' : isOverdue ? 'timed-out' : 'failed';
  const expected = result === undefined ? outcome : (result.outcome ?? failure);
  if (outcome !== expected) return `was reported as ${outcome}, expected ${expected}`;
  const isCutShort = result === undefined && outcome === 'timed-out' && !isOverdue;
  return isCutShort ? `timed out after ${Math.round(tookNodeMs)} of ${input.timeoutMs} ms` : undefined;
});

/**
 * Returns the executor of each rollout version whose conditions can match the task's `attributes`. A function executor
 * without its own input gets the task's input.
 */
function versionsFor(task: TaskDefinition | undefined): readonly Definition['executor'][] {
  const { rollout, attributes = {}, executor: stable } = task ?? {};
  return (rollout?.versions ?? []).flatMap(({ when = {}, hash, executor }) => {
    const matches = Object.entries(when).every(([name, values]) => values.includes(attributes[name] ?? ''));
    if (!matches || (hash !== undefined && attributes[hash.of] === undefined)) return [];
    return executor.kind === 'function' && stable?.kind === 'function'
      ? { ...executor, input: executor.input ?? stable.input }
      : executor;
  });
}

/** An attempt receives the executor, input, heartbeat interval and timeout from its definition. */
const workGetsItsDefinition = ofEachWork(({ input }, { executionId }, { tasks, definition, end }) => {
  if (definition === undefined) return undefined;
  const task = tasks.get(input.taskId);
  // A debounced run gets the input of one of its task's submissions. `last-input-runs` checks which one.
  const debounced =
    task?.debounceMs === undefined ? [] : submissionsOf(end.setup).filter((one) => one.task.id === task.id);
  const executors = [definition.executor, ...versionsFor(task), ...debounced.map((one) => one.task.executor)];
  if (!executors.some((one) => plainEqual(withExpandedInput(input).executor, one)))
    return 'got a different executor or input than was submitted';
  if (input.heartbeatMs !== definition.heartbeatMs) return `got the heartbeat interval ${input.heartbeatMs}`;
  const isCapped = hasDeadline(executionId) && input.timeoutMs < definition.timeoutMs;
  return input.timeoutMs === definition.timeoutMs || isCapped ? undefined : `got a timeout of ${input.timeoutMs} ms`;
});

/** An attempt is aborted soon after its timeout, and abandoned after the grace period. */
const overdueWorkIsStopped = ofEachWork((work, _run, evidence) => {
  const { input, startedMs, abortedMs = Infinity, endedMs } = work;
  const { end, excuses } = evidence;
  const lastMs = Math.min(endedMs, end.simulatedMs);
  const allowedMs = OVERDUE_GRACE_MS + CLOCK_SLACK_MS;
  if (excuses('stalled node', hasStalled(work, evidence))) return undefined;
  if (lastMs - abortedMs > (optionsOf(end.setup).abortGraceMs ?? 0) + allowedMs)
    return 'was not abandoned after its grace period';
  const tookMs = Math.round(Math.min(lastMs, abortedMs) - startedMs);
  return tookMs > input.timeoutMs + allowedMs
    ? `ran for ${tookMs} ms with a timeout of ${input.timeoutMs} ms`
    : undefined;
});

/**
 * An attempt that snoozes (asks to run again later) restarts with the same attempt number, and not before the requested
 * delay has passed.
 */
function snoozesWait(_setup: Setup, shared: Shared): Monitor {
  const log = shared.the(RunLog);
  const check = ({ executionId, works, snoozes }: LoggedRun): string | undefined =>
    firstViolation(snoozes, ({ input, startedMs, result }) => {
      const later = [...works, ...snoozes].filter(
        (next) => next.input.attempt === input.attempt && next.input.fencingToken > input.fencingToken,
      );
      const earlyMs =
        startedMs +
        input.simulate.minDurationMs +
        (result?.snoozeMs ?? 0) -
        Math.min(...later.map((next) => next.startedMs));
      return earlyMs > clockErrorMs(log) ? `${executionId} woke ${Math.round(earlyMs)} ms too early` : undefined;
    });
  return { end: () => firstViolation(log.all(), check) };
}

/** A partitioned worker stops its work before another worker starts the next attempt, for any lease length. */
const attemptsDoNotOverlap = ofEachWork((work, { works }, evidence) => {
  const { input, endedMs } = work;
  const next = works.find((other) => other.input.attempt > input.attempt);
  if (next === undefined || evidence.excuses('stalled', hasStalled(work, evidence))) return undefined;
  if (endedMs <= next.startedMs + CLOCK_SLACK_MS) return undefined;
  return `was still running when ${next.node} started attempt ${next.input.attempt} at ${Math.round(next.startedMs)} ms`;
});

/** An attempt stops running once its run has ended. */
const endedRunsStopTheirWork = ofEachWork(({ node, endedMs }, { states }, { end, excuses }) => {
  const last = states.at(-1);
  if (last === undefined || !isTerminal(last.state)) return undefined;
  if (excuses('node not healed', !end.core.includes(node)) || endedMs < Infinity) return undefined;
  const sinceMs = Math.round(end.simulatedMs - last.seenMs);
  return sinceMs > DUE_BEFORE_END_MS ? `is still running ${sinceMs} ms after the run became ${last.state}` : undefined;
});

/**
 * The number of attempts running at the same simulated time never exceeds their concurrency limit. An attempt counts
 * only if the store accepted its result.
 */
function limitsBoundRealWork(setup: Setup, shared: Shared): Monitor {
  const [log, tasks] = [shared.the(RunLog), tasksOf(setup)];
  const limitOf = ({ input }: Work): TaskDefinition['limit'] => tasks.get(rootRunIdOf(input.taskId))?.limit;
  return withExemptions((excuses) => ({
    end() {
      const finished = log
        .all()
        .flatMap(({ works }) => works.filter((work) => !excuses('result not stored', !work.result || !work.report)));
      const limits = new Map(finished.map(limitOf).map((limit) => [limit?.key, limit?.atOnce ?? Infinity]));
      return firstViolation(limits, ([key, atOnce]) => {
        if (atOnce === Infinity) return undefined;
        const spans = finished
          .filter((work) => limitOf(work)?.key === key)
          .map(({ input: { executionId, simulate }, startedMs: from }) => ({
            executionId,
            from,
            to: from + simulate.minDurationMs,
          }));
        const tooMany = findTooMany(spans, atOnce, (ms) => `${Math.round(ms)} ms`);
        return tooMany && `limit ${key}: ${tooMany}`;
      });
    },
  }));
}

/**
 * Adds properties about the attempts that actually ran, as opposed to what the store says about them. Members must be
 * started with `observesWork`.
 */
export function withRealWorkProperties(properties: Properties, runsEndOnce: boolean): Properties {
  const always = {
    ...properties.always,
    'work-starts-when-due': workStartsWhenDue,
    'work-gets-its-definition': workGetsItsDefinition,
    'overdue-work-is-stopped': overdueWorkIsStopped,
  };
  if (!runsEndOnce) return { ...properties, always };
  return {
    ...properties,
    always: {
      ...always,
      'retries-follow-policy': retriesFollowPolicy,
      'snoozes-wait': snoozesWait,
      'outcomes-match-work': outcomesMatchWork,
      'attempts-do-not-overlap': attemptsDoNotOverlap,
      'limits-bound-real-work': limitsBoundRealWork,
    },
    eventually: { ...properties.eventually, 'ended-runs-stop-their-work': endedRunsStopTheirWork },
  };
}
