// Checks that each call that did not succeed had a reason. Each exported function yields a message for each violation.
import type { History } from './history.js';
import { followsRace } from './races.js';
import { followsRepeatedStep, needsNewKey, type RefusedRetry } from './workflow-retries.js';
import type { Excuses } from '../../exemptions.js';

/** A node warns of a full store within this time, because it checks the size every second. */
const WARNING_MS = 2_000;

/**
 * Whether the cluster may take the durable functions for plain handlers in this period. That starts with the deploy of
 * the release `plain`, and ends when the hosts have recovered from the next deploy and from any fault.
 */
function mayBePlain(history: History, fromMs: number, toMs: number): boolean {
  const deploys = history.all('deploy-started').filter(({ atMs }) => atMs <= toMs);
  if (!deploys.some(({ release }) => release === 'plain')) return false;
  return deploys.at(-1)?.release === 'plain' || !history.isCalm(fromMs, toMs);
}

/** The steps that a refusal lists directly before `reason`. */
function namesBefore(reason: string, refusal: unknown): string[] {
  const lists = String(refusal).match(new RegExp(`"[^"]+"(, "[^"]+")*(?=( and \\d+ more)? ${reason})`, 'g')) ?? [];
  return lists.flatMap((list) => JSON.parse(`[${list}]`) as string[]);
}

/** Whether a retry was refused for effects after its cut, and each effect that the refusal names can be one. */
function isRefusedForLaterEffects(history: History, retry: RefusedRetry): boolean {
  const isLate = (name: string): boolean =>
    followsRace(history, retry.path, name) || followsRepeatedStep(history, retry, name);
  const late = namesBefore('came after the failure', retry.value);
  const newKeys = namesBefore('may have had an effect that was not undone, and cannot keep', retry.value);
  if (late.length + newKeys.length === 0) return false;
  return late.every(isLate) && newKeys.every((name) => needsNewKey(history, retry, name));
}

/**
 * A valid call is rejected only if the store is full, its run has left the history, or its handler is plain. A retry is
 * also refused for an effect after its cut, which a race or a workflow's dependencies can put there.
 */
export function* rejectionsAreJustified(history: History, excuses: Excuses): Iterable<string> {
  const warnedMs = history.all('logged').find(({ message }) => message === 'state-large')?.atMs;
  for (const called of history.all('called')) {
    const { call, path, failure, value, atMs, tookMs } = called;
    if (failure === 'not-durable' && !mayBePlain(history, atMs - tookMs, atMs))
      yield `${call} of ${path} was refused: ${String(value)}`;
    // A run that has ended rejects signals. `onlyEndedRunsRefuse` checks those.
    if (call === 'signal') continue;
    const addsData = ['submit', 'schedule', 'retry', 'repeat', 'addToCart', 'probe'].includes(call);
    // The warning must follow the rejection within `WARNING_MS`, unless a fault has delayed it.
    const isWarned =
      warnedMs !== undefined && (warnedMs < atMs + WARNING_MS || !history.isCalm(atMs, atMs + WARNING_MS));
    const mayBeFull = history.application.capacityBytes !== undefined && addsData && isWarned;
    const mayBeGone = ['logs', 'retry', 'repeat'].includes(call) && history.hasGap;
    if (excuses('full store or gap', mayBeFull || mayBeGone)) continue;
    if (call === 'retry' && excuses('effect after the cut', isRefusedForLaterEffects(history, called))) continue;
    if (failure === 'rejected') yield `${call} of ${path} was refused: ${String(value)}`;
  }
}

/** A saga stays open while it compensates, and cannot be cancelled in that time. */
function mayBeCompensating(history: History, path: string): boolean {
  const isSaga = history.taskOf(path).steps?.some(({ hasUndo }) => hasUndo) === true;
  return isSaga && history.succeeded('result', path).every(({ value }) => value.state !== 'SUCCEEDED');
}

/**
 * Only a run that has ended refuses a signal or a cancellation. So the state that the user reads after a refusal must
 * be final, and no step of the run may succeed after it has refused a signal. A durable run also refuses signals while
 * it compensates, and must then not succeed.
 */
export function* onlyEndedRunsRefuse(history: History, excuses: Excuses): Iterable<string> {
  for (const { call, path, failure, value, atMs } of [...history.calls('signal'), ...history.succeeded('cancel')]) {
    if (!history.isOfJob(path) || excuses('refusal before a restore', history.isRewound(path))) continue;
    // A cancellation is refused by returning false, and a signal by a rejection.
    const isRefusedCancel = value === false;
    if (excuses('compensating saga', isRefusedCancel && mayBeCompensating(history, path))) continue;
    if (!isRefusedCancel && failure !== 'rejected') continue;
    const hasSucceeded = history.succeeded('result', path)[0]?.value.state === 'SUCCEEDED';
    if (call === 'signal' && String(value).includes('is being compensated')) {
      if (hasSucceeded) yield `${path} refused a signal as if it were compensated, but succeeded`;
      continue;
    }
    // The repeat of such a signal is refused for its key. A proxy may have swallowed the first refusal.
    const isRepeat = call === 'signal' && String(value).includes('its sender may have refunded it') && !hasSucceeded;
    if (excuses('repeat of a refused signal', isRepeat)) continue;
    // A call's start is computed with the process's clock, and its end is the simulator's time. They can differ by 1
    // ms.
    const state = history.succeeded('state', path).find(({ startMs }) => startMs > atMs - 1)?.value;
    if (state === 'PENDING' || state === 'RUNNING') yield `${call} of ${path} was refused, but the run is ${state}`;
    const continues = history.attempts.some((one) => one.run === path && one.outcome === 'returned' && one.atMs > atMs);
    if (call === 'signal' && continues && !history.isRetried(path))
      yield `${call} of ${path} was refused: ${String(value)}`;
  }
}

/** Without faults, no call fails as unavailable or with an unknown outcome. */
export function* calmSchedulersRespond(history: History, excuses: Excuses): Iterable<string> {
  for (const { call, path, failure, value, atMs, tookMs } of history.all('called')) {
    if (!history.isOfJob(path)) continue;
    const startMs = atMs - tookMs;
    const isDisturbed =
      startMs < history.phaseMs('hosts-up') || history.hasArchiveOutage || !history.isCalm(startMs, atMs);
    if (excuses('call during a fault', isDisturbed)) continue;
    if (failure === 'unavailable' || failure === 'unknown')
      yield `${call} of ${path} failed in a calm period: ${String(value)}`;
  }
}
