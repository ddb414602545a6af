import type { Plain } from '../schema/data.js';
import type { Lsn } from '../actor/envelope.js';
import type { Disk } from '../ports.js';
import { crc32c, joinedCrc32c } from './format/crc32c.js';
import { append, appendPieces, remove, runDiskScript, sync, syncDirectory, type DiskScript } from './disk-script.js';
import { FILE_HEADER_BYTES, putFileHeader } from './format/file-format.js';
import { snapshotName } from './format/file-names.js';
import type { PreparedState } from './prepared-state.js';
import type { RecordCodec } from './format/record-codec.js';
import { putRecordHeader, putUint32, RECORD_HEADER_BYTES, ZERO_SECTORS_UNKNOWN } from './format/record-header.js';
import { inPartsOf, LARGE_BYTES, payloadInPieces } from './format/snapshot-payload.js';

/** The size of one disk write. The node can do other work between two writes. */
const PART_BYTES = 262_144;

/**
 * The snapshot file is synced every time this many bytes have been written. A large backlog of unsynced snapshot data
 * would slow down the syncs of the write-ahead log on the same disk.
 */
const SYNC_EVERY_BYTES = 4_194_304;

/**
 * Snapshot files are named `snapshot-<lsn>-<ordinal>.dat`. For an ordinary snapshot, the ordinal is the index of the
 * write within its log record. Snapshots written in the background take their ordinals from here upwards, so that the
 * names cannot collide.
 */
const FIRST_ORDINAL = 1_000_000;

interface Prepared {
  readonly value: Plain;
  readonly file: string;
  state: 'under-way' | 'ready' | 'unwanted';
}

/**
 * Snapshots that are written in the background before they are committed, at most one per actor. A large snapshot takes
 * a long time to write, and log records must not wait for it. The files have the ordinary snapshot format. Recovery
 * deletes such a file unless a record refers to it.
 */
export class PreparedSnapshots {
  private readonly byActor = new Map<string, Prepared>();
  private readonly checksums = new KeptChecksums();
  private nextOrdinal = FIRST_ORDINAL;

  constructor(
    private readonly disk: Disk,
    private readonly codec: RecordCodec,
    private readonly maxSnapshotBytes: number,
  ) {}

  /**
   * Starts writing a value, which must not be modified afterwards. It replaces the actor's previous prepared snapshot.
   */
  start(actor: string, value: Plain, lsn: Lsn): void {
    this.drop(actor);
    const pieces = payloadInPieces(this.codec, actor, value);
    const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
    if (length > this.maxSnapshotBytes) return;
    const ordinal = this.nextOrdinal++;
    const prepared: Prepared = { value, file: snapshotName(lsn, ordinal), state: 'under-way' };
    this.byActor.set(actor, prepared);
    const isWanted = (): boolean => prepared.state !== 'unwanted';
    const script = writeInParts(prepared.file, { lsn, ordinal, length }, pieces, this.checksums, isWanted);
    runDiskScript(this.disk, script, (outcome) => {
      if (outcome.ok && isWanted()) {
        prepared.state = 'ready';
        return;
      }
      // The write failed or the snapshot was discarded, so delete the file. After a failure, `stateOf` returns `absent`
      // and the actor can try again.
      if (this.byActor.get(actor) === prepared) this.byActor.delete(actor);
      this.remove(prepared.file);
    });
  }

  stateOf(actor: string, value: Plain): PreparedState {
    const prepared = this.byActor.get(actor);
    return prepared?.value === value && prepared.state !== 'unwanted' ? prepared.state : 'absent';
  }

  /**
   * Returns the name of a prepared snapshot's file, which a log record can then refer to, and stops tracking the file.
   * Returns undefined if the snapshot is not ready.
   */
  take(actor: string, value: Plain): string | undefined {
    if (this.stateOf(actor, value) !== 'ready') return undefined;
    const file = this.byActor.get(actor)?.file;
    this.byActor.delete(actor);
    return file;
  }

  drop(actor: string): void {
    const prepared = this.byActor.get(actor);
    if (prepared === undefined) return;
    this.byActor.delete(actor);
    if (prepared.state === 'ready') this.remove(prepared.file);
    else prepared.state = 'unwanted';
  }

  /** Errors are ignored, because recovery deletes unused snapshot files at the next start. */
  private remove(file: string): void {
    runDiskScript(this.disk, remove(file), () => undefined);
  }
}

/**
 * Caches the checksum of each buffer until the buffer is garbage-collected. This helps because a large snapshot reuses
 * most buffers of the previous snapshot.
 */
class KeptChecksums {
  private readonly ofPieces = new WeakMap<Uint8Array, number>();

  /** Extends the checksum `crc` with the given piece. */
  after(crc: number, piece: Uint8Array): number {
    if (piece.length < LARGE_BYTES) return crc32c(piece, 0, piece.length, crc);
    const own = this.ofPieces.get(piece) ?? crc32c(piece);
    this.ofPieces.set(piece, own);
    return joinedCrc32c(crc, own, piece.length);
  }
}

/** Writes a snapshot file in the format of `encodeSnapshotFile`. The payload is given as a list of buffers. */
function* writeInParts(
  file: string,
  { lsn, ordinal, length }: { readonly lsn: Lsn; readonly ordinal: number; readonly length: number },
  pieces: readonly Uint8Array[],
  checksums: KeptChecksums,
  isWanted: () => boolean,
): DiskScript<void> {
  const head = new Uint8Array(FILE_HEADER_BYTES + RECORD_HEADER_BYTES);
  const at = putFileHeader(head, 0, { kind: 'snapshot', number: ordinal, firstLsn: lsn });
  let crc = putRecordHeader(head, at, { lsn, durableLsn: lsn - 1, zeroSectors: ZERO_SECTORS_UNKNOWN, length });
  yield* append(file, head);
  let unsyncedBytes = 0;
  for (const ofPart of inPartsOf(PART_BYTES, pieces)) {
    if (!isWanted()) return;
    for (const piece of ofPart) crc = checksums.after(crc, piece);
    yield* appendPieces(file, ofPart);
    for (const piece of ofPart) unsyncedBytes += piece.length;
    if (unsyncedBytes < SYNC_EVERY_BYTES) continue;
    yield* sync(file);
    unsyncedBytes = 0;
  }
  const end = new Uint8Array(4);
  putUint32(end, 0, crc);
  yield* append(file, end);
  yield* sync(file);
  yield* syncDirectory();
}
