import type { Plain } from '../schema/data.js';
import type { Durable } from '../actor/actor.js';
import type { Lsn } from '../actor/envelope.js';
import type { PreparedState } from './prepared-state.js';

/** One write by an actor. The storage takes ownership of `value`, and no other code will modify the value. */
export type StorageWrite =
  | { readonly kind: 'put'; readonly actor: string; readonly cell: string; readonly value: Plain }
  | { readonly kind: 'delete'; readonly actor: string; readonly cell: string }
  | { readonly kind: 'append'; readonly actor: string; readonly index: number; readonly entry: Plain }
  | { readonly kind: 'truncate'; readonly actor: string; readonly fromIndex: number }
  | { readonly kind: 'compact'; readonly actor: string; readonly uptoIndex: number }
  | { readonly kind: 'snapshot'; readonly actor: string; readonly value: Plain };

export interface RecoveredStorage {
  /** Each actor's stored data, keyed by actor path. */
  readonly actors: ReadonlyMap<string, Durable>;
  readonly lastLsn: Lsn;
  /** The incarnation number that the node recorded at its last start, or 0 if it has never started. */
  readonly incarnation: number;
  /**
   * The number of partly written bytes that recovery removed from the end of the log. The `node-started` observation
   * reports this number.
   */
  readonly tornBytes: number;
}

/**
 * Thrown when the writes of one handler call exceed a storage limit. Nothing was written, and the storage remains
 * usable.
 */
export class RecordTooLarge extends Error {
  constructor(actor: string, what: string, bytes: number, option: string, limit: number) {
    super(
      `${actor}: ${what} of ${bytes} bytes is above ${option} (${limit}); write less in one turn, or raise the limit`,
    );
    this.name = 'RecordTooLarge';
  }
}

export interface StorageEvents {
  recovered(found: RecoveredStorage): void;
  /** Everything up to `lsn` is durable. Called with increasing LSNs. */
  durable(lsn: Lsn): void;
  /**
   * A sync failed, or the log has damage that a crash cannot explain. The node must stop, so that no data is lost
   * silently.
   */
  failed(reason: string): void;
}

/**
 * A node's durable state: one write-ahead log whose records contain the named values, logs and snapshots of all actors.
 * `append` returns immediately, and several records share one sync (group commit).
 */
export interface NodeStorage {
  open(): void;
  /**
   * Appends the writes of one handler call as one atomic record and returns the record's LSN. If the record is too
   * large, throws RecordTooLarge without writing anything.
   */
  append(writes: readonly StorageWrite[]): Lsn;
  /**
   * Starts writing an actor's next snapshot in the background. The value must not be modified afterwards. Once it is
   * `ready`, passing the same object to `append` commits it without writing it again. Each call replaces the actor's
   * previous prepared snapshot.
   */
  prepareSnapshot?(actor: string, value: Plain): void;
  preparedSnapshot?(actor: string, value: Plain): PreparedState;
  /** Records the node's new incarnation and returns the record's LSN. */
  appendIncarnation(incarnation: number): Lsn;
  /**
   * Everything that an actor has written, durable or not, or undefined if it has written nothing. Used to restart a
   * failed actor.
   */
  imageOf(actor: string): Durable | undefined;
  readonly durableLsn: Lsn;
  readonly lastLsn: Lsn;
}

export type StorageFactory = (events: StorageEvents) => NodeStorage;
