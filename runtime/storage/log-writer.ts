import { assert } from '../assert.js';
import type { Lsn } from '../actor/envelope.js';
import type { Disk, DiskError } from '../ports.js';
import { FILE_HEADER_BYTES, RECORD_OVERHEAD_BYTES, putFileHeader, putRecord } from './format/file-format.js';
import { segmentName } from './format/file-names.js';
import { RECORDS_PER_BATCH_MAX } from './format/record-header.js';
import type { FaultPoints } from './fault-points.js';
import type { Limits } from './options.js';

/** A segment that will not grow any more; everything in it is durable. */
export interface ClosedSegment {
  readonly number: number;
  readonly lastLsn: Lsn;
}

/** The position at which writing continues. */
export interface LogPosition {
  /** The number of the segment that is being appended to, or 0 if there is none. */
  readonly segmentNumber: number;
  /** The size of the open segment, all of which is durable. */
  readonly segmentBytes: number;
  readonly lastLsn: Lsn;
  readonly closed: readonly ClosedSegment[];
}

export interface LogEvents {
  durable(lsn: Lsn): void;
  failed(reason: string): void;
  readonly firesAt: FaultPoints;
}

interface PendingRecord {
  readonly lsn: Lsn;
  readonly payload: Uint8Array;
  /** The number of this record's snapshot files that are not durable yet. The record is written when this reaches 0. */
  filesAwaited: number;
}

/**
 * Implements group commit. Pending records form one batch, which is appended and synced while further records
 * accumulate. Records that arrive during the append still join the batch, because the sync covers them too.
 *
 * Invariant: only one batch is in flight. Everything before that batch is durable, so only the last segment can end in
 * a partly written record.
 */
export class LogWriter {
  private pending: PendingRecord[] = [];
  private state: 'idle' | 'busy' | 'failed' = 'idle';
  private segmentNumber: number;
  private segmentBytes: number;
  private writtenLsn: Lsn;
  private isNewSegment = false;
  private closed: ClosedSegment[];
  durableLsn: Lsn;
  /** The total size of all batches written by this writer. */
  appendedBytes = 0;

  constructor(
    private readonly disk: Disk,
    private readonly limits: Limits,
    position: LogPosition,
    private readonly events: LogEvents,
  ) {
    this.segmentNumber = position.segmentNumber;
    this.segmentBytes = position.segmentBytes;
    this.writtenLsn = position.lastLsn;
    this.durableLsn = position.lastLsn;
    this.closed = [...position.closed];
  }

  /** Queues a record. It is written after `fileDurable` has been called `filesAwaited` times. */
  add(lsn: Lsn, payload: Uint8Array, filesAwaited: number): void {
    this.pending.push({ lsn, payload, filesAwaited });
    if (this.state === 'idle') this.startBatch();
  }

  fileDurable(lsn: Lsn): void {
    const record = this.pending.find((candidate) => candidate.lsn === lsn);
    assert(record !== undefined && record.filesAwaited > 0, `record ${lsn} is not waiting for a file`);
    record.filesAwaited--;
    if (this.state === 'idle') this.startBatch();
  }

  /** Stops writing, without waiting for operations in flight. */
  halt(): void {
    this.state = 'failed';
    this.pending = [];
  }

  /**
   * Returns the closed segments that are covered by the checkpoint at `lsn`, oldest first. The writer stops tracking
   * them, and the caller deletes their files. A segment is returned only after a later segment has a durable record.
   * One segment must always remain, because recovery treats a checkpoint without a log as damage.
   */
  takeSegmentsUpTo(lsn: Lsn): readonly ClosedSegment[] {
    const isRemovable = (segment: ClosedSegment): boolean =>
      segment.lastLsn <= lsn && segment.lastLsn < this.durableLsn;
    const taken = this.closed.filter(isRemovable);
    this.closed = this.closed.filter((segment) => !isRemovable(segment));
    return taken;
  }

