import { plainEqual } from '../../../protocols/store/index.js';
import { isPlain } from '../../../runtime/schema/data.js';
import { isTerminal, LIMITS } from '../../../scheduler/index.js';
import type { Properties } from '../../../sim/index.js';
import { optionsOf } from '../drawn-options.js';
import { statesAfterCancellation } from './cancelled-runs.js';
import { ofEachOperation, ofEachResponse, wasRefused, type Evidence, type Operation } from './operation-log.js';
import { keysLastTheirTime, keysLastWhileOpen } from './reusable-keys.js';
import { clockErrorMs, stateBefore, type LoggedRun } from '../run-log.js';
import { TRACEPARENT } from '../workloads/client-workload.js';
import { tasksOf } from '../workloads/workload.js';
import { whyNotKept, submittedRunId, type RunRecord } from '../../../scheduler/model/index.js';
import { firstViolation } from '../../watching.js';

/** A result with more characters than this may be too large to be stored together with the task's definition. */
const ALWAYS_KEPT_LENGTH = 100_000;

/** Valid requests are served and invalid ones are rejected. */
const responsesAreAsExpected = ofEachOperation(({ expected, answers: [answer] }) => {
  if (expected === undefined || answer === undefined || [...expected, 'scheduler-failed'].includes(answer.type))
    return undefined;
  return `got ${JSON.stringify(answer).slice(0, 300)} instead of ${expected.join(' or ')}`;
});

function isSameSubmission({ request }: Operation, { request: other }: Operation): boolean {
  if (request.type !== 'submit' || other.type !== 'submit') return false;
  return request.task.id === other.task.id && request.submissionId === other.submissionId;
}

/** A submitted task never runs if every response to the submission said that it was not accepted. */
const refusedSubmissionsNeverRun = ofEachOperation((operation, { runs, operations }) => {
  const { request } = operation;
  if (request.type !== 'submit' || !wasRefused(operation)) return undefined;
  if (!operations.every((other) => !isSameSubmission(operation, other) || wasRefused(other))) return undefined;
  const run = runs.get(submittedRunId(request.task.id, request.submissionId));
  return run && `was refused with ${JSON.stringify(operation.answers[0])}, but ${run.executionId} exists`;
});

/**
 * Of all responses that name the same run, at most one has `isDuplicate: false`. Without a dedupe key, the returned run
 * id must be the one derived from the submission's own id.
 */
const duplicatesAreReported = ofEachResponse('submit', (operation, { runs, operations }) => {
  const { request, answers } = operation;
  const [answer] = answers;
  if (answer?.type !== 'accepted' || answer.executionId === '' || runs.wasReused(answer.executionId)) return undefined;
  const own = submittedRunId(request.task.id, request.submissionId);
  if (request.task.dedupeKey === '' && answer.executionId !== own) return `returned ${answer.executionId}`;
  const created = ({ answers: [other] }: Operation): boolean =>
    other?.type === 'accepted' && other.executionId === answer.executionId && !other.isDuplicate;
  const isSecond = created(operation) && operations.some((other) => other !== operation && created(other));
  return isSecond ? `created ${answer.executionId}, and so did another submission` : undefined;
});

/** An attempt receives the trace context from the submission that created its run. */
const tracesReachTheWork = ofEachResponse('submit', (operation, { runs }) => {
  const [answer] = operation.answers;
  if (answer?.type !== 'accepted' || answer.isDuplicate) return undefined;
  const { trace } = operation.request;
  const sent = trace?.traceparent === TRACEPARENT ? trace : null;
  return firstViolation(runs.get(answer.executionId)?.works ?? [], ({ input: { trace: got = null } }) =>
    plainEqual(got, sent) ? undefined : `ran with the trace ${JSON.stringify(got)}`,
  );
});

/**
 * A run ends as CANCELLED if a cancellation succeeded, except for the sagas in `statesAfterCancellation`. It does not end
 * as CANCELLED if every cancellation definitely failed.
 */
const cancellationsAreReported = ofEachOperation((operation, { runs, operations, setup }) => {
  const { request, answers, askedMs } = operation;
  if (request.type !== 'cancel') return undefined;
  const [answer] = answers;
  const run = runs.get(request.executionId);
  const last = run?.states.at(-1);
  if (answer?.type === 'cancelled' && last !== undefined) {
    const parts = runs.all().filter(({ executionId }) => executionId.startsWith(`${request.executionId}+`));
    const states = statesAfterCancellation(parts, tasksOf(setup), optionsOf(setup).abortGraceMs);
    if (!states.includes(last.state)) return `succeeded, but the run is ${last.state}`;
  }
  const isOver = answer?.type === 'not-cancelled' && answer.isOpen !== true && stateBefore(run, askedMs) !== undefined;
  if (isOver && !isTerminal(last!.state)) return `reported that the run had ended, but it is ${last!.state}`;
  // Only `scheduler-failed` can prove that a request did not cancel the run. `not-cancelled` is no proof. The API actor
  // may have cancelled the run, missed the store's response, and retried. The retry then finds the run already
  // cancelled.
  const isDenied = (other: Operation): boolean => wasRefused(other) && other.answers[0]?.type === 'scheduler-failed';
  const all = operations.filter((other) => plainEqual(other.request, request));
  return last?.state === 'CANCELLED' && all.every(isDenied)
    ? 'reported a definite failure, but the run is CANCELLED'
    : undefined;
});

