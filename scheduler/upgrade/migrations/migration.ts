import type { KeyValue, Operation } from '../../../protocols/coordinator/index.js';
import type { StoreContext, Transaction } from '../../../protocols/recipes/client/client.js';

/** What a migration knows during one scan of its prefixes. */
export interface ScanMemory {
  /** The store's revision at the first page. */
  readonly firstRevision: number;
  /** For the migration's own use. */
  readonly runIds: Set<string>;
}

/**
 * Converts one kind of old record. Every member runs a migration whose marker is absent, possibly at the same time as
 * other members and beside the scheduler of the last release. So each conversion must compare the record's revision, and
 * must find nothing to do the second time.
 */
export interface Migration {
  readonly name: string;
  /** The key that exists once the migration has finished. */
  readonly marker: string;
  /** The prefixes to scan, in order. */
  readonly prefixes: readonly string[];
  /** Returns the transaction that converts a record, or undefined if the record needs none. */
  convert?(context: StoreContext, entry: KeyValue, memory: ScanMemory, clusterVersion: number): Transaction | undefined;
  /** Returns the write of the marker, if the marker has a value. */
  putMarker?(context: StoreContext): Operation;
}
