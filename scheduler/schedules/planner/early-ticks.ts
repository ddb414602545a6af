import type { Operation } from '../../../protocols/coordinator/index.js';
import { readStore, type Settled } from '../../../protocols/recipes/client/client.js';
import { hasStarted } from '../../model/run/attempt-effect.js';
import { decode, tickType, type Cursor, type Stored } from '../../model/run/records.js';
import { doneKey, tickKey, ticksPrefix } from '../../store/keys.js';
import { foundIn } from '../../store/operations.js';
import { entriesIn } from '../../store/pages.js';
import { cronOf, nextTickOf, plannedAheadMs } from '../../store/schedule.js';
import { opaqueRunIn } from '../../store/stored-run.js';
import {
  planningOf,
  type EarlyTicksContinuation,
  type PlannerContext,
  type PlannerState,
  type Planning,
} from './state.js';

/*
 * After the clock has gone back, a schedule passes through ticks that it has planned before. A tick that has a run must
 * not get a second one, which would have other idempotency keys. So the planner first reads the earlier records of the
 * due ticks, and then their runs, because a run that was cancelled before it started does not count.
 */

const TICKS_PER_READ = 24;
/** A finished run can have a megabyte, and the response must fit in a message. */
const RUNS_PER_READ = 4;

/** Starts the reads and returns true, unless the planner knows which of the next ticks have run. */
export function readsEarlyTicks(
  context: PlannerContext,
  { store }: PlannerState,
  planning: Planning,
  { value: cursor, revision }: Stored<Cursor>,
  nowMs: number,
): boolean {
  if (planning.earlyTicks?.revision === revision) return false;
  planning.earlyTicks = undefined;
  if (plannedAheadMs(cursor) <= cursor.throughMs) return false;
  const nextMs = nextTickOf(context.calendar, cronOf(cursor), cursor.throughMs);
  if (nextMs === undefined) return false;
  const taskId = cursor.task.id;
  const from = tickKey(taskId, nextMs, 0);
  const range: Operation = { kind: 'range', prefix: ticksPrefix(taskId), from, limit: TICKS_PER_READ };
  planning.inFlight = true;
  readStore(context, store, [range], { kind: 'early-ticks', taskId, revision, throughMs: nowMs });
  return true;
}

/** Returns true once the reads have ended, with or without success. */
export function earlyTicksRead(
  context: PlannerContext,
  state: PlannerState,
  settled: Settled<EarlyTicksContinuation>,
): boolean {
  if (settled.kind !== 'done') return true;
  const { taskId, revision, throughMs, ticks } = settled.continuation;
  if (ticks === undefined) {
    const { entries, more } = entriesIn(settled.results);
    const recorded = entries.flatMap((entry) => decode(tickType, entry)?.value ?? []);
    const ran = recorded.filter(({ outcome, nominalMs }) => outcome === 'ran' && nominalMs <= throughMs);
    // The page may end between two records of one tick.
    const firstUnreadMs = ran[RUNS_PER_READ]?.nominalMs ?? (more ? recorded.at(-1)?.nominalMs : undefined) ?? Infinity;
    const knownMs = Math.min(throughMs, Math.max(firstUnreadMs - 1, recorded[0]?.nominalMs ?? 0));
    const known = ran.slice(0, RUNS_PER_READ);
    if (known.length > 0) {
      const reads = known.map(({ executionId }): Operation => ({ kind: 'get', key: doneKey(executionId) }));
      readStore(context, state.store, reads, { ...settled.continuation, throughMs: knownMs, ticks: known });
      return false;
    }
    planningOf(state, taskId).earlyTicks = { revision, throughMs: knownMs, ranMs: [] };
    return true;
  }
  const runs = settled.results.map(foundIn).map((entry) => entry && opaqueRunIn(entry)?.value);
  const ran = ticks.filter((_, index) => runs[index] === undefined || hasStarted(runs[index]));
  planningOf(state, taskId).earlyTicks = { revision, throughMs, ranMs: ran.map(({ nominalMs }) => nominalMs) };
  return true;
}
