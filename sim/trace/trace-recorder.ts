import type { TraceRecord } from '../run.js';

export interface PlacedRecord {
  readonly atUs: number;
  readonly nodeIndex: number;
  readonly record: TraceRecord;
}

/**
 * Collects the trace records of one thread's nodes during a window of virtual time. Each node's records are in
 * execution order.
 */
export class TraceRecorder {
  private placed: PlacedRecord[] = [];

  add(atUs: number, nodeIndex: number, record: TraceRecord): void {
    this.placed.push({ atUs, nodeIndex, record });
  }

  /** Returns and clears the collected records. */
  take(): readonly PlacedRecord[] {
    const { placed } = this;
    this.placed = [];
    return placed;
  }
}

/**
 * Merges the records of one window of virtual time, ordered by time and then by node. Each node's own order is
 * preserved.
 */
export function mergeInTraceOrder<T extends { readonly atUs: number; readonly nodeIndex: number }>(
  parts: readonly (readonly T[])[],
): readonly T[] {
  const only = parts.length === 1 ? parts[0] : undefined;
  if (only !== undefined && isInOrder(only)) return only;
  return parts.flat().sort((a, b) => a.atUs - b.atUs || a.nodeIndex - b.nodeIndex);
}

function isInOrder(part: readonly { readonly atUs: number; readonly nodeIndex: number }[]): boolean {
  for (let i = 1; i < part.length; i++) {
    const before = part[i - 1]!;
    const after = part[i]!;
    if (before.atUs > after.atUs || (before.atUs === after.atUs && before.nodeIndex > after.nodeIndex)) return false;
  }
  return true;
}
