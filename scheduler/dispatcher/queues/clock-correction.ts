import type { KeyValue } from '../../../protocols/coordinator/index.js';
import { readStore, type Outcome } from '../../../protocols/recipes/client/client.js';
import { isLaneFree, transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { entriesOf } from '../../../protocols/recipes/client/mirror.js';
import { shorterPage } from '../../../protocols/recipes/client/page-size.js';
import { clusterMs, isSurelyAfter } from '../../clock/cluster-time-user.js';
import type { Leadership } from '../../election/leadership.js';
import type { RunRecord } from '../../model/run/records.js';
import { isSnoozing } from '../../model/run/snooze.js';
import { dueMsOf, endOfQueue, inKey, hasPositions, KEYS, queueOf } from '../../store/keys.js';
import { startScan, nextPage, consumePage, type Reading } from '../../store/pages.js';
import { decodePlaced, refile } from '../../store/places.js';
import { isReady, MIRRORS, type BaseState, type LeaderWith } from '../base-state.js';
import type { DispatcherContext } from '../messages.js';
import type { Queues } from './heads.js';

/*
 * Recovers from clocks that ran ahead and were then set back. Waiting runs are keyed by due time, so a run that was
 * created while the clocks were ahead would start far too late. The dispatcher scans the affected time range, with
 * exponential backoff, until that range has passed. Once a run has waited for its intended delay, the dispatcher makes
 * it due. The wait is measured on the monotonic clock, so no run starts early even if the new time is the wrong one.
 */

/** The scan for runs that were stored while the clocks were ahead. It outlives a leadership term. */
export interface ClockCorrection {
  /** The latest cluster time at which a run may have been stored while the clocks were ahead. */
  readonly latestMs: number;
  /** The delay between the current scan and the next. */
  pauseMs: number;
  /** The next page of the scan, or null between scans. */
  reading: Reading | null;
  /**
   * Each scan ends by recording the store revision and the time. Older runs have been waiting at least since that time.
   */
  readonly marks: { readonly revision: number; readonly atMs: number }[];
  /** The due time for the next corrected run. */
  nextDueMs: number;
}

/**
 * The leader periodically checks waiting runs for timestamps in the future. `nextMs` is the earliest time for the next
 * check (monotonic). `isOwed` is true if the last check was skipped.
 */
export type ClockCheck = { nextMs: number; isOwed: boolean };

type AnyState = BaseState & { readonly leadership: Leadership | null; clockCorrection: ClockCorrection | null };
type State = AnyState & LeaderWith<{ readonly queues: Queues; readonly clockCheck: ClockCheck }>;

const CHECK_EVERY_MS = 60_000;
const FIRST_PAUSE_MS = 1_000;
/** The delay between two pages, which leaves the store time for other requests. */
const PAGE_PAUSE_MS = 5;
/** Corrected runs get due times 1 ms apart, starting this far in the past, which preserves their order. */
const BACKDATED_MS = 60_000;
const MARKS_MAX = 64;
const LANE = 'refile';

/**
 * `storedMs` is a cluster time from the past. If it now lies in the future, the clocks were set back. This function
 * then starts a scan that corrects the due times of waiting runs.
 */
export function noteStoredAt(context: DispatcherContext, state: AnyState, storedMs: number): void {
  const nowMs = clusterMs(context, state);
  if (!isSurelyAfter(storedMs, nowMs)) return;
  const { latestMs = 0, reading = null, marks = [], nextDueMs = Infinity } = state.clockCorrection ?? {};
  state.clockCorrection = {
    latestMs: Math.max(latestMs, storedMs),
    pauseMs: FIRST_PAUSE_MS,
    reading,
    marks,
    nextDueMs: nextDueMs <= nowMs ? nextDueMs : Math.max(1, nowMs - BACKDATED_MS),
  };
  resumeCorrection(context, state);
}

/**
 * Looks for future timestamps in the first waiting runs. A node that started after the clocks were set back has no
 * other way to detect that they were ahead.
 */
export function checkForClockCorrection(context: DispatcherContext, state: State): void {
  const { queues, clockCheck } = state.leadership;
  clockCheck.isOwed = !isReady(state) || !queues.areKnown || context.nowMs() < clockCheck.nextMs;
  if (clockCheck.isOwed) return;
  clockCheck.nextMs = context.nowMs() + CHECK_EVERY_MS;
  const nowMs = clusterMs(context, state);
  const inQueues = [...queues.byPrefix.values()].flatMap(
    ({ entries }) => entries.find((one) => isAhead(one, nowMs)) ?? [],
  );
  for (const entry of [...entriesOf(state.store, MIRRORS.due).values(), ...inQueues]) {
    const run = isAhead(entry, nowMs) ? decodePlaced(entry)?.value.execution : undefined;
    if (run === undefined || !isSurelyAfter(storedMsOf(run), nowMs + waitMsOf(run, nowMs))) continue;
    noteStoredAt(context, state, run.notBeforeMs);
  }
}

export function resumeCorrection(context: DispatcherContext, { leadership, clockCorrection }: AnyState): void {
  if (leadership !== null && clockCorrection !== null) continueIn(context, PAGE_PAUSE_MS);
}

export function readCorrectionPage(context: DispatcherContext, state: State): void {
  const { clockCorrection: correction, store } = state;
  if (correction === null) return;
  if (!isLaneFree(store, LANE)) return continueIn(context, PAGE_PAUSE_MS);
  const reading = (correction.reading ??= startScan([KEYS.due, KEYS.queued, KEYS.dueRuns]));
  // If the read gets no response, retry with a smaller page: the response may have been too large for a message.
  correction.reading = { ...reading, size: shorterPage(reading.size) };
  continueIn(context, store.options.giveUpMs);
  readStore(context, store, nextPage(reading), { kind: 'read-ahead', reading });
}

export function correctionPageRead(context: DispatcherContext, state: State, reading: Reading, settled: Outcome): void {
  const { clockCorrection: correction, leadership } = state;
  if (correction === null || settled.kind === 'failed') return;
  const nowMs = clusterMs(context, state);
  const { entries, rest } = consumePage(reading, settled.results);
  const { marks } = correction;
  for (const entry of entries) {
    const before = isAhead(entry, nowMs) ? decodePlaced(entry) : undefined;
    const seenMs = marks.find(({ revision }) => revision >= entry.modRevision)?.atMs ?? context.nowMs();
    if (before === undefined || context.nowMs() - seenMs < waitMsOf(before.value.execution, nowMs)) continue;
    const dueMs = Math.min(correction.nextDueMs++, nowMs);
    transactTogether(context, state.store, LANE, refile(before, dueMs, leadership.guard), { kind: 'refile' });
  }
  correction.reading = rest === undefined ? null : withinSpan(rest, nowMs, 2 * correction.latestMs - nowMs);
  if (rest !== undefined) return continueIn(context, PAGE_PAUSE_MS);
  if (marks.push({ revision: settled.revision, atMs: context.nowMs() }) > MARKS_MAX) thinOut(marks, context.nowMs());
  if (nowMs >= correction.latestMs) state.clockCorrection = null;
  else continueIn(context, Math.min(correction.pauseMs, correction.latestMs - nowMs));
  correction.pauseMs *= 2;
}

/** Removes one sample from `marks`. It prefers old samples with close neighbours, which add the least precision. */
function thinOut(marks: { readonly atMs: number }[], nowMs: number): void {
  const losses = marks
    .slice(0, -1)
    .map(({ atMs }, n) => (marks[n + 1]!.atMs - (marks[n - 1]?.atMs ?? -Infinity)) / (nowMs - atMs + 1));
  marks.splice(losses.indexOf(Math.min(...losses)), 1);
}

/** Makes the scan skip a queue's runs if they are due before `fromMs` or after `untilMs`. */
function withinSpan(reading: Reading, fromMs: number, untilMs: number): Reading {
  if (reading.after === '') return reading;
  const [queue, dueMs] = [queueOf(reading.after), dueMsOf(reading.after)];
  if (dueMs > untilMs) return { ...reading, after: endOfQueue(queue) };
  return dueMs < fromMs ? { ...reading, after: queue + inKey(fromMs) } : reading;
}

/** How long the run was meant to wait after it was stored. A future tick keeps its scheduled time. */
function waitMsOf(run: RunRecord, nowMs: number): number {
  const { task, attempt, nominalMs, notBeforeMs } = run;
  const isEarlyTick = attempt === 0 && task.schedule.kind !== 'now' && nominalMs > nowMs;
  return isEarlyTick ? Infinity : Math.max(0, notBeforeMs - storedMsOf(run));
}

function storedMsOf(run: RunRecord): number {
  const { snooze, history, createdMs } = run;
  return (isSnoozing(run) ? snooze?.atMs : history.at(-1)?.endedMs) ?? createdMs;
}

function isAhead({ key }: KeyValue, nowMs: number): boolean {
  // The runs in an order queue are due whatever their times say, and moving them could reorder them.
  return isSurelyAfter(dueMsOf(key), nowMs) && !hasPositions(key);
}

function continueIn(context: DispatcherContext, delayMs: number): void {
  context.setTimer('refile', delayMs, { type: 'read-ahead' });
}