  private startBatch(): void {
    if (this.pending.length === 0 || this.pending[0]!.filesAwaited > 0) return;
    this.state = 'busy';
    if (this.segmentNumber === 0 || this.isSegmentFull()) this.openSegment();
    const file = segmentName(this.segmentNumber);
    this.disk.append(file, this.takeBatch(), (error) => {
      if (this.failedBy(error, 'append to', file)) return;
      const joined = this.takeBatch();
      if (joined.length > 0) this.disk.append(file, joined, (late) => void this.failedBy(late, 'append to', file));
      this.syncBatch(file);
    });
  }

  private isSegmentFull(): boolean {
    const { segmentBytes, limits, events } = this;
    return segmentBytes >= limits.segmentBytes || (segmentBytes > 0 && events.firesAt('log.roll-segment'));
  }

  private openSegment(): void {
    if (this.segmentNumber > 0) this.closed.push({ number: this.segmentNumber, lastLsn: this.durableLsn });
    this.segmentNumber++;
    this.segmentBytes = 0;
    this.isNewSegment = true;
  }

  private syncBatch(file: string): void {
    const lsn = this.writtenLsn;
    this.disk.sync(file, (error) => {
      if (this.failedBy(error, 'sync', file)) return;
      if (!this.isNewSegment) return this.commit(lsn);
      this.disk.syncDirectory((directoryError) => {
        if (this.failedBy(directoryError, 'sync the directory after creating', file)) return;
        this.isNewSegment = false;
        this.commit(lsn);
      });
    });
  }

  private commit(lsn: Lsn): void {
    assert(lsn > this.durableLsn, 'a batch holds at least one record');
    this.durableLsn = lsn;
    // The writer stays `busy` during the callback. If the listener adds records, they all go into one batch.
    this.events.durable(lsn);
    if (this.state !== 'busy') return;
    this.state = 'idle';
    this.startBatch();
  }

  /** Encodes all records that can be written now, preceded by the file header if the segment is new. */
  private takeBatch(): Uint8Array {
    const count = this.batchCount();
    const headerBytes = this.segmentBytes === 0 && count > 0 ? FILE_HEADER_BYTES : 0;
    let length = headerBytes;
    for (let i = 0; i < count; i++) length += this.pending[i]!.payload.length + RECORD_OVERHEAD_BYTES;
    const bytes = new Uint8Array(length);
    let at = 0;
    if (headerBytes > 0) {
      at = putFileHeader(bytes, at, { kind: 'log', number: this.segmentNumber, firstLsn: this.writtenLsn + 1 });
    }
    const place = { arrayOffset: this.segmentBytes, durableLsn: this.durableLsn };
    for (let i = 0; i < count; i++) {
      const { lsn, payload } = this.pending[i]!;
      assert(lsn === this.writtenLsn + 1, 'records are written in the order of their LSNs');
      at = putRecord(bytes, at, lsn, payload, place);
      this.writtenLsn = lsn;
    }
    if (count === this.pending.length) this.pending = [];
    else this.pending.splice(0, count);
    this.segmentBytes += length;
    this.appendedBytes += length;
    return bytes;
  }

  private batchCount(): number {
    const batchBytes = this.pending.length > 1 && this.events.firesAt('log.batch-of-one') ? 1 : this.limits.batchBytes;
    let bytes = 0;
    let count = 0;
    for (const { lsn, payload, filesAwaited } of this.pending) {
      if (filesAwaited > 0 || bytes >= batchBytes || lsn - this.durableLsn > RECORDS_PER_BATCH_MAX) break;
      bytes += payload.length + RECORD_OVERHEAD_BYTES;
      count++;
    }
    return count;
  }

  /** Returns true if writing must stop, because of this error or an earlier one. A failed sync is never retried. */
  private failedBy(error: DiskError | undefined, doing: string, file: string): boolean {
    if (this.state === 'failed') return true;
    if (error === undefined) return false;
    this.halt();
    this.events.failed(`cannot ${doing} ${file}: ${error.message}`);
    return true;
  }
}
