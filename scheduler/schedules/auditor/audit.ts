import type { Calendar } from '../../../runtime/ports.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import type { Cursor } from '../../model/run/records.js';
import { cronOf, isEnded, nextTickOf, timetableOf, type Timetable } from '../../store/schedule.js';
import { backfillsOf } from '../../store/tick-timing.js';

/**
 * The range `(afterMs, throughMs]` of one schedule generation. Every scheduled tick in it must have a record in the
 * store.
 */
export interface SettledRange extends Timetable {
  readonly generation: number;
  readonly afterMs: number;
  readonly throughMs: number;
  /**
   * Set if the auditor deduced this range from a later schedule change. Its ticks may then be recorded under another
   * generation. With gossip, two replicas can apply the same change at different times and then merge.
   */
  readonly isInferred?: true;
}

/**
 * Compares two versions of a schedule's record, and returns the tick ranges that were processed in between. If `before`
 * is undefined, the range starts at `oldestMs`, because older ticks are no longer kept.
 */
export function settledRanges(before: Cursor | undefined, after: Cursor, oldestMs: number): readonly SettledRange[] {
  const isSame = before !== undefined && isSameEdition(before, after);
  const fromMs = isSame ? before.throughMs : Math.max(after.startMs, oldestMs);
  const ranges: SettledRange[] = [
    { generation: after.generation, afterMs: fromMs, throughMs: after.throughMs, ...timetableOf(cronOf(after)) },
  ];
  if (before === undefined) return nonEmpty(ranges);
  if (isSame && before.replaced !== null) {
    const throughMs = after.replaced?.throughMs ?? before.replaced.endMs;
    ranges.push({ ...before.replaced, afterMs: before.replaced.throughMs, throughMs });
  }
  if (before.backfill !== undefined) {
    // An auditor that missed some changes may already see the next backfill.
    const isInProgress = after.backfill?.generation === before.backfill.generation;
    const throughMs = isInProgress ? after.backfill.throughMs : before.backfill.endMs;
    // A removal can skip the expired ticks of a backfill. With gossip, one removal can replace another.
    const isRemoval = isEnded(after) && !plainEqual(before.submissions, after.submissions);
    const afterMs = Math.max(before.backfill.throughMs, isRemoval ? oldestMs : -Infinity);
    const range = { ...before.backfill, afterMs, throughMs };
    // With gossip, another replica's copy of the schedule can overwrite a backfill. So a missing backfill does not
    // prove that its ticks were recorded under this generation.
    ranges.push(isInProgress || isSame ? range : { ...range, isInferred: true });
  }
  // `after.replaced` lists the ticks that were still unprocessed when the definition changed. If it is missing, every
  // tick of the old definition up to the change must already have a record.
  if (isChangeOf(before, after) && after.replaced?.generation !== before.generation) {
    // Ticks before `oldestMs` need no record, because the planner skips ticks that are too old to keep.
    const [{ generation }, afterMs] = [before, Math.max(before.throughMs, oldestMs)];
    // The previous generation's missed ticks may still be running as a backfill.
    const throughMs = backfillsOf(after).find((one) => one.generation === generation)?.throughMs ?? after.startMs;
    ranges.push({ ...timetableOf(cronOf(before)), generation, afterMs, throughMs, isInferred: true });
  }
  return nonEmpty(ranges);
}

/**
 * Whether two schedule records differ only in the planner's progress. Equal generation numbers are not enough: with
 * gossip, two replicas can each create the same generation, with different start times or submission ids.
 */
function isSameEdition(before: Cursor, after: Cursor): boolean {
  const last = before.submissions.at(-1);
  const isOfSameLine = last === undefined || after.submissions.includes(last);
  return before.generation === after.generation && before.startMs === after.startMs && isOfSameLine;
}

/**
 * Whether `after` was produced by one change to `before`. With gossip, `after` may instead come from another replica
 * that never saw `before`, and then says nothing about the ticks of `before`.
 */
function isChangeOf(before: Cursor, after: Cursor): boolean {
  const isNext = after.generation === before.generation + 1 && before.replaced === null;
  return isNext && after.submissions.at(-2) === before.submissions.at(-1);
}

function nonEmpty(ranges: readonly SettledRange[]): readonly SettledRange[] {
  return ranges.filter((range) => range.throughMs > range.afterMs);
}

export function ticksIn(calendar: Calendar, range: SettledRange, limit: number): readonly number[] {
  const found: number[] = [];
  let nominalMs = nextTickOf(calendar, range, range.afterMs);
  while (nominalMs !== undefined && nominalMs <= range.throughMs && found.length < limit) {
    found.push(nominalMs);
    nominalMs = nextTickOf(calendar, range, nominalMs);
  }
  return found;
}
