import { assert } from '../../../runtime/assert.js';
import { isPlain, type Plain } from '../../../runtime/schema/data.js';
import type { Random } from '../../../runtime/ports.js';
import { LIMITS } from '../limits.js';
import type { TaskDefinition } from '../task.js';
import { DEFAULT_LEASE_MS } from '../fields.js';
import { isRemoteWorker } from '../worker-messages.js';
import { isSnoozing } from './snooze.js';
import { retryDelayMs, untilRetryMs, type RetryAdvice } from '../retry/backoff.js';
import { isDone, openRunsOf, shortened, type StepRun } from '../workflow/steps.js';
import { hasFinalStep, hasUndo, stepsIn, withoutFields } from '../workflow/sub-workflows.js';
import { forbidsOverlap } from '../task.js';
import type { LeftEffects } from '../durable/protocol.js';
import { anyKeepsEffects, isAnyToUndo } from '../workflow/tree.js';
import type { Attempt, AttemptOutcome, Claim, RunRecord, RunState } from './records.js';
import { GIVEN_BACK } from './attempt-effect.js';
import { attemptsSpent, hasHandOversLeft, isHandOverFree } from './hand-over.js';
import { typedResult, type ValueTypes } from '../values/value-types.js';

/** The allowed state transitions of a run. RUNNING to PENDING is a retry. */
const TRANSITIONS: Readonly<Record<RunState, readonly RunState[]>> = Object.freeze({
  PENDING: ['RUNNING', 'CANCELLED'],
  RUNNING: ['PENDING', 'SUCCEEDED', 'FAILED', 'CANCELLED'],
  SUCCEEDED: [],
  FAILED: [],
  CANCELLED: [],
});

export function mayFollow(from: RunState, to: RunState): boolean {
  return TRANSITIONS[from].includes(to);
}

export function isTerminal(state: RunState): boolean {
  return TRANSITIONS[state].length === 0;
}

export interface NewRun {
  readonly executionId: string;
  readonly task: TaskDefinition;
  readonly generation: number;
  readonly nominalMs: number;
  readonly createdMs: number;
  readonly notBeforeMs: number;
}

export function newRun(fields: NewRun): RunRecord {
  const { executionId, task, generation, nominalMs, createdMs, notBeforeMs } = fields;
  // Lists each field, because V8 is about 100 times slower at spreading an object and then adding fields.
  return {
    executionId,
    task,
    generation,
    nominalMs,
    createdMs,
    notBeforeMs,
    state: 'PENDING',
    attempt: 0,
    claim: null,
    history: [],
    result: null,
    finishedMs: 0,
  };
}

/** Starts the next attempt on the worker in `claim`. */
export function claimed(run: RunRecord, claim: Claim): RunRecord {
  assertMayFollow(run, 'RUNNING');
  if (run.deadlineMs !== undefined) run = withTimeLeft(run, run.deadlineMs - claim.claimedMs);
  return { ...run, state: 'RUNNING', attempt: run.attempt + 1, claim };
}

/** Caps the attempt's timeout, so that the worker stops it at the deadline even if no cancellation arrives. */
export function withTimeLeft(run: RunRecord, leftMs: number): RunRecord {
  const { task } = run;
  return { ...run, task: { ...task, timeoutMs: Math.max(1, Math.min(task.timeoutMs, leftMs)) } };
}

export function succeeded(run: RunRecord, atMs: number, value: Plain, types?: ValueTypes): RunRecord {
  const { storedDepth } = LIMITS;
  const result = isPlain(value, storedDepth)
    ? typedResult(value, types)
    : { result: { notKept: `the result is nested more than ${storedDepth} levels deep` } };
  return { ...ended(run, 'SUCCEEDED', 'succeeded', atMs, ''), ...result };
}

/**
 * Ends an unsuccessful attempt. The run returns to PENDING with a backoff, or becomes FAILED if it cannot be retried.
 */
export function attemptFailed(
  run: RunRecord,
  outcome: Exclude<AttemptOutcome, 'succeeded' | 'cancelled'>,
  atMs: number,
  detail: string,
  random: Random,
  advice: RetryAdvice = {},
): RunRecord {
  const isFree = outcome === 'handed-over' && isHandOverFree(run);
  const { retry, durable } = run.task;
  let delayMs: number | undefined = 0;
  // The backoff slows down a durable run that crashes every worker that it gets.
  if (outcome === 'lost' && durable === true && hasHandOversLeft(run))
    delayMs = retryDelayMs(retry, run.attempt, random);
  else if (!isFree) delayMs = untilRetryMs(retry, attemptsSpent(run), advice, random);
  if (delayMs !== undefined && atMs + delayMs < (run.deadlineMs ?? Infinity))
    return { ...ended(run, 'PENDING', outcome, atMs, detail), finishedMs: 0, notBeforeMs: atMs + delayMs };
  // Only the function itself can compensate its steps, and it has not got that far.
  if (outcome !== 'lost' || durable !== true) return ended(run, 'FAILED', outcome, atMs, detail);
  const undo = { state: 'UNDO_FAILED', outcome, detail: shortened(detail) } as const;
  return { ...ended(run, 'FAILED', outcome, atMs, `${NOT_COMPENSATED} ${detail}`), undo };
}

