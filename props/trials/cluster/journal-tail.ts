import { closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { CURRENT_FILE } from '../../../runtime/node/journal/journal-files.js';
import { isHeaderLine, parseRecord, SealedLines } from '../../../runtime/node/journal/journal-format.js';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';

interface OpenJournal {
  readonly descriptor: number;
  readonly lines: SealedLines;
  readBytes: number;
}

/** Follows a node's journal as it is written, across restarts and file rotation. */
export class JournalTail {
  readonly #file: string;
  #open: OpenJournal | undefined;

  constructor(dataDirectory: string) {
    this.#file = join(dataDirectory, CURRENT_FILE);
  }

  /**
   * Returns the records added since the last call. The journal must not rotate twice between calls. Throws
   * `JournalError` if it is corrupt.
   */
  read(): readonly ObservedRecord[] {
    const current = statSync(this.#file, { throwIfNoEntry: false });
    const records = this.#open === undefined ? [] : readOn(this.#open);
    // After a rotation, the name belongs to a new file. The old one has just been read to its end.
    const isSameFile = this.#open !== undefined && fstatSync(this.#open.descriptor).ino === current?.ino;
    if (current === undefined || isSameFile) return records;
    this.close();
    this.#open = { descriptor: openSync(this.#file, 'r'), lines: new SealedLines(this.#file), readBytes: 0 };
    return [...records, ...readOn(this.#open)];
  }

  close(): void {
    if (this.#open !== undefined) closeSync(this.#open.descriptor);
    this.#open = undefined;
  }
}

/**
 * Reads the complete lines that were appended since the last call. A partial last line is left for the next call: the
 * node will either finish writing it or, after a crash, truncate it.
 */
function readOn(open: OpenJournal): readonly ObservedRecord[] {
  const { descriptor, lines, readBytes } = open;
  const bytes = Buffer.alloc(fstatSync(descriptor).size - readBytes);
  readSync(descriptor, bytes, 0, bytes.length, readBytes);
  const wholeBytes = bytes.lastIndexOf('\n') + 1;
  open.readBytes += wholeBytes;
  const whole = bytes.toString('utf8', 0, wholeBytes).split('\n').slice(0, -1);
  return whole.flatMap((line) => {
    const json = lines.take(line);
    return isHeaderLine(json) ? [] : [parseRecord(json, lines.place)];
  });
}
