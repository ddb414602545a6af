/**
 * Selects the disk operations that a fault affects. `ppm` is the fraction of operations, in parts per million. If
 * `most` is set, the fault stops after affecting that many.
 */
export interface HitRule {
  readonly ppm: number;
  readonly most?: number;
  /** The sector size, for faults that affect whole sectors. Default 512. */
  readonly sectorBytes?: number;
}

/**
 * Faults that affect only some disk operations, and do so silently. An affected append reports success but is lost or
 * written to the wrong place. An affected read returns wrong data.
 */
export interface DiskHitRules {
  /** The bytes overwrite other data, in the same file or another one. */
  readonly misdirects?: HitRule;
  /** The bytes are never written. */
  readonly phantoms?: HitRule;
  /** A read returns only a prefix of the file, without an error. */
  readonly shortReads?: HitRule;
  /** A read returns one flipped bit. The data on disk is intact. */
  readonly corruptReads?: HitRule;
}

/** Overrides the random choice of which unsynced data survives a power loss. */
export interface CrashBias {
  /** How many of each file's unsynced bytes survive: none, all, or some but not all. */
  readonly bytes?: 'none' | 'all' | 'part';
  /** Whether none or all of the unsynced creations, renames and removals survive. */
  readonly names?: 'none' | 'all';
  /** Each unsynced sector of this size is written or lost independently. A lost sector reads as zeros. */
  readonly sectorBytes?: number;
}

/** A fault that silently and immediately corrupts synced data. */
export interface Rot {
  readonly what: 'bit' | 'sector';
  readonly count: number;
  readonly sectorBytes: number;
}

export interface DiskFaults extends DiskHitRules {
  /** Syncs fail. The affected data is never written, even if a later sync succeeds. */
  readonly syncFails?: boolean;
  /** Like `syncFails`, but only for directory syncs. */
  readonly directorySyncFails?: boolean;
  /**
   * File and directory syncs report success without writing anything. With `later`, the first sync after the fault ends
   * writes the data. With `never`, the data is never written.
   */
  readonly syncLies?: 'later' | 'never';
  /** Appends fail after some prefix of their bytes. */
  readonly full?: boolean;
  readonly readFails?: boolean;
  /** No operation completes until the stall ends. Waiting operations then complete in order. */
  readonly stalled?: boolean;
  /** Added to the latency of every operation. */
  readonly extraLatencyUs?: number;
  readonly crashBias?: CrashBias;
}