const NOT_COMPENSATED = 'The run has lost too many workers, and was not compensated. Retry it to compensate.';

/** Whether this is the reason of such a run, or of a workflow that it has failed. Cluster version 14 has no field for it. */
export function reportsLostCompensation(reason: string): boolean {
  return reason.includes(NOT_COMPENSATED);
}

export function workerLost(run: RunRecord, atMs: number, random: Random): RunRecord {
  return attemptFailed(run, 'lost', atMs, workerGone(run), random);
}

const LEASE_REMEDY = '`leaseMs` or run the handler with `inThread()`';

/**
 * The failure message when a worker finds its own lease expired. `sinceCheckMs` is the time since it last checked the
 * lease.
 */
export function leaseNotRenewed({ attempt, task: { leaseMs } }: RunRecord, sinceCheckMs: number): string {
  // A responsive worker checks its lease at least three times per TTL.
  const wasBlocked = sinceCheckMs > Math.min(leaseMs, DEFAULT_LEASE_MS) / 2;
  const seconds = (sinceCheckMs / 1000).toFixed(1);
  const cause = wasBlocked
    ? `the event loop was blocked for about ${seconds} s and \`leaseMs\` is ${leaseMs}. Raise ${LEASE_REMEDY}`
    : `the cluster did not renew it within \`leaseMs\` (${leaseMs}). Check the worker's connection, or raise \`leaseMs\``;
  return `Attempt ${attempt} lost its lease: ${cause}.`;
}

/** The failure message when another node notices that a worker is gone. That node does not know the exact cause. */
function workerGone({ attempt, claim, task: { leaseMs } }: RunRecord): string {
  const worker = claim?.worker ?? 'unknown';
  // The lease of a remote worker comes from its session, and not from the task.
  if (isRemoteWorker(worker)) {
    return (
      `Attempt ${attempt} lost its lease: remote worker ${worker} stopped, was cut off, or had its event loop blocked. ` +
      'If the handler blocks, run it with `inThread()`.'
    );
  }
  return (
    `Attempt ${attempt} lost its lease: worker ${worker} stopped, was cut off, or had its event loop blocked, and ` +
    `\`leaseMs\` is ${leaseMs}. If the handler blocks, raise ${LEASE_REMEDY}.`
  );
}

/**
 * Requeues an attempt that never started. The run keeps its due time, and runs even if `maxAttempts` is 1.
 */
export function givenBack(run: RunRecord, atMs: number, random: Random): RunRecord {
  if (!hasHandOversLeft(run)) return attemptFailed(run, 'handed-over', atMs, GIVEN_BACK, random);
  return { ...ended(run, 'PENDING', 'handed-over', atMs, GIVEN_BACK), finishedMs: 0 };
}

/** Starts the stored reason of a cancellation that a user has asked for. Only such a cancellation can be forced. */
export const CANCELLED_BY_REQUEST = 'cancelled through';

/** Cancels a run. A running attempt may already have had its side effect. A saga first runs its compensations. */
export function cancelled(run: RunRecord, atMs: number, detail: string): RunRecord {
  if (run.state === 'RUNNING') {
    return startCompensation(run, 'cancelled', detail) ?? ended(run, 'CANCELLED', 'cancelled', atMs, detail);
  }
  assertMayFollow(run, 'CANCELLED');
  return withoutStrippedFields({ ...run, state: 'CANCELLED', finishedMs: atMs });
}

/**
 * Starts compensating an unsuccessful workflow run, which first waits until its steps have stopped. A run with an order
 * key or a point of no return, or of a schedule that forbids overlap, needs that wait even without compensations.
 * Returns undefined if the run can end now.
 */
