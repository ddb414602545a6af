export interface ByteRange {
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
}

/**
 * Splits the unsynced tail of a file, from `syncedLength` to `length`, at sector boundaries. A power loss can lose each
 * of the resulting ranges independently.
 */
export function unsyncedSectors(syncedLength: number, length: number, sectorBytes: number): readonly ByteRange[] {
  const ranges: ByteRange[] = [];
  for (let from = syncedLength; from < length;) {
    const to = Math.min(from - (from % sectorBytes) + sectorBytes, length);
    ranges.push({ from, to });
    from = to;
  }
  return ranges;
}
