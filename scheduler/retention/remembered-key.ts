import { OLDEST_VERSION } from '../model/cluster-versions.js';
import { DEFAULT_RETRY, DEFAULT_SIMULATE, hasReusableKey } from '../model/task.js';
import { DEFAULT_LEASE_MS, DEFAULT_TIMEOUT_MS } from '../model/fields.js';
import { isRememberedKey, mayHaveKeptEffects, KEPT_EFFECTS, reasonOf } from '../model/run/run.js';
import { dedupedRunId, rootRunIdOf, submittedRunId, taskIdOf } from '../model/run/ids.js';
import type { RunRecord } from '../model/run/records.js';
import type { SchedulerOptions } from '../options.js';
import type { EndedRun } from '../store/ended-runs.js';
import { bytesOfValue } from '../model/values/opaque.js';
import { storedValue, typedResult } from '../model/values/value-types.js';

/**
 * When retention deletes a run's history, it can leave a dedupe marker so that a repeated submission is still
 * recognised. The marker is a run record under the same key, and keeps only the final state. A run that is removed within
 * `retentionLeastMs` always leaves such a record, called its receipt, because its submission may still be resent.
 */

/** A marker has no field for its expiry. It expires this long after its `finishedMs`, which is set accordingly. */
const EXPIRY_OFFSET_MS = 86_400_000;

/** The prefix of submission ids that are derived from a definition. The same id is submitted again at every restart. */
const DEFINITION = 'definition-';

/**
 * True if the same submission can arrive again after the run's history is deleted. The ids of ticks, steps and
 * one-off requests never repeat.
 */
export function isToBeRemembered(runId: string): boolean {
  // Retention asks this for every run, and most have neither kind of id.
  const mayBe = runId.includes('~') || runId.includes(DEFINITION);
  if (!mayBe || rootRunIdOf(runId) !== runId) return false;
  const id = taskIdOf(runId);
  return runId.startsWith(dedupedRunId(id, '')) || runId.startsWith(submittedRunId(id, DEFINITION));
}

/** Whether the run's record must be read to decide whether it leaves a marker. */
export function mayLeaveMarker({ executionId, isDurable }: EndedRun): boolean {
  return isToBeRemembered(executionId) || (isDurable && isRetryId(executionId));
}

function isRetryId(runId: string): boolean {
  return /=(resumed|retry)-[\da-f]{32}$/.test(runId);
}

/**
 * How long after its end a run's marker lasts, or 0 if it leaves none. A durable run's key leads to its latest retry,
 * whose state tells the sender of a late signal whether to refund. So that retry leaves a marker too.
 */
export function markerMsOf(run: RunRecord, options: SchedulerOptions): number {
  const { executionId, task } = run;
  const holdsKey = task.durable === true && task.dedupeKey !== '' && !hasReusableKey(task) && isRetryId(executionId);
  return holdsKey || isToBeRemembered(executionId) ? keyMsOf(run, options) : 0;
}

/**
 * A submission with a forgotten key starts a run with the old idempotency keys. Services would then skip a charge that
 * the first run has refunded, and the order would ship. So such a key is kept this many times longer.
 */
export const REVERSED_KEY_FACTOR = 100;

/** Whether a run may have reversed some of its effects: it says so, or has steps and has not succeeded. */
function mayBeReversed({ state, task, steps, isKeptLonger }: RunRecord): boolean {
  return isKeptLonger ?? (state !== 'SUCCEEDED' && (task.durable === true || steps !== undefined));
}

/** How long after its end a run's dedupe key is remembered. */
export function keyMsOf(run: RunRecord, { dedupeKeyMs }: SchedulerOptions): number {
  return mayBeReversed(run) ? REVERSED_KEY_FACTOR * dedupeKeyMs : dedupeKeyMs;
}

/**
 * Builds the stub that replaces a deleted run, so that a repeated submission is still recognised. Nodes delete a stub
 * one day after its `finishedMs`, so that field is shifted to make the stub last `keepMs`.
 */
