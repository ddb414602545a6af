import type { KeyValue } from '../../../protocols/coordinator/index.js';
import type { SchedulerOptions } from '../../../scheduler/index.js';
import { forgottenMs } from '../../../scheduler/retention/index.js';
import { runIn, expiringKeyIn, KEYS, scheduleKey } from '../../../scheduler/store/index.js';
import { decode, decodeCursor, isRememberedKey, tickType } from '../../../scheduler/model/index.js';
import type { Monitor, Properties, Setup, Shared } from '../../../sim/index.js';
import { optionsOf } from '../drawn-options.js';
import { ofEachResponse, type Operation } from '../clients/operation-log.js';
import { auditedRecords } from '../places.js';
import { clockErrorMs, RunLog } from '../run-log.js';
import { firstViolation } from '../../watching.js';

/** How long an expired record may remain. It allows for several cleanup passes. */
const GRACE_MS = 8_000;

/** Returns the cluster time after which retention must remove a record. */
function expiryMsOf(entry: KeyValue, options: SchedulerOptions): number {
  const { key } = entry;
  if (key.startsWith(KEYS.ticks)) return (decode(tickType, entry)?.value.recordedMs ?? Infinity) + options.retentionMs;
  if (key.startsWith(KEYS.expiringKeys)) return (expiringKeyIn(entry)?.untilMs ?? Infinity) + options.retentionLeastMs;
  const run = key.startsWith(KEYS.doneRuns) ? runIn(entry)?.value : undefined;
  if (run === undefined) return Infinity;
  return isRememberedKey(run) ? forgottenMs(run) : run.finishedMs + options.retentionMs;
}

/**
 * After the faults are healed, the store contains no expired run, tick or dedupe key, and the number of dedupe keys is
 * within its limit.
 */
function expiredHistoryIsRemoved(setup: Setup, shared: Shared): Monitor {
  const [options, log] = [optionsOf(setup), shared.the(RunLog)];
  return {
    end: (end) =>
      firstViolation(end.core, (node) => {
        const dueMs = end.simulatedMs + log.clockOffsetMs.min - GRACE_MS;
        const entries = [...auditedRecords(end, node).values()];
        const overdue = entries.find((entry) => expiryMsOf(entry, options) < dueMs);
        return overdue && `${node} still has ${overdue.key}`;
      }),
  };
}

/** The record of a removed schedule is kept for as long as dedupe keys and ticks are kept, and is then deleted. */
const removedSchedulesExpire = ofEachResponse('change-schedule', (operation, { setup, end, runs }) => {
  const { request, answers, askedMs, answeredMs } = operation;
  if (request.change !== 'remove' || answers[0]?.type !== 'schedule-changed') return undefined;
  const { dedupeKeyMs, retentionMs } = optionsOf(setup);
  const [keptMs, errorMs] = [Math.max(dedupeKeyMs, retentionMs), clockErrorMs(runs)];
  return firstViolation(end.core, (node) => {
    const records = auditedRecords(end, node);
    const entry = records.get(scheduleKey(request.taskId));
    if (entry === undefined) {
      const isEarly = records.size > 0 && end.simulatedMs + errorMs < askedMs + keptMs;
      return isEarly ? 'had its record deleted too early' : undefined;
    }
    const isLate = end.simulatedMs - errorMs - GRACE_MS > answeredMs + keptMs && decodeCursor(entry) !== undefined;
    return isLate ? 'never had its record deleted' : undefined;
  });
});

/** A dedupe key is kept for `dedupeKeyMs`, even after its run has been removed from the history. */
const keysOutliveTheirRuns = ofEachResponse('submit', (operation, { setup, runs, operations }) => {
  const { request, answeredMs } = operation;
  const createdBy = ({ answers: [answer] }: Operation): string | undefined =>
    answer?.type === 'accepted' && !answer.isDuplicate ? answer.executionId : undefined;
  const runId = createdBy(operation);
  const { dedupeKeyMs } = optionsOf(setup);
  const isRemembered = runId?.includes('~') === true || request.submissionId.startsWith('definition-');
  if (runId === undefined || runId === '' || !isRemembered) return undefined;
  const earlier = operations.find(
    (other) =>
      other !== operation &&
      createdBy(other) === runId &&
      other.answeredMs <= answeredMs &&
      answeredMs + clockErrorMs(runs) < other.askedMs + dedupeKeyMs,
  );
  return earlier && `created ${runId} again, ${Math.round(answeredMs - earlier.askedMs)} ms after the first time`;
});

/**
 * Adds properties that check that old history is removed. `withResponseProperties` checks that history is not removed
 * too early.
 */
export function withRetentionProperties(properties: Properties, isLinearizable: boolean): Properties {
  const eventually = { ...properties.eventually, 'expired-history-is-removed': expiredHistoryIsRemoved };
  if (!isLinearizable) return { ...properties, eventually };
  return {
    ...properties,
    always: { ...properties.always, 'keys-outlive-their-runs': keysOutliveTheirRuns },
    eventually: { ...eventually, 'removed-schedules-expire': removedSchedulesExpire },
  };
}
