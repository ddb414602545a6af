import { closeSync, openSync, statSync, writeFileSync } from 'node:fs';
import { makeDirectory } from '../durable-files.js';
import { recordingFile, recordedIncarnationsIn } from './recording-format.js';

/**
 * Writes the recording file for the node's current incarnation. Stops when the recording folder reaches its size limit.
 */
export class RecordingWriter {
  readonly #file: string;
  #descriptor: number | undefined;
  #bytes: number;

  constructor(
    private readonly folder: string,
    private readonly maxBytes: number,
  ) {
    makeDirectory(folder, 0o700);
    const incarnations = recordedIncarnationsIn(folder);
    this.#bytes = incarnations.reduce((sum, incarnation) => sum + statSync(recordingFile(folder, incarnation)).size, 0);
    this.#file = recordingFile(folder, (incarnations.at(-1) ?? 0) + 1);
  }

  /** Written data survives a process crash, but not a machine crash. Throws at the size limit and on disk errors. */
  write(parts: readonly Buffer[]): void {
    for (const { length } of parts) this.#bytes += length;
    if (this.#bytes > this.maxBytes) {
      throw new RangeError(
        `${this.folder} has reached its limit of ${this.maxBytes} bytes; to record more, move it away or raise the limit, and restart the node`,
      );
    }
    this.#descriptor ??= openSync(this.#file, 'wx', 0o600);
    writeFileSync(this.#descriptor, Buffer.concat(parts));
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }
}
