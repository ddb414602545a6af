import { createHash, randomBytes } from 'node:crypto';
import { closeSync, existsSync, fstatSync, openSync, readSync } from 'node:fs';
import { open, rm, type FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Plain } from '../../runtime/schema/data.js';
import { syncDirectory } from '../../runtime/node/durable-files.js';
import { NodeSetupError } from '../../runtime/node/index.js';
import { RecordCodec } from '../../runtime/storage/format/record-codec.js';
import { findSpaceShortage, snapshotRoomBytes } from './backup-space.js';
import { move } from '../../runtime/node/platform.js';

// A backup file has this first line, then the records (each a 4-byte length and a binary-encoded value), then the
// SHA-256 of all preceding bytes.
const FIRST_LINE = Buffer.from('orrery backup 1\n');
const LENGTH_BYTES = 4;
const DIGEST_BYTES = 32;
const READ_BYTES = 1024 * 1024;
/** The store's changes cannot be slowed down, so a backup fails if this much waits for the disk. */
const UNWRITTEN_BYTES_MAX = 256_000_000;
/** Free space is checked ahead for this many bytes, because most records are small. */
const CHECKED_BYTES = 256 * 1024;

/** Writes a backup to a temporary file, and renames it once it is complete and durable. */
export class BackupWriter {
  readonly #codec = new RecordCodec();
  readonly #hash = createHash('sha256');
  /** The latest write to the file. The next write waits for this promise. */
  #written: Promise<void>;
  #unwrittenBytes = 0;
  #hasOverflowed = false;
  /** How much may be written before the next check of free space. */
  #allowedBytes = 0;

  private constructor(
    private readonly file: string,
    private readonly draftFile: string,
    private readonly draft: FileHandle,
    private readonly roomBytes: number,
  ) {
    this.#written = this.#append(FIRST_LINE);
  }

  /** Rejects if the file exists or cannot be created. The backup leaves room for the node of `dataDirectory`. */
  static async create(file: string, dataDirectory?: string): Promise<BackupWriter> {
    if (existsSync(file))
      throw new NodeSetupError(`${file} already exists; choose another file name, or remove the file`);
    const draftFile = `${file}.${randomBytes(4).toString('hex')}.part`;
    const roomBytes = dataDirectory === undefined ? 0 : snapshotRoomBytes(dirname(file), dataDirectory);
    // Owner only: a backup contains all task inputs, which may include secrets.
    return new BackupWriter(file, draftFile, await open(draftFile, 'wx', 0o600), roomBytes);
  }

  /** Resolves when the record has been written. The caller need not wait before adding more. */
  add(record: Plain): Promise<void> {
    if (this.#hasOverflowed) return this.#written;
    const payload = this.#codec.encodePlain(record);
    const piece = Buffer.alloc(LENGTH_BYTES + payload.length);
    piece.writeUInt32BE(payload.length);
    piece.set(payload, LENGTH_BYTES);
    this.#hasOverflowed = this.#unwrittenBytes > UNWRITTEN_BYTES_MAX;
    this.#unwrittenBytes += piece.length;
    this.#written = this.#written.then(async () => {
      if (this.#hasOverflowed)
        throw new Error(
          'the store changes faster than the backup can be written; use a faster disk, or a quieter time',
        );
      await this.#append(piece);
      this.#unwrittenBytes -= piece.length;
    });
    // A failure also rejects all later writes, so it is enough to await the last one.
    this.#written.catch(() => undefined);
    return this.#written;
  }

  async finish(): Promise<void> {
    await this.#written;
    await this.draft.appendFile(this.#hash.digest());
    await this.draft.sync();
    await this.draft.close();
    await move(this.draftFile, this.file);
    syncDirectory(dirname(this.file));
  }

  async discard(): Promise<void> {
    await this.#written.catch(() => undefined);
    await this.draft.close().catch(() => undefined);
    await rm(this.draftFile, { force: true });
  }

  async #append(piece: Buffer): Promise<void> {
    if (piece.length > this.#allowedBytes) {
      this.#allowedBytes = Math.max(piece.length, CHECKED_BYTES);
      const shortage = findSpaceShortage(dirname(this.file), this.#allowedBytes, this.roomBytes);
      if (shortage !== undefined) throw new Error(shortage);
    }
    this.#allowedBytes -= piece.length;
    this.#hash.update(piece);
    await this.draft.appendFile(piece);
  }
}

/** Returns a backup's records and its SHA-256. Throws NodeSetupError if the file is damaged or is not a backup. */
export function readBackupFile(file: string): { readonly digest: string; readonly records: Iterable<Plain> } {
  const descriptor = openSync(file, 'r');
  try {
    const stats = fstatSync(descriptor);
    if (stats.isDirectory())
      throw new NodeSetupError(`${file} is a directory; pass the file that "orrery backup" wrote`);
    const first = readPiece(descriptor, 0, FIRST_LINE.length);
    if (!first.equals(FIRST_LINE)) {
      throw new NodeSetupError(`${file} is not a backup that this build can read; create one with "orrery backup"`);
    }
    const end = stats.size - DIGEST_BYTES;
    const found = digestOf(descriptor, end);
    if (end < FIRST_LINE.length || !found.equals(readPiece(descriptor, end, DIGEST_BYTES))) {
      throw new NodeSetupError(`${file} is damaged or incomplete; copy it again, or take another backup`);
    }
    return { digest: found.toString('hex'), records: recordsOf(file, end) };
  } finally {
    closeSync(descriptor);
  }
}

/** Reads only the last record of a backup that is known to be intact. */
export async function readLastRecord(file: string): Promise<Plain | undefined> {
  const handle = await open(file);
  try {
    const end = (await handle.stat()).size - DIGEST_BYTES;
    const read = async (from: number, length: number): Promise<Buffer> =>
      (await handle.read(Buffer.alloc(length), 0, length, from)).buffer;
    let [from, to] = [0, FIRST_LINE.length];
    while (to < end)
      [from, to] = [to + LENGTH_BYTES, to + LENGTH_BYTES + (await read(to, LENGTH_BYTES)).readUInt32BE()];
    return new RecordCodec().decodePlain(await read(from, to - from));
  } finally {
    await handle.close();
  }
}

function digestOf(descriptor: number, end: number): Buffer {
  const hash = createHash('sha256');
  for (let at = 0; at < end; at += READ_BYTES) hash.update(readPiece(descriptor, at, Math.min(READ_BYTES, end - at)));
  return hash.digest();
}

/** Returns fewer than `length` bytes if the file ends first. */
function readPiece(descriptor: number, from: number, length: number): Buffer {
  const piece = Buffer.alloc(length);
  return piece.subarray(0, readSync(descriptor, piece, 0, length, from));
}

/** Yields the file's records. The caller has verified the checksum, so the records need no further checks. */
function* recordsOf(file: string, end: number): Generator<Plain> {
  const codec = new RecordCodec();
  const descriptor = openSync(file, 'r');
  try {
    for (let at = FIRST_LINE.length; at < end;) {
      const length = readPiece(descriptor, at, LENGTH_BYTES).readUInt32BE();
      const record = codec.decodePlain(readPiece(descriptor, at + LENGTH_BYTES, length));
      if (record !== undefined) yield record;
      at += LENGTH_BYTES + length;
    }
  } finally {
    closeSync(descriptor);
  }
}
