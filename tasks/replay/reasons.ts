import { hasLooseEnds, keptEffectsNote, looseEndsOf } from '../../scheduler/model/index.js';
import { formatFailure } from '../../service/executors/executor.js';
import { thrownDetail, thrownText } from '../../service/process/user-code.js';
import type { Deliveries } from './deliveries.js';
import type { FunctionEnd, Operation } from './operation.js';
import { labelOf } from '../../service/journal/records.js';
import { StepFailed } from '../../service/journal/step-failed.js';

/* The messages that explain why a run has failed, is waiting or is paused. */

const NAMED_MAX = 3;
/** Leaves room for the note in the first line of a failure. */
const STALE_MESSAGE_LENGTH = 140;
const WRAP_IT = 'await only the methods of run, and move other async work into run.step()';

export function failureReason(error: unknown): string {
  const step = error instanceof StepFailed ? `step ${JSON.stringify(error.step)}: ` : '';
  return formatFailure(step + thrownText(error), thrownDetail(error));
}

/**
 * The reason for a retry that has thrown an earlier run's failure again. It must not read as if the step had failed
 * twice.
 */
export function staleFailureReason(error: unknown, recorded: Operation): string {
  const note = `${labelOf(recorded)} did not run again, because the function had gone on after its failure. To run it again, name it in repeat`;
  return formatFailure(`${thrownText(error).slice(0, STALE_MESSAGE_LENGTH)} (${note})`, thrownDetail(error));
}

export function limitReason(limit: string): string {
  return `the journal has more than ${limit}; call run.continueAsNew() when run.shouldContinueAsNew is true, or split the work with run.call()`;
}

export function waitReason(waiting: Iterable<Operation>): string {
  return `waiting for ${listOf([...waiting], waitOf)}`;
}

function waitOf({ kind, step, request, started, attempts }: Operation): string {
  if (request.kind === 'signal') return `signal ${JSON.stringify(request.name)}`;
  if (kind === 'call') return `child run ${started?.runId}`;
  return `${kind === 'sleep' ? 'the end' : `attempt ${attempts + 1}`} of ${labelOf({ kind, step })}`;
}

/** @param recorded What the journal has next, such as `step "charge"`. */
export function mismatchReason(
  recorded: string,
  open: Iterable<Operation>,
  end: FunctionEnd | undefined,
  { unmade }: Pick<Deliveries, 'unmade'>,
): string {
  const otherPath =
    '. If the code is unchanged, the retry has taken another path: check that effect, cancel this run, and retry it with the step in repeat';
  const awaited = [...open];
  let actual = awaited.length === 0 ? 'has no such step' : `is at ${listOf(awaited, labelOf)}`;
  if (end !== undefined) actual = end.type === 'threw' ? `throws "${thrownText(end.error)}"` : 'ends before that';
  return `the code does not match the journal: the journal has ${recorded} next, but the function ${actual}; deploy the code that started the run, and guard the change with run.patched()${unmade ? otherPath : ''}`;
}

export function missingPatchReason(name: string): string {
  const quoted = JSON.stringify(name);
  return `the code does not match the journal: the run has patch ${quoted}, but the function does not; deploy code that calls run.patched(${quoted}) or run.deprecatePatch(${quoted})`;
}

export function drawsReason(method: string, comparison: 'more' | 'less'): string {
  return `the code does not match the journal: between two awaits, the function calls run.${method}() ${comparison} often than before, which can change the values; deploy the code that started the run, and guard the change with run.patched()`;
}

export function lateCallReason(operation: Operation): string {
  return `the function called ${labelOf(operation)} after it awaited a promise that a replay cannot repeat; ${WRAP_IT}`;
}

export function notAwaitedReason(unfinished: readonly Operation[]): string {
  return `the function ended before ${listOf(unfinished, labelOf)} had finished; await each call, with Promise.all() instead of forEach(), or pass it to Promise.race()`;
}

export function abandonedEffectReason(abandoned: Operation, other: Operation): string {
  return `${labelOf(abandoned)} has lost a race or belongs to a rejected Promise.all, so it must be compensated, but ${labelOf(other)} may rely on it; await the first again to keep its effect, or give the second undo: 'harmless'`;
}

export function confirmedEffectReason(wait: Operation, abandoned: Operation): string {
  return `${labelOf(wait)} took a signal that may be about ${labelOf(abandoned)}, which has lost a race and is compensated; await the step again to keep its effect, or throw an error to compensate it`;
}

export function notStartedReason(call: Operation, lost: Operation, failure: Operation | undefined): string {
  const cause = failure?.error && `; ${labelOf(failure)} had failed: ${failure.error.message}`;
  return `${labelOf(call)} was not started, because ${labelOf(lost)} has lost a race or a Promise.all; await that first, as allSettled() does, or give a mail or cleanup undo: 'harmless'${cause ?? ''}`;
}

