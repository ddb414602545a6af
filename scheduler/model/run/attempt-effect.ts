import { withLastAttempt, type Attempt, type RunRecord } from './records.js';

/*
 * Records whether an unsuccessful attempt may have had its side effect. If so, a saga compensates the step. The
 * worker stores this in `Attempt.mayHaveHappened`. A stored or archived attempt without that field has it in the wording
 * of `detail`. No other file may parse those strings.
 */

/** The `detail` message of a prefetched attempt that its worker returned without starting it. */
export const GIVEN_BACK = 'prefetched, and given back before it began';

const CUT_OFF: readonly Attempt['outcome'][] = Object.freeze(['timed-out', 'lost', 'handed-over']);

const LEGACY_UNCERTAIN =
  /^(no answer: |ended by |the function has run, but its result cannot be kept: |answered 50[24]\b|exit code (129|130|131|134|137|139|143)(?!\d))/;

/** False if the attempt never started, never sent its request, or threw `PermanentFailure`. */
export function mayHaveHappened(attempt: Attempt): boolean {
  return attempt.mayHaveHappened ?? readLegacyDetail(attempt);
}

/** How clients and gateways say that they have stopped waiting, while the server may still be working. */
const NO_RESPONSE =
  /time(d |d-|d_|d)?out|deadline.exceeded|aborted|ECONNRESET|EPIPE|hang up|other side closed|connection|socket|network|terminated|fetch failed|gateway|unavailable|conflict|in progress|no answer: |answered 5|\b(40[89]|499|50[234]|52\d)\b/i;

/** Whether the text of an error says that a request got no response. The frames of a stack trace do not count. */
export function reportsNoResponse(text: string): boolean {
  return NO_RESPONSE.test(text.replaceAll(/^\s+at .*/gm, ''));
}

/** Whether an attempt ended without a response, so that its request may still be on its way. */
export function wasCutOff(run: RunRecord): boolean {
  const { task, history } = run;
  // A durable run waits for the requests of its own steps.
  if (task.durable === true) return false;
  // A handler may snooze because its request got no response.
  if (hasSnoozed(run)) return true;
  const lacksResponse = ({ outcome, detail, isCutOff }: Attempt): boolean =>
    CUT_OFF.includes(outcome) || (outcome === 'failed' && (isCutOff ?? reportsNoResponse(detail)));
  return history.some((attempt) => lacksResponse(attempt) && mayHaveHappened(attempt));
}

/** Whether the handler has been called and has snoozed. An amendment is stored as a snooze too, but calls nothing. */
export function hasSnoozed({ snooze }: RunRecord): boolean {
  return snooze !== undefined && snooze.isUnstarted !== true;
}

export function wasGivenBack(attempt: Attempt): boolean {
  return attempt.outcome === 'handed-over' && !mayHaveHappened(attempt);
}

/** Whether a waiting run has been started before. Snoozes are checked separately, as they are not in the history. */
export function hasStarted({ snooze, history }: RunRecord): boolean {
  return snooze !== undefined || !history.every(wasGivenBack);
}

/** Records whether the last failed attempt may have had its side effect. */
export function withEffect(run: RunRecord, isUncertain: boolean): RunRecord {
  return withLastAttempt(run, { mayHaveHappened: isUncertain });
}

function readLegacyDetail({ outcome, detail }: Attempt): boolean {
  if (outcome === 'failed') return LEGACY_UNCERTAIN.test(detail);
  return outcome !== 'handed-over' || detail !== GIVEN_BACK;
}