export function startCompensation(run: RunRecord, outcome: AttemptOutcome, detail: string): RunRecord | undefined {
  if (run.undo !== undefined) return run;
  const { executor } = run.task;
  if (executor.kind !== 'workflow') return undefined;
  // A step that is still running may yet have its side effect.
  const isLeft = isAnyToUndo(executor.steps, run.steps ?? [], mayHaveHadEffect);
  const mustWait =
    (run.holdsOrderKey === true || forbidsOverlap(run.task) || executor.steps.some(hasFinalStep)) &&
    openRunsOf(run.executionId, run.steps ?? []).length > 0;
  return isLeft || mustWait ? { ...run, undo: { state: 'UNDOING', outcome, detail } } : undefined;
}

function mayHaveHadEffect(step: StepRun): boolean {
  return step.state === 'RUNNING' || isDone(step);
}

/**
 * Ends a run once its compensations have finished. The run keeps the outcome that caused them. `problem` is set if a
 * compensation failed. Even a cancelled run then fails, because somebody must reverse its effects. `note` ends the reason.
 */
export function undone(run: RunRecord, atMs: number, problem: string | undefined, note: string): RunRecord {
  const { undo, ...rest } = run;
  assert(undo !== undefined, `${run.executionId} is not being compensated`);
  const runState = undo.outcome === 'cancelled' ? 'CANCELLED' : 'FAILED';
  if (!stepsIn(run.task).some(hasUndo)) return ended(rest, runState, undo.outcome, atMs, undo.detail);
  const state = problem === undefined ? 'UNDONE' : 'UNDO_FAILED';
  const detail = `${undo.detail}; ${problem ?? 'the steps with an undo were compensated'}${note}`;
  const after: RunRecord = { ...run, undo: { ...undo, state } };
  return ended(after, problem === undefined ? runState : 'FAILED', undo.outcome, atMs, detail);
}

/** Ends a workflow without compensating it, because a step has kept its effects. `note` ends the reason. */
export function notUndone({ undo, ...run }: RunRecord, atMs: number, note: string): RunRecord {
  assert(undo !== undefined, `${run.executionId} is not being compensated`);
  return ended(run, undo.outcome === 'cancelled' ? 'CANCELLED' : 'FAILED', undo.outcome, atMs, undo.detail + note);
}

/** Whether the record is only what a run has left behind: a receipt, or the marker of its dedupe key. */
export function isRememberedKey({ createdMs }: RunRecord): boolean {
  return createdMs === 0;
}

/** The `leftEffects` of a run that `hasKeptEffects`, and has no parent that needs their labels. */
export const KEPT_EFFECTS: LeftEffects = Object.freeze({ labels: Object.freeze([]), areKept: true });

/** Whether the run has failed on a suspicion, or has ended past a point of no return or by force. Nobody may refund it. */
export function hasKeptEffects({ leftEffects, past }: RunRecord): boolean {
  return leftEffects?.areKept === true || past?.isFinal === true;
}

/** Also true if the run has lost too many workers, and so could not say whether it is past a point of no return. */
export function mayHaveKeptEffects(run: RunRecord): boolean {
  return hasKeptEffects(run) || (run.undo?.state === 'UNDO_FAILED' && run.undo.outcome === 'lost');
}

function assertMayFollow(run: RunRecord, state: RunState): void {
  if (mayFollow(run.state, state)) return;
  assert(false, `${run.executionId}: invalid transition from ${run.state} to ${state}`);
}

function ended(run: RunRecord, state: RunState, outcome: AttemptOutcome, endedMs: number, detail: string): RunRecord {
  const { claim, attempt } = run;
  assert(claim !== null, `${run.executionId}: cannot end an attempt that has no claim`);
  const { worker, claimedMs: startedMs } = claim;
  const last: Attempt = { attempt, worker, startedMs, endedMs, outcome, detail: shortened(detail, DETAIL_LENGTH) };
  const history = withinLength([...run.history, last]);
  assert(history.length === attempt, `${run.executionId}: ${history.length} history entries for ${attempt} attempts`);
  assertMayFollow(run, state);
  const after = { ...run, state, claim: null, history, finishedMs: endedMs };
  if (state !== 'SUCCEEDED' && run.steps !== undefined && anyKeepsEffects(run.steps)) after.leftEffects = KEPT_EFFECTS;
  if (after.strippedFields === undefined || !isTerminal(state)) return after;
  const { strippedFields: _ofEarlierAttempt, ...rest } = after;
  // A worker that reports an outcome also reports what its own schema strips, and that schema may be newer.
  const isReported = run.steps === undefined && outcome !== 'lost' && outcome !== 'cancelled';
  return isReported ? rest : withoutStrippedFields(after);
}

function withoutStrippedFields(run: RunRecord): RunRecord {
  const { strippedFields, ...rest } = run;
  return strippedFields ? { ...rest, task: withoutFields(run.task, strippedFields, run.state === 'SUCCEEDED') } : run;
}

