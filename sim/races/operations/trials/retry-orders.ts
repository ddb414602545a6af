// Derives the orders in which two requests overtake the first one in turn. The first overtaking makes it lose a conflict, and
// the second hits its retry. No serial order shows the retry's steps, so they are taken from a trial in which it was overtaken.
import { firstOf } from '../../../../runtime/collections/lists.js';
import { isWrite } from '../../access/conflicts.js';
import type { Start } from './deep-orders.js';
import { conflictingSteps, placeBefore, stepsOf, type Step } from './interruptions.js';
import type { Place, Polls, Trial, TrialRun } from './trial.js';

/**
 * Returns the trials that follow from a run in which the two others ran while the first operation was held. The holds before
 * writes come first.
 * @param start The serial order with the same operations.
 */
export function retryTrials(run: TrialRun, { steps, rivals }: Start, polls: Polls): readonly Trial[] {
  const { trial, resumedAt, spans } = run;
  const { operations, interruption: hold } = trial;
  if (resumedAt === undefined || hold?.kind !== 'hold') return [];
  const earlier = spans[2]!.messages.slice(0, resumedAt);
  const resumed = stepsOf(run, 2, polls).flatMap((step) => {
    const occurrence = step.place.occurrence - countOf(step.place, earlier);
    return occurrence < 1 || step.isLatePoll ? [] : { ...step, place: { ...step.place, occurrence } };
  });
  const { subject, occurrence } = hold.place;
  const held = steps.findIndex(({ place }) => place.subject === subject && place.occurrence === occurrence);
  const usual = steps.slice(held + 1);
  const retry = resumed.filter(({ place }) => place.occurrence > countOf(place, usual));
  const rivalSteps = rivals.flatMap((rival) => rival.steps.flat());
  const rankOf = ({ accesses }: Step): number => (accesses.some(isWrite) ? 0 : 1);
  const stops = conflictingSteps(retry, rivalSteps, true)
    .toSorted((a, b) => rankOf(a) - rankOf(b))
    .flatMap((step) => placeBefore(step, resumed, false) ?? []);
  // The rival that causes the retry may have been either one.
  const orders = [operations, [firstOf(operations), ...operations.slice(1).reverse()]];
  return stops.flatMap((again) => {
    const interruption = { ...hold, deep: { isNested: false, again } };
    return orders.map((order) => ({ operations: order, isAcross: false, interruption }));
  });
}

function countOf({ subject }: Place, sent: readonly { readonly place: Place }[]): number {
  return sent.filter(({ place }) => place.subject === subject).length;
}
