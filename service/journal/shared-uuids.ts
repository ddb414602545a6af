import type { Call } from './failed-run.js';
import type { JournalRecord } from './records.js';
import { drawnKeyOf, type Cut } from './retried-journal.js';

/*
 * A service may use a uuid as a key. A retry must then keep it for work that stands, and replace it for work that was
 * compensated. If both may have used one uuid, only the operator can tell which of them did.
 */

/** A call that was compensated, or a child that has compensated some of its steps. */
export interface Reversed {
  readonly call: Call;
  /** The paths of the compensated work. */
  readonly paths: readonly string[];
  /** JSON that includes a child's input. */
  readonly input: string;
}

export interface KeptUuid {
  readonly value: string;
  /** The turn that drew it, numbered as in `FailedRun.calls`. */
  readonly turn: number;
}

export function keptUuidsOf(
  records: readonly JournalRecord[],
  renumbered: ReadonlyMap<number, number>,
  { replayedUuids }: Cut,
): KeptUuid[] {
  return records.flatMap((record) => {
    if (record.type !== 'value') return [];
    const key = drawnKeyOf(record.key);
    if (key?.method !== 'uuid' || !replayedUuids.has(key.turn)) return [];
    return { value: String(record.value), turn: renumbered.get(key.turn) ?? key.turn };
  });
}

/**
 * Finds the compensated work that was called in the turn of a kept uuid, or has one in its input, and the calls for
 * whose sake the retry keeps that uuid. Later steps are not suspected, because a uuid at the top of a function, such as
 * an order's id, would then forbid most retries.
 */
export function sharersOf(
  uuids: readonly KeptUuid[],
  reversed: readonly Reversed[],
  { lastCallTurnOf, effects }: Cut,
): { compensated: string[]; kept: Call[] } {
  const compensated: string[] = [];
  let firstTurn = Infinity;
  for (const { call, paths, input } of reversed) {
    const callTurn = lastCallTurnOf(call);
    const uuid = uuids.find(({ turn, value }) => turn === callTurn || input.includes(value));
    if (uuid === undefined) continue;
    for (const path of paths) compensated.push(path);
    firstTurn = Math.min(firstTurn, uuid.turn);
  }
  return { compensated, kept: effects.filter((call) => lastCallTurnOf(call) >= firstTurn) };
}
