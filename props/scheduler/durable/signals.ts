import { DURABLE_LIMITS } from '../../../scheduler/durable/index.js';
import { isTerminal } from '../../../scheduler/index.js';
import { taskIdOf } from '../../../scheduler/model/index.js';
import type { Monitor, Setup } from '../../../sim/index.js';
import { submissionIsOneRun } from '../effects.js';
import { isStepRetry } from './script.js';
import { factOf } from '../facts.js';
import { clockErrorMs } from '../run-log.js';
import { submissionsOf, tasksOf } from '../workloads/workload.js';
import { isLongAgo, ofEachRun, type ScriptedRun } from './script-log.js';
import { optionsOf } from '../drawn-options.js';
import { firstViolation } from '../../watching.js';

/** A resent submission stays a duplicate of the same run for this long. */
const RETRY_WINDOW_MS = 120_000;

/** Lists the signal in each distinct record. A record that was copied for a retry counts once. */
function receivedSignals(runs: readonly ScriptedRun[]): readonly string[] {
  const received = runs
    .flatMap(({ attempts }) => attempts.flatMap(({ records }) => records))
    .flatMap(({ signal, token, index }) => (signal === undefined ? [] : [[`${token} ${index}`, signal] as const]));
  return [...new Map(received).values()];
}

/** Every attempt that starts after a signal was confirmed finds it in the inbox, unless an attempt has consumed it. */
export const signalsAreNotLost = ofEachRun(({ attempts, accepted }) => {
  // Until the last attempt has read the journal, the signal may be in a record that no attempt knows.
  if (attempts.at(-1)?.loaded === undefined) return undefined;
  return firstViolation(accepted, ([signal, acceptedMs]) => {
    const consumer =
      attempts.flatMap(({ records }) => records).find((record) => record.signal === signal)?.token ?? Infinity;
    // An attempt that has appended a record was not yet fenced when it read the inbox.
    const blind = attempts.find(
      ({ token, startedMs, loaded, records }) =>
        startedMs > acceptedMs &&
        loaded?.signals.includes(signal) === false &&
        (consumer === Infinity || (token <= consumer && records.length > loaded.length)),
    );
    return (
      blind &&
      `signal ${signal} was confirmed at ${Math.round(acceptedMs)} ms, but token ${blind.token} did not find it`
    );
  });
});

export const signalsArriveOnce = ofEachRun((run, { log, end, ofTask, excuses }) => {
  // A clock that jumps this far makes the record of a signal expire while the client is still retrying.
  const keptMs = ofTask.length > 1 ? RETRY_WINDOW_MS - end.simulatedMs : DURABLE_LIMITS.signalRetryMs;
  if (excuses('clock jump', clockErrorMs(log) > keptMs)) return undefined;
  const lists = [
    receivedSignals(ofTask),
    ofTask.flatMap(({ accepted }) => [...accepted.keys()]),
    ...run.attempts.map(({ loaded, records }) => [
      ...records.slice(0, loaded?.length).flatMap(({ signal }) => signal ?? []),
      ...(loaded?.signals ?? []),
    ]),
  ];
  const twice = lists.flatMap((list) => list.filter((signal, at) => list.indexOf(signal) !== at))[0];
  return twice && `signal ${twice} was delivered twice`;
});

/** A run receives a signal after all the signals that it had been given before that one was sent. */
export const signalsKeepTheirOrder = ofEachRun((run, { sentMs }) => {
  const received = receivedSignals([run]);
  return firstViolation(received.entries(), ([at, later]) =>
    firstViolation(run.accepted, ([earlier, acceptedMs]) =>
      acceptedMs < sentMs.get(later)! && !received.slice(0, at).includes(earlier)
        ? `signal ${later} overtook ${earlier}, which was confirmed first`
        : undefined,
    ),
  );
});

/** If a run succeeds without reading a signal, the signal is reported. One that came with a free key starts a new run. */
export const unreadSignalsAreHandled = ofEachRun(
  ({ executionId, accepted, isReportedUnread }, { log, end, ofTask, excuses }) => {
    const ends = log.all().flatMap(({ states }) => (states[0]?.taskId === taskIdOf(executionId) ? states.at(-1)! : []));
    const isOver = ends.every(({ state, seenMs }) => isTerminal(state) && isLongAgo(seenMs, end));
    if (excuses('not over', !isOver) || log.get(executionId)?.states.at(-1)?.state !== 'SUCCEEDED') return undefined;
    // A clock that jumps this far lets retention delete the run before the conductor has looked at it.
    if (excuses('clock jump', clockErrorMs(log) > optionsOf(end.setup).retentionMs / 2)) return undefined;
    const received = receivedSignals(ofTask);
    return firstViolation(accepted.keys(), (signal) => {
      if (received.includes(signal)) return undefined;
      if (submissionsOf(end.setup).some(({ submissionId, task }) => submissionId === signal && task.dedupeWhileOpen))
        return `signal ${signal} came with a submission, but no run has received it`;
      return isReportedUnread ? undefined : `signal ${signal} was neither received nor reported`;
    });
  },
);

/**
 * A submission whose signal finds the holder of its key ended moves on to the next run. So only the runs that it
 * creates count, and `signalsArriveOnce` checks the rest.
 */
export function submissionCreatesOneRun(setup: Setup): Monitor {
  const [tasks, monitor] = [tasksOf(setup), submissionIsOneRun()];
  return {
    ...monitor,
    observe(record) {
      const { taskId = '', executionId = '', isDuplicate } = factOf(record, 'task-accepted') ?? {};
      const { dedupeKey = '', dedupeWhileOpen } = tasks.get(taskId) ?? {};
      // A retry takes over its run's key, so a late copy of the submission gets the retry.
      const hasNewHolder = dedupeWhileOpen === true || (dedupeKey !== '' && isStepRetry(executionId));
      return isDuplicate && hasNewHolder ? undefined : monitor.observe?.(record);
    },
  };
}