/** Whether retention may have removed a run by this simulated time. */
export function mayBeRemoved(run: LoggedRun, atMs: number, { setup, runs }: Evidence): boolean {
  const { retentionMs, retentionLeastMs, retentionCount, retentionBytes } = optionsOf(setup);
  const last = run.states.at(-1);
  if (last === undefined || !isTerminal(last.state)) return false;
  const errorMs = clockErrorMs(runs);
  // A paused worker can start a stale attempt after the run has ended.
  const endedMs = run.works.findLast(({ startedMs }) => startedMs <= last.seenMs)?.startedMs ?? 0;
  if (atMs - endedMs + errorMs >= retentionMs) return true;
  if (atMs - endedMs + errorMs < retentionLeastMs) return false;
  const mayBeNewer = ({ states }: LoggedRun): boolean => (states.at(-1)?.seenMs ?? Infinity) + errorMs >= endedMs;
  const hasStarted = ({ works }: LoggedRun): boolean => (works.at(-1)?.startedMs ?? 0) <= atMs;
  const isBoundByBytes = retentionBytes < 1_000_000;
  return isBoundByBytes || runs.count((other) => mayBeNewer(other) && hasStarted(other)) > retentionCount;
}

/** Returns a number that increases with each state transition of a run, so that two states can be ordered. */
function progressOf({ state, attempt }: Pick<RunRecord, 'state' | 'attempt'>): number {
  return isTerminal(state) ? Infinity : 2 * attempt + Number(state === 'PENDING');
}

/** Compares a run as shown in an API response with the store's history and with the attempts that actually ran. */
export function findMisreported(shown: RunRecord, askedMs: number, { runs }: Evidence): string | undefined {
  const { executionId, state, attempt, history, result } = shown;
  const run = runs.get(executionId);
  const known = stateBefore(run, askedMs);
  if (known !== undefined && progressOf(shown) < progressOf(known)) {
    return `shows ${executionId} as ${state} in attempt ${attempt}, but it was ${known.state} in attempt ${known.attempt} before`;
  }
  return firstViolation(run?.works ?? [], ({ input, node, report, result: real }) => {
    const entry = history[input.attempt - 1];
    if (entry === undefined) return undefined;
    const what = `attempt ${input.attempt} of ${executionId}`;
    if (entry.worker !== node) return `shows ${what} on ${entry.worker}, but it ran on ${node}`;
    if (report === undefined || real === undefined) return undefined;
    if (entry.outcome !== report.outcome) return `shows ${what} as ${entry.outcome} instead of ${report.outcome}`;
    if (!real.ok)
      return entry.detail !== '' && real.error.startsWith(entry.detail)
        ? undefined
        : `shows the wrong error for ${what}`;
    const fits = isPlain(real.value, LIMITS.storedDepth) && JSON.stringify(real.value).length < ALWAYS_KEPT_LENGTH;
    const isRight =
      plainEqual([result, shown.resultTypes ?? null], [real.value, real.types ?? null]) ||
      (!fits && whyNotKept(result) !== undefined);
    return isRight ? undefined : `shows a different result than ${what} returned`;
  });
}

/**
 * A `show` request returns the current state and real outcome of a run. This applies until the retention policy allows
 * the run to be deleted.
 */
const runsAreShownAsTheyRan = ofEachResponse(
  'show',
  ({ request, askedMs, answeredMs, answers: [answer] }, evidence) => {
    if (answer?.type !== 'shown') return `got ${answer?.type}`;
    const { execution: record } = answer;
    if (record !== null && record.executionId !== request.executionId) return `shows ${record.executionId}`;
    // After a run is removed, only its dedupe key may remain.
    if (record !== null && record.createdMs > 0) return findMisreported(record, askedMs, evidence);
    const run = evidence.runs.get(request.executionId);
    const known = stateBefore(run, askedMs);
    return known === undefined || mayBeRemoved(run!, answeredMs, evidence)
      ? undefined
      : `found nothing, but the run was ${known.state}`;
  },
);

/** Adds properties about responses that concern a single run. */
export function withResponseProperties(properties: Properties, isLinearizable: boolean): Properties {
  const always = {
    ...properties.always,
    'responses-are-as-expected': responsesAreAsExpected,
    'refused-submissions-never-run': refusedSubmissionsNeverRun,
  };
  if (!isLinearizable) return { ...properties, always };
  return {
    ...properties,
    always: {
      ...always,
      'duplicates-are-told': duplicatesAreReported,
      'keys-last-their-time': keysLastTheirTime,
      'keys-last-while-open': keysLastWhileOpen,
      'traces-reach-the-work': tracesReachTheWork,
      'runs-are-shown-as-they-ran': runsAreShownAsTheyRan,
    },
    eventually: { ...properties.eventually, 'cancellations-are-told': cancellationsAreReported },
  };
}
