import { t } from '../../../runtime/schema/schema.js';
import { configurationType, type Configuration } from '../configuration/configuration.js';
import type { ImageWriting } from './image-writing.js';

/** The schema of a snapshot's header, which is sent with every chunk. */
export const snapshotHeadType = t.object({
  index: t.int,
  term: t.int,
  prefixHash: t.int,
  configurationIndex: t.int,
  configuration: configurationType,
  size: t.int,
  session: t.string,
});

/**
 * A snapshot's header. `index` and `term` identify its last entry, and `prefixHash` is the hash of the log up to there.
 */
export type SnapshotHead = {
  readonly index: number;
  readonly term: number;
  readonly prefixHash: number;
  /**
   * The configuration at `index` and the index of its log entry. Without this information, a member would revert to an
   * old configuration (§7).
   */
  readonly configurationIndex: number;
  readonly configuration: Configuration;
  /** The size of the image in bytes. */
  readonly size: number;
  /**
   * The snapshot's content id, built from a hash of its bytes. It lets a new leader resume a transfer and keeps chunks
   * of different snapshots apart. It is '' for a snapshot with `parts`, which is hashed only when it is first sent.
   */
  readonly session: string;
};

/**
 * The encoded replicated state. If the state machine already holds the items of its large list in encoded form, the
 * snapshot refers to those bytes instead of copying them. The shared bytes are kept in `parts`, a series of encoded
 * lists, and belong at offset `partsAt` in `image`.
 */
export type Image = {
  readonly image: Uint8Array;
  readonly parts?: Uint8Array[];
  readonly partsAt?: number;
};

/** All bytes of an image as a list of pieces, with the end offset of each. */
export interface WholeImage {
  readonly pieces: readonly Uint8Array[];
  readonly ends: readonly number[];
  readonly size: number;
}

/** The replicated state up to `head.index` (§7). */
export type Snapshot = Image & { readonly head: SnapshotHead };

export interface OutgoingSnapshot {
  readonly snapshot: Snapshot;
  readonly bytes: WholeImage;
  /** How many bytes the follower has acknowledged. */
  readonly offset: number;
  /** Set while the snapshot's content id is being computed: the number of bytes hashed so far, and the hash state. */
  readonly naming?: { readonly at: number; readonly lanes: readonly [number, number] };
}

/**
 * A snapshot on disk. It also records the index, term and prefix hash of the last entry that was removed from the log.
 */
export type StoredSnapshot = Snapshot & {
  readonly baseIndex: number;
  readonly baseTerm: number;
  readonly baseHash: number;
};

/** The contiguous chunks received so far. They are kept in memory, so a transfer restarts after a crash. */
export interface IncomingSnapshot {
  readonly session: string;
  readonly pieces: Uint8Array[];
  received: number;
  /** Set once all chunks of a snapshot that is installed in steps have arrived. */
  installing?: Installing;
}

/** A received snapshot is concatenated, decoded and written while the member keeps responding to its leader. */
export interface Installing {
  readonly head: SnapshotHead;
  readonly pieces: (readonly Uint8Array[])[];
  readonly joining: Joining;
  /** The `Replica`, once the pieces are joined. Its machine is decoded in the steps after that. */
  replica: { readonly machine: unknown } | undefined;
  /** Set once the replica is ready and the snapshot is being written. */
  stored: StoredSnapshot | undefined;
}

/** Pieces that are being copied into one buffer. `at` is the number of bytes copied, and `lanes` is the state of their hash. */
export interface Joining {
  readonly image: Uint8Array;
  at: number;
  lanes: readonly [number, number];
}

/**
 * A snapshot that is built in the background, because the state is too large to encode in one step (§7). It captures
 * the state as of its start, and is encoded, concatenated and written while the member keeps handling messages. Until
 * the snapshot is on disk, recovery uses the previous snapshot and the log.
 */
export interface BackgroundSnapshot {
  readonly head: Omit<SnapshotHead, 'size' | 'session'>;
  readonly writing: ImageWriting;
  /** Set once encoding has finished. A snapshot with `parts` is not hashed here. */
  joining: Joining | undefined;
  /** Set once the snapshot is complete and is being written. */
  stored: StoredSnapshot | undefined;
  /** The monotonic time of the next step. */
  dueMs: number;
}
