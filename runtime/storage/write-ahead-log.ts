import type { Durable } from '../actor/actor.js';
import { assert } from '../assert.js';
import type { Plain } from '../schema/data.js';
import type { Lsn } from '../actor/envelope.js';
import type { Disk } from '../ports.js';
import { Checkpointer } from './checkpointer.js';
import { DamagedStorage } from './damage.js';
import { append, remove, runDiskScript, sync, syncDirectory, type DiskScript } from './disk-script.js';
import { DurableImage, type LogWrite } from './durable-image.js';
import { nothingFires, type FaultPoints } from './fault-points.js';
import { snapshotName } from './format/file-names.js';
import { LogWriter } from './log-writer.js';
import { withDefaults, type Limits, type WriteAheadLogOptions } from './options.js';
import { RecordCodec } from './format/record-codec.js';
import { recover, type Recovery } from './recovery.js';
import { PreparedSnapshots } from './prepared-snapshots.js';
import type { PreparedState } from './prepared-state.js';
import { encodeSnapshotFile } from './format/snapshot-file.js';
import {
  RecordTooLarge,
  type NodeStorage,
  type StorageEvents,
  type StorageFactory,
  type StorageWrite,
} from './storage.js';
import { MemoryCheckingCodec, OutOfMemory } from './memory-check.js';

/**
 * Stores a node's durable state in one directory, as `wal-<n>.log`, `checkpoint-<lsn>.log` and
 * `snapshot-<lsn>-<k>.dat`. Other files are left alone. Throws RangeError if an option is invalid.
 * @param firesAt Decides when to force rare behaviour (see `STORAGE_FAULT_POINTS`). Only the simulator passes this.
 */
export function writeAheadLog(
  disk: Disk,
  options: WriteAheadLogOptions = {},
  firesAt: FaultPoints = nothingFires,
): StorageFactory {
  const limits = withDefaults(options);
  return (events) => new WriteAheadLog(disk, limits, events, firesAt);
}

interface SnapshotToWrite {
  readonly file: string;
  readonly ordinal: number;
  readonly payload: Uint8Array;
}

/** The parts of the write-ahead log that exist only once recovery has finished. */
interface OpenLog {
  readonly image: DurableImage;
  readonly writer: LogWriter;
  readonly checkpointer: Checkpointer;
}

class WriteAheadLog implements NodeStorage {
  private readonly codec = new RecordCodec();
  private state: 'new' | 'opening' | 'open' | 'failed' = 'new';
  private log: OpenLog | undefined;
  lastLsn: Lsn = 0;
  /**
   * Old snapshot files that are waiting to be deleted, oldest first. `lsn` is the log record that replaced the
   * snapshot. The file can be deleted once that record is durable.
   */
  private superseded: { readonly lsn: Lsn; readonly file: string }[] = [];
  private readonly prepared: PreparedSnapshots;

  constructor(
    private readonly disk: Disk,
    private readonly limits: Limits,
    private readonly events: StorageEvents,
    private readonly firesAt: FaultPoints,
  ) {
    this.prepared = new PreparedSnapshots(disk, this.codec, limits.maxSnapshotBytes);
  }

  get durableLsn(): Lsn {
    return this.log?.writer.durableLsn ?? 0;
  }

  open(): void {
    assert(this.state === 'new', 'a storage can only be opened once');
    this.state = 'opening';
    runDiskScript(this.disk, recover(new MemoryCheckingCodec(this.disk), this.limits), (outcome) => {
      if (outcome.ok) return this.start(outcome.value);
      const { error } = outcome;
      this.fail(
        error instanceof DamagedStorage || error instanceof OutOfMemory
          ? error.message
          : `cannot read the storage: ${String(error)}`,
      );
    });
  }

  append(writes: readonly StorageWrite[]): Lsn {
    assert(writes.length > 0, 'a record holds at least one write');
    if (!writes.some((write) => write.kind === 'snapshot'))
      return this.appendRecord(writes as readonly LogWrite[], writes);
    const lsn = this.lastLsn + 1;
    const snapshots: SnapshotToWrite[] = [];
    const logged = writes.map((write, ordinal): LogWrite => {
      if (write.kind !== 'snapshot') return write;
      const { actor, value } = write;
      const ready = this.prepared.take(actor, value);
      if (ready !== undefined) return { kind: 'snapshot', actor, file: ready };
      this.prepared.drop(actor);
      const file = snapshotName(lsn, ordinal);
      const payload = this.codec.encodePlain([actor, value]);
      const limit = this.limits.maxSnapshotBytes;
      if (payload.length > limit)
        throw new RecordTooLarge(actor, 'a snapshot', payload.length, 'maxSnapshotBytes', limit);
      snapshots.push({ file, ordinal, payload });
      return { kind: 'snapshot', actor, file };
    });
    return this.appendRecord(logged, writes, snapshots);
  }

