import type { Lsn } from '../actor/envelope.js';
import type { Disk } from '../ports.js';
import { encodeCheckpoint } from './format/checkpoint-file.js';
import { appendPieces, remove, rename, runDiskScript, sync, syncDirectory, type DiskScript } from './disk-script.js';
import type { DurableImage, LogWrite } from './durable-image.js';
import type { FaultPoints } from './fault-points.js';
import { checkpointName, segmentName, TEMPORARY_SUFFIX } from './format/file-names.js';
import type { LogWriter } from './log-writer.js';
import type { Limits } from './options.js';
import type { RecordCodec } from './format/record-codec.js';

/** A checkpoint that has been written and synced under its temporary name. */
interface Prepared {
  readonly lsn: Lsn;
  readonly bytes: number;
}

/**
 * The threshold for postponing checkpoints that would free no space. A checkpoint contains the actors' own logs
 * (`storage.append`). While those logs only grow, each checkpoint just copies the same entries again. So once they have
 * grown by `LARGE_BYTES`, the next checkpoint waits until an actor truncates or compacts its log. It stops waiting when
 * the write-ahead log has grown by `GROWTH_WITHOUT_COMPACTION` times the size of those entries.
 */
const LARGE_BYTES = 4 * 1024 * 1024;
const GROWTH_WITHOUT_COMPACTION = 8;

/**
 * Replaces the start of the write-ahead log with a checkpoint of the stored state. A checkpoint is taken when the log
 * has grown by at least `checkpointBytes` and by at least the size of the last checkpoint, which bounds write
 * amplification.
 *
 * A checkpoint of LSN n is written under a temporary name and synced. It is renamed once the log is durable up to n.
 * Once the rename is durable, the files before n are removed. A crash in between leaves either the old state, or the
 * new state and some unused files.
 */
export class Checkpointer {
  private state: 'idle' | 'preparing' | 'replacing' = 'idle';
  private prepared: Prepared | undefined;
  private lastCheckpointBytes = 0;
  /**
   * The number of bytes that actors have appended to their own logs. It is reset when any actor truncates or compacts
   * its log. A record is counted only if all of its writes are appends.
   */
  private uncutBytes = 0;
  private appendedBytesAtLast: number;

  constructor(
    private readonly disk: Disk,
    private readonly limits: Limits,
    private readonly codec: RecordCodec,
    private readonly writer: LogWriter,
    /** The LSN of the last completed checkpoint, or 0. */
    private checkpointLsn: Lsn,
    /** The number of bytes written to the log after the last checkpoint. */
    logBytes: number,
    private readonly events: { readonly failed: (reason: string) => void; readonly firesAt: FaultPoints },
  ) {
    this.appendedBytesAtLast = -logBytes;
  }

  noteRecord(writes: readonly LogWrite[], bytes: number): void {
    if (writes.some(({ kind }) => kind === 'compact' || kind === 'truncate')) this.uncutBytes = 0;
    else if (writes.every(({ kind }) => kind === 'append')) this.uncutBytes += bytes;
  }

  /**
   * Starts a checkpoint if one is due, or commits a written checkpoint once the log is durable up to its LSN. Call this
   * after every sync of the log. `image` is the stored state including all records up to `imageLsn`, even those that
   * are not durable yet.
   */
  advance(image: DurableImage, imageLsn: Lsn): void {
    if (this.prepared !== undefined && this.prepared.lsn <= this.writer.durableLsn) return this.replace(this.prepared);
    const grown = this.writer.appendedBytes - this.appendedBytesAtLast;
    if (this.state !== 'idle' || grown <= 0) return;
    if (!this.isDue(grown) && !this.events.firesAt('log.checkpoint-early')) return;
    this.state = 'preparing';
    this.appendedBytesAtLast = this.writer.appendedBytes;
    const chunks = encodeCheckpoint(this.codec, image.writes(), imageLsn, this.limits.batchBytes);
    let bytes = 0;
    const counted = function* (): Generator<Uint8Array> {
      for (const chunk of chunks) {
        bytes += chunk.length;
        yield chunk;
      }
    };
    this.run(prepare(checkpointName(imageLsn) + TEMPORARY_SUFFIX, counted()), () => {
      this.prepared = { lsn: imageLsn, bytes };
      if (imageLsn <= this.writer.durableLsn) this.replace(this.prepared);
    });
  }

  private isDue(grownBytes: number): boolean {
    const copiedBytes = this.uncutBytes < LARGE_BYTES ? 0 : this.uncutBytes;
    const { checkpointBytes } = this.limits;
    return grownBytes >= Math.max(checkpointBytes, this.lastCheckpointBytes, GROWTH_WITHOUT_COMPACTION * copiedBytes);
  }

  private replace({ lsn, bytes }: Prepared): void {
    this.prepared = undefined;
    this.state = 'replacing';
    this.run(makeReal(lsn), () => {
      const garbage = this.writer.takeSegmentsUpTo(lsn).map(({ number }) => segmentName(number));
      if (this.checkpointLsn > 0) garbage.push(checkpointName(this.checkpointLsn));
      this.checkpointLsn = lsn;
      this.lastCheckpointBytes = bytes;
      this.run(removeAll(garbage), () => {
        this.state = 'idle';
      });
    });
  }

  private run(script: DiskScript<void>, then: () => void): void {
    runDiskScript(this.disk, script, (outcome) => {
      if (outcome.ok) return then();
      this.events.failed(`cannot write a checkpoint: ${String(outcome.error)}`);
    });
  }
}

/**
 * Writes and syncs the temporary checkpoint file. `chunks` is lazy, so the node can handle other events between two
 * chunks.
 */
function* prepare(file: string, chunks: Iterable<Uint8Array>): DiskScript<void> {
  for (const chunk of chunks) yield* appendPieces(file, [chunk]);
  yield* sync(file);
}

function* makeReal(lsn: Lsn): DiskScript<void> {
  const file = checkpointName(lsn);
  yield* rename(file + TEMPORARY_SUFFIX, file);
  yield* syncDirectory();
}

function* removeAll(files: readonly string[]): DiskScript<void> {
  for (const file of files) yield* remove(file);
}
