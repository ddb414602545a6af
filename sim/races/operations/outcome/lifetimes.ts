// Decides whether two lifetimes of Redis keys are the same.
//
// The rule: they are the same if they differ by no more than the clock can explain. A lifetime counts from the key's last write,
// and an application may compute it from the time that remains until a deadline. So the part of the trial before that write is
// its margin of error, and rounding to seconds adds a little. Two lifetimes that end at the same moment are the same too.
import { LIFETIME, type Row } from '../../changes/change-log.js';

/** How far rounding to seconds moves a lifetime, once in the application and once in the change log. */
const ROUNDING_MS = 2_000;

export function lifetimeMsOf({ value }: Row): number | undefined {
  const seconds: unknown = Reflect.get(Object(value), LIFETIME);
  return typeof seconds === 'number' ? seconds * 1000 : undefined;
}

/** How much the lifetimes of two rows differ, apart from a common deadline. */
function distanceMs(a: Row, b: Row): number {
  const longerMs = (lifetimeMsOf(a) ?? 0) - (lifetimeMsOf(b) ?? 0);
  return Math.min(Math.abs(longerMs), Math.abs(longerMs + (a.writtenMs ?? 0) - (b.writtenMs ?? 0)));
}

/** How much two runs of one serial order differ in a lifetime, beyond their own timing. More than 0 means that it is partly random. */
export function jitterMs(a: Row, b: Row): number {
  return distanceMs(a, b) - ROUNDING_MS / 2 - Math.abs((a.elapsedMs ?? 0) - (b.elapsedMs ?? 0));
}

/**
 * Gives the rows whose lifetimes are the same one common value.
 * @param extraMs A further margin, for lifetimes that are partly random.
 */
export function evenedOut(rows: readonly Row[], extraMs: number): ReadonlyMap<Row, Row> {
  const areSame = (a: Row, b: Row): boolean =>
    distanceMs(a, b) <= ROUNDING_MS + extraMs + Math.max(a.elapsedMs ?? 0, b.elapsedMs ?? 0);
  let groups: Row[][] = [];
  for (const row of rows) {
    const { same = [], other = [] } = Object.groupBy(groups, (group) =>
      group.some((member) => areSame(member, row)) ? 'same' : 'other',
    );
    groups = [...other, [...same.flat(), row]];
  }
  return new Map(
    groups.flatMap((group) => {
      const seconds = group.reduce((most, row) => Math.max(most, lifetimeMsOf(row) ?? 0), 0) / 1000;
      return group.map((row) => [row, { ...row, value: { ...(row.value as object), [LIFETIME]: seconds } }] as const);
    }),
  );
}