export function rememberedKey(run: RunRecord, keepMs: number, clusterVersion?: number): RunRecord {
  const { executionId, task, state, finishedMs } = run;
  // A duplicate can still ask for the result, and would take null for the real one.
  const hadResult = state === 'SUCCEEDED' && (run.result !== null || run.steps !== undefined);
  return {
    executionId,
    task: {
      id: task.id,
      description: '',
      schedule: { kind: 'now' },
      executor: { kind: 'function', name: '', input: null },
      retry: DEFAULT_RETRY,
      timeoutMs: DEFAULT_TIMEOUT_MS,
      leaseMs: DEFAULT_LEASE_MS,
      dedupeKey: '',
      simulate: DEFAULT_SIMULATE,
    },
    generation: 0,
    nominalMs: 0,
    state,
    createdMs: 0,
    notBeforeMs: 0,
    attempt: 0,
    claim: null,
    history: [],
    result: hadResult ? { notKept: 'the run has expired' } : null,
    finishedMs: finishedMs + keepMs - EXPIRY_OFFSET_MS,
    // An older member cannot read these marks.
    ...(clusterVersion !== OLDEST_VERSION && {
      ...(isToBeRemembered(executionId) && mayBeReversed(run) && { isKeptLonger: true }),
      ...(state !== 'SUCCEEDED' && mayHaveKeptEffects(run) && { leftEffects: KEPT_EFFECTS }),
    }),
  };
}

const RECEIPT_RESULT_BYTES = 256;
/** A failed run has no result, so its reason can use that space, at two bytes per character. */
const REASON_LENGTH = RECEIPT_RESULT_BYTES / 2;
const REASON_START_LENGTH = 80;

/** A caller may not have asked for the outcome yet, so a receipt keeps a small result or a short failure reason. */
export function receiptOf(run: RunRecord, options: SchedulerOptions, clusterVersion?: number): RunRecord {
  const { result, resultTypes, steps } = run;
  const isKept = steps === undefined && bytesOfValue(storedValue(result, resultTypes)) <= RECEIPT_RESULT_BYTES;
  const kept = isKept ? typedResult(result, resultTypes) : { result: { notKept: 'the store needed the space' } };
  const reason = shortReasonOf(run);
  const marker = rememberedKey(run, rememberedForMs(run, options), clusterVersion);
  return Object.assign(marker, kept, reason === undefined ? {} : { reason });
}

/** Cuts a long reason in the middle, because its end says how the compensation went. */
function shortReasonOf({ state, undo, history }: RunRecord): string | undefined {
  const last = history.at(-1);
  if (last === undefined || (state !== 'FAILED' && undo?.state !== 'UNDO_FAILED')) return undefined;
  const reason = reasonOf(last);
  if (reason.length <= REASON_LENGTH) return reason;
  const endLength = REASON_LENGTH - REASON_START_LENGTH - 1;
  return `${reason.slice(0, REASON_START_LENGTH)}…${reason.slice(-endLength)}`.replace(/\p{Surrogate}/gu, '');
}

/** How long after its end a removed run must still be recognised. */
function rememberedForMs(run: RunRecord, options: SchedulerOptions): number {
  return Math.max(markerMsOf(run, options), options.retentionLeastMs);
}

/**
 * Whether a record stands for a run that ended within `retentionLeastMs`.
 * @param measuredMs When the run ended, measured with the monotonic clock (cluster time).
 */
export function isRecentReceipt(
  record: RunRecord,
  options: SchedulerOptions,
  nowMs: number,
  measuredMs: number,
): boolean {
  if (!isRememberedKey(record)) return false;
  if (measuredMs >= nowMs - options.retentionLeastMs) return true;
  const endedMs = forgottenMs(record) - rememberedForMs(record, options);
  // A marker that was written under a longer `dedupeKeyMs` seems to have ended days from now.
  return endedMs >= nowMs - options.retentionLeastMs && endedMs < nowMs + EXPIRY_OFFSET_MS / 2;
}

/** When a finished run was created. A marker knows only when its run ended. */
export function latestCreatedMs(record: RunRecord, options: SchedulerOptions): number {
  if (!isRememberedKey(record)) return record.createdMs;
  return forgottenMs(record) - rememberedForMs(record, options);
}

export function forgottenMs({ finishedMs }: RunRecord): number {
  return finishedMs + EXPIRY_OFFSET_MS;
}
