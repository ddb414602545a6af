// Derives the orders in which two requests overtake the first one in turn. The first overtaking makes it lose a conflict, and
// the second hits its retry. No serial order shows the retry's steps, so they are taken from a trial in which it was overtaken.
import { firstOf } from '../../../../runtime/collections/lists.js';
import type { Start } from './deep-orders.js';
import { conflictingSteps, stepsOf, type Step } from './interruptions.js';
import type { Polls, Trial, TrialRun } from './trial.js';

/** The conflicts of a retry at which it is held. A loop of retries repeats the same few. */
const STOPS_MAX = 3;

/**
 * Returns the trials that follow from a run in which the two others ran while the first operation was held.
 * @param start The serial order with the same operations.
 */
export function retryTrials(run: TrialRun, { steps, rivals }: Start, polls: Polls): readonly Trial[] {
  const { trial, resumedAt, spans } = run;
  const { operations, interruption: hold } = trial;
  if (resumedAt === undefined || hold?.kind !== 'hold') return [];
  const resumed = spans[2]!.messages.slice(resumedAt).map(({ place }) => place);
  const sinceResuming = ({ place }: Step): number =>
    resumed.slice(0, resumed.indexOf(place) + 1).filter(({ subject }) => subject === place.subject).length;
  const held = steps.findIndex(
    ({ place }) => place.subject === hold.place.subject && place.occurrence === hold.place.occurrence,
  );
  const usual = steps.slice(held + 1);
  const isRetry = (step: Step): boolean =>
    sinceResuming(step) > usual.filter(({ place }) => place.subject === step.place.subject).length;
  const retry = stepsOf(run, 2, polls).filter((step) => !step.isLatePoll && isRetry(step));
  const rivalSteps = rivals.flatMap((rival) => rival.steps.flat());
  const stops = conflictingSteps(retry, rivalSteps, true).slice(0, STOPS_MAX);
  // The rival that causes the retry may have been either one.
  const orders = [operations, [firstOf(operations), ...operations.slice(1).reverse()]];
  return stops.flatMap((step) => {
    const again = { ...step.place, occurrence: sinceResuming(step) };
    const interruption = { ...hold, deep: { isNested: false, again } };
    return orders.map((order) => ({ operations: order, isAcross: false, interruption }));
  });
}
