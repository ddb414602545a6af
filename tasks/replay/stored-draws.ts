import type { JournalRecord } from '../../service/journal/records.js';
import { drawnKeyOf } from '../../service/journal/failed-run.js';

/**
 * Counts the values of `run.uuid()` and `run.random()` that the journal has for each turn. Values go by their order
 * within a turn, so code that draws another number of them would get other values than its steps have seen.
 * A turn without stored values has nothing to shift.
 */
export class StoredDraws {
  /** By `turnKeyOf`. `isFinal` means that work may have used the values, so the turn must draw no more. */
  readonly #turns = new Map<string, { count: number; isFinal: boolean }>();

  read(records: readonly JournalRecord[]): void {
    const retried = records.find((record) => record.type === 'retried');
    // A retry that an older release has prepared may have the values of turns that it changes.
    if (retried !== undefined && (retried.isChecked === true || records[0] === retried)) return;
    // A crash or a thrown error may have cut short the values that no call follows.
    const stop = records.findIndex(({ type }) => type === 'stopped');
    const lastCall = records.findLastIndex((record, index) => 'step' in record && (stop < 0 || index < stop));
    const owesCall = records.some((record) => record.type === 'earlier' && record.isOwed === true);
    const finalTurns = retried === undefined ? 0 : retried.turns + Number(owesCall);
    for (const [index, record] of records.entries()) {
      const key = record.type === 'value' ? drawnKeyOf(record.key) : undefined;
      if (key === undefined) continue;
      const isFinal = index < lastCall || key.turn < finalTurns;
      this.#turns.set(turnKeyOf(key.method, key.turn + 1), { count: key.count, isFinal });
    }
  }

  /** Whether a turn that has used up its stored values must not draw another one. */
  isFinal(method: string, turnNumber: number): boolean {
    return this.#turns.get(turnKeyOf(method, turnNumber))?.isFinal === true;
  }

  /** The method whose stored values a turn has not used up, if any. `drawn` counts the turn's calls by method. */
  leftOver(turnNumber: number, drawn: ReadonlyMap<string, number>): string | undefined {
    if (this.#turns.size === 0) return undefined;
    return ['uuid', 'random'].find(
      (method) => (drawn.get(method) ?? 0) < (this.#turns.get(turnKeyOf(method, turnNumber))?.count ?? 0),
    );
  }
}

function turnKeyOf(method: string, turnNumber: number): string {
  return `${method} ${turnNumber}`;
}