export function droppedWorkReason(unfinished: readonly Operation[]): string {
  return `the function ended before ${listOf(unfinished, labelOf)} of a rejected Promise.all had finished; use Promise.allSettled() if you catch the error`;
}

export function halfDoneReason(effect: Operation): string {
  return `the function ended, but ${labelOf(effect)} belongs to code that has lost a race or a Promise.all halfway, and was not compensated; throw an error to compensate the run, or race only the waits to keep its steps`;
}

export function missedOutcomeReason(call: Operation): string {
  return `the function ended without having awaited ${labelOf(call)}, which may belong to an async function that has lost a race; await every helper and every item of a pool, throw an error to compensate the run, or give a reminder undo: 'harmless'`;
}

export function finishedLoserReason(effect: Operation): string {
  return `${labelOf(effect)} has finished in an async function that had lost a race, and other code may have awaited it; race the step itself, or await the promise that was in the race`;
}

export function failedWithEffectReason(call: Operation): string {
  return `${labelOf(call)} has failed, but ${lackOf(call)} and may have had its effect, so the function must not go on without it: ${call.outcome.error?.message}`;
}

function lackOf({ isFinal }: Operation): string {
  return isFinal ? 'cannot be undone' : 'has no undo';
}

export function stoppedHalfwayReason(step: Operation): string {
  return `the function ended, but ${labelOf(step)} ${lackOf(step)}, and belongs to code that lost a race or a Promise.all and was stopped halfway; await that code, or give the step undo: 'harmless' if it needs nothing after it, like a reminder`;
}

export function unclaimedReason(loser: Operation, next?: Operation): string {
  const start = next === undefined ? 'the function ended, but' : `${labelOf(next)} was not started, because`;
  return `${start} ${labelOf(loser)} has lost a race, ${lackOf(loser)}, and may have had its effect; await it again, use timeoutMs instead of a race, or give a lookup or a mail undo: 'harmless'`;
}

export function cancelledLoserReason(child: Operation): string {
  return `the function awaited ${labelOf(child)} again, which was cancelled because it had lost a race and another step was to start; give that step undo: 'harmless', or await the child first`;
}

export function keptChildReason(child: Operation): string {
  const { message = '' } = child.outcome.error ?? {};
  // `unsettledChildrenNote` adds the notes again, where no limit cuts them off.
  return `${labelOf(child)} failed without compensating: ${message.replace(looseEndsOf(message), '')}`;
}

export function unansweredSignalReason(wait: Operation): string {
  return `the function ended, but ${labelOf(wait)} took a signal in code that then lost a race or a Promise.all, and was stopped halfway; race only the wait, or throw an error to compensate the run`;
}

/** Repeats the notes in the errors of children, unless the text `shown` has them. */
export function unsettledChildrenNote(children: readonly Operation[], shown: string): string {
  const noteOf = ({ outcome }: Operation): string => looseEndsOf(outcome.error?.message ?? '');
  // A child that has only shipped keeps its effects without a note of its own.
  if (children.every((child) => noteOf(child) === '') && !hasLooseEnds(shown))
    return keptEffectsNote(children.map(labelOf));
  const [first, ...others] = children.filter((child) => children.length > 1 || !shown.includes(noteOf(child)));
  if (first === undefined) return '';
  return `${noteOf(first)} (in ${labelOf(first)})${others.length > 0 ? `; see also ${listOf(others, labelOf)}` : ''}`;
}

export function sequelReason(abandoned: Operation): string {
  return `${labelOf(abandoned)} has lost a race or belongs to a rejected Promise.all, so it must be compensated, but a parent or the code across a continueAsNew may rely on it; use Promise.allSettled() to keep its effect, or throw an error`;
}

export function staleSignalReason(signal: string, failure: Operation): string {
  return `${signal} may be about work of ${labelOf(failure)} that is compensated; to settle a lost response, catch the error inside the step, wait 30 s there, and return that its outcome is unknown`;
}

export function swallowedSignalReason(wait: Operation): string {
  return `${labelOf(wait)} took a signal inside an async function that had lost a race, so no code has read it; pass run.waitFor() or its then() directly to Promise.race()`;
}

export function neverAwaitedReason(error: unknown): string {
  return `the function ended without awaiting a rejected promise; await it, or catch its error: ${failureReason(error)}`;
}

export function stuckReason(waitedMs: number): string {
  return `for ${waitedMs} ms, the function has awaited a promise that is not a step; ${WRAP_IT}`;
}

function listOf(operations: readonly Operation[], describe: (operation: Operation) => string): string {
  const named = operations.slice(0, NAMED_MAX).map(describe).join(', ');
  return operations.length > NAMED_MAX ? `${named} and ${operations.length - NAMED_MAX} more` : named;
}