/**
 * Shrinks a record that the store rejected as too large, by dropping its result, its progress and most of its details.
 */
export function withoutDetails({ progress: _progress, resultTypes: _resultTypes, ...run }: RunRecord): RunRecord {
  const history = run.history.map((attempt) => ({ ...attempt, detail: shortened(reasonOf(attempt), 50) }));
  const notKept = "the result does not fit into the run's record together with the task";
  return { ...run, history, result: run.result === null ? null : { notKept } };
}

/** The maximum length of an attempt's detail: one line with the reason, then the end of the attempt's output. */
const DETAIL_LENGTH = 4_500;
/** The maximum total length of a run's attempt details. Beyond this, earlier attempts keep only their first line. */
const DETAILS_LENGTH = 20_000;
const REASON_LENGTH = 500;

function withinLength(history: readonly Attempt[]): readonly Attempt[] {
  let length = 0;
  const last = history.findLastIndex(({ detail }) => (length += detail.length) > DETAILS_LENGTH);
  if (last < 0) return history;
  return history.map((attempt, at) =>
    at > last ? attempt : { ...attempt, detail: shortened(reasonOf(attempt), REASON_LENGTH) },
  );
}

/** The first line of the detail: why the attempt did not succeed, without its output. */
export function reasonOf({ detail }: Attempt): string {
  const [reason = ''] = detail.split('\n', 1);
  return reason;
}

/**
 * Whether the attempt's outcome is already stored. `found` is the stored record, and `after` is the record to write.
 */
export function isSameEnd(found: RunRecord, after: RunRecord): boolean {
  if (isSnoozing(after))
    return found.snooze?.count === after.snooze?.count && found.snooze?.atMs === after.snooze?.atMs;
  const written = found.history.at(after.attempt - 1);
  const own = after.history.at(-1);
  return (
    own !== undefined &&
    written?.worker === own.worker &&
    written.endedMs === own.endedMs &&
    written.outcome === own.outcome
  );
}

export function lastOutcome(after: RunRecord): AttemptOutcome {
  const last = after.history.at(-1);
  assert(last !== undefined, `${after.executionId} was reported without an attempt`);
  return last.outcome;
}

/* The notes that end the reason of an unsuccessful run, and list what somebody may have to settle by hand. */

const NAMED_MAX = 10;
const REMAINS = ', so any effect of ';
const NOT_READ = '; it has not read ';

export const PAST_EFFECTS_NOTE: string = `; a run compensates only its current journal${REMAINS}its steps before continueAsNew remains`;

/** @param labels The steps without an `undo` of a run that has compensated others, such as `step ship`. */
export function remainingEffectsNote(labels: readonly string[]): string {
  if (labels.length === 0) return '';
  const [verb, pronoun] = labels.length === 1 ? ['has', 'it'] : ['have', 'them'];
  return `; ${listOf(labels)} ${verb} no undo${REMAINS}${pronoun} remains`;
}

/** @param labels The steps of a run that has failed without compensating. */
export function keptEffectsNote(labels: readonly string[]): string {
  return labels.length === 0 ? '' : `; the run was not compensated${REMAINS}${listOf(labels)} remains`;
}

/** @param labels The steps of an earlier run whose effects a retry has kept. */
export function unreachedEffectsNote(labels: readonly string[]): string {
  if (labels.length === 0) return '';
  return `; the retry did not reach ${listOf(labels)}${REMAINS}${labels.length === 1 ? 'it' : 'them'} remains`;
}

/** @param labels The steps without an `undo` inside children whose calls were compensated. */
export function uncoveredEffectsNote(labels: readonly string[]): string {
  return labels.length === 0 ? '' : `; check that the undo of its call has reversed ${listOf(labels)}`;
}

export function unreadSignalsNote(names: readonly string[]): string {
  return names.length === 0 ? '' : NOT_READ + listOf(names.map((name) => `signal ${JSON.stringify(name)}`));
}

export function hasLooseEnds(reason: string): boolean {
  return reason.includes(REMAINS) || reason.includes(NOT_READ);
}

/** The notes at the end of a reason, or an empty string. */
export function looseEndsOf(reason: string): string {
  const parts = reason.split(/(?=; )/);
  const first = parts.findIndex(hasLooseEnds);
  return first === -1 ? '' : parts.slice(first).join('');
}

function listOf(labels: readonly string[]): string {
  const named = labels.slice(0, NAMED_MAX).join(', ');
  return labels.length > NAMED_MAX ? `${named} and ${labels.length - NAMED_MAX} more` : named;
}
