// Tells an operation's effect from the traces that any request leaves. Timestamps, keys that expire, and writes that a refused
// request also makes are traces. So a transfer that fails after middleware has set `last_seen_at` and counted the call had no effect.
import { POSITION, withoutColumns, type Row } from '../../changes/change-log.js';
import type { Comparison, Difference } from './comparison.js';
import { changesOf, type Change } from './differences.js';

/** Differences, and their names for `accept`. */
export interface Mismatch {
  readonly differences: readonly Difference[];
  readonly entries: readonly string[];
}

export class Effects {
  /** For each entry, such as `audit_log`: the largest number of values or rows that a refused request has changed in it. */
  private readonly refusedSizes = new Map<string, number>();

  constructor(private readonly comparison: Comparison) {}

  /**
   * Learns what a refused request writes. `withRefusal` has the rows of a serial order whose second operation was refused, and
   * `without` has the rows of the first operation alone.
   */
  learnRefusal(withRefusal: readonly Row[], without: readonly Row[]): void {
    // One more item at the head of a list moves all others.
    const unordered = (rows: readonly Row[]): Row[] =>
      rows.map((row) => withoutColumns(row, (column) => column === POSITION));
    for (const { entry, size } of changesOf(this.comparison.differences(unordered(withRefusal), unordered(without))))
      this.refusedSizes.set(entry, Math.max(size, this.refusedSizes.get(entry) ?? 0));
  }

  /**
   * Removes the differences that are only an operation's traces. `own` has the rows that the operation writes when it runs
   * alone.
   */
  withoutTraces(all: readonly Difference[], own: readonly Row[]): Mismatch {
    const ownChanges = changesOf(this.comparison.differences(own, []));
    const isTrace = ({ entry, isTimestamp }: Change): boolean => {
      const refusedSize = this.refusedSizes.get(entry);
      // If a refusal adds one row to a ledger and a success adds two, then the ledger holds the effect.
      const ownSize = ownChanges.find((change) => change.entry === entry)?.size ?? 0;
      return isTimestamp || (refusedSize !== undefined && ownSize <= refusedSize);
    };
    const lasting = all.filter(({ row }) => row.ttlMs === undefined);
    const changes = changesOf(lasting).filter((change) => !isTrace(change));
    return {
      differences: lasting.filter(({ name }) => changes.some(({ table }) => table === name)),
      entries: [...new Set(changes.map(({ entry }) => entry))],
    };
  }

  /** Whether an operation that leaves these rows has no effect. */
  onlyReads(own: readonly Row[]): boolean {
    const lasting = own.filter(({ ttlMs }) => ttlMs === undefined);
    return this.withoutTraces(this.comparison.differences(lasting, []), own).entries.length === 0;
  }
}