  prepareSnapshot(actor: string, value: Plain): void {
    if (this.state === 'open') this.prepared.start(actor, value, this.lastLsn + 1);
  }

  preparedSnapshot(actor: string, value: Plain): PreparedState {
    return this.prepared.stateOf(actor, value);
  }

  appendIncarnation(incarnation: number): Lsn {
    return this.appendRecord([{ kind: 'incarnation', incarnation }], []);
  }

  imageOf(actor: string): Durable | undefined {
    return this.log?.image.durableOf(actor);
  }

  private appendRecord(
    logged: readonly LogWrite[],
    writes: readonly StorageWrite[],
    snapshots: readonly SnapshotToWrite[] = [],
  ): Lsn {
    const { log } = this;
    assert(log !== undefined, 'nothing is appended before the storage has been recovered');
    // The node is about to halt. Until it does, its writes are discarded.
    if (this.state === 'failed') return ++this.lastLsn;
    const payload = this.codec.encode(logged);
    const { maxRecordBytes } = this.limits;
    if (payload.length > maxRecordBytes) {
      const first = writes[0];
      throw new RecordTooLarge(
        first?.actor ?? '',
        'the record of a turn',
        payload.length,
        'maxRecordBytes',
        maxRecordBytes,
      );
    }
    const lsn = ++this.lastLsn;
    for (let i = 0; i < logged.length; i++) this.applyToImage(log.image, lsn, logged[i]!, writes[i]);
    log.checkpointer.noteRecord(logged, payload.length);
    log.writer.add(lsn, payload, snapshots.length);
    for (const snapshot of snapshots) this.writeSnapshot(log.writer, lsn, snapshot);
    return lsn;
  }

  private applyToImage(image: DurableImage, lsn: Lsn, logged: LogWrite, write: StorageWrite | undefined): void {
    let value: Plain = null;
    if (logged.kind === 'snapshot') {
      assert(write?.kind === 'snapshot', 'a logged snapshot must match its write');
      value = write.value;
      const replaced = image.snapshotFileOf(logged.actor);
      if (replaced !== undefined) this.superseded.push({ lsn, file: replaced });
    }
    const problem = image.apply(logged, value);
    if (problem === undefined) return;
    // The in-memory state may now contain only some of this record's writes, so it can no longer be trusted.
    this.fail(`impossible write: ${problem}`);
    assert(false, `impossible write: ${problem}`);
  }

  /**
   * Writes a snapshot file. The file and its directory entry must become durable first. Only then is the log record
   * written that refers to the file.
   */
  private writeSnapshot(writer: LogWriter, lsn: Lsn, { file, ordinal, payload }: SnapshotToWrite): void {
    const bytes = encodeSnapshotFile(lsn, ordinal, payload);
    runDiskScript(this.disk, writeFile(file, bytes), (outcome) => {
      if (this.state === 'failed') return;
      if (outcome.ok) writer.fileDurable(lsn);
      else this.fail(`cannot write the snapshot ${file}: ${String(outcome.error)}`);
    });
  }

  private start({ image, position, checkpointLsn, logBytes, tornBytes }: Recovery): void {
    const { disk, limits, codec } = this;
    const failed = (reason: string): void => this.fail(reason);
    const { firesAt } = this;
    const writer = new LogWriter(disk, limits, position, { durable: (lsn) => this.onDurable(lsn), failed, firesAt });
    const events = { failed, firesAt };
    const checkpointer = new Checkpointer(disk, limits, codec, writer, checkpointLsn, logBytes, events);
    this.log = { image, writer, checkpointer };
    this.lastLsn = position.lastLsn;
    this.state = 'open';
    const { incarnation } = image;
    this.events.recovered({ actors: image.durables(), lastLsn: position.lastLsn, incarnation, tornBytes });
  }

  private onDurable(lsn: Lsn): void {
    const { log } = this;
    if (log === undefined || this.state === 'failed') return;
    this.removeSuperseded(lsn);
    this.events.durable(lsn);
    if (this.state === 'open') log.checkpointer.advance(log.image, this.lastLsn);
  }

  /**
   * Deletes old snapshot files once the log records that replace them are durable. Errors are ignored, because recovery
   * deletes unused snapshot files at the next start.
   */
  private removeSuperseded(durableLsn: Lsn): void {
    while (this.superseded.length > 0 && this.superseded[0]!.lsn <= durableLsn) {
      runDiskScript(this.disk, remove(this.superseded.shift()!.file), () => undefined);
    }
  }

  private fail(reason: string): void {
    if (this.state === 'failed') return;
    this.state = 'failed';
    this.log?.writer.halt();
    this.events.failed(reason);
  }
}

function* writeFile(file: string, bytes: Uint8Array): DiskScript<void> {
  yield* append(file, bytes);
  yield* sync(file);
  yield* syncDirectory();
}
