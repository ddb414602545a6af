import type { Writable } from 'node:stream';
import { setImmediate } from '../../runtime/node/real-time.js';
import { jsonOf } from '../values/json.js';

const LINE_FEED = 0x0a;

/** Splits a byte stream into lines of limited length. */
export class LineReader {
  /** The chunks of the unfinished line. They are concatenated only at its end, to keep the cost linear. */
  readonly #partial: Buffer[] = [];
  #partialBytes = 0;

  constructor(
    private readonly maxBytes: number,
    private readonly line: (text: string) => void,
  ) {}

  /** The size of the unfinished line. */
  get partialBytes(): number {
    return this.#partialBytes;
  }

  /** Returns false if a line exceeds the limit. Nothing more is read after that. */
  push(chunk: Buffer): boolean {
    for (let start = 0; start < chunk.length;) {
      const end = chunk.indexOf(LINE_FEED, start);
      this.#partialBytes += (end < 0 ? chunk.length : end) - start;
      if (this.#partialBytes > this.maxBytes) return false;
      if (end < 0) {
        this.#partial.push(chunk.subarray(start));
        break;
      }
      this.line(this.#endLine(chunk, start, end));
      start = end + 1;
    }
    return true;
  }

  #endLine(chunk: Buffer, start: number, end: number): string {
    this.#partialBytes = 0;
    if (this.#partial.length === 0) return chunk.toString('utf8', start, end);
    return Buffer.concat([...this.#partial.splice(0), chunk.subarray(start, end)]).toString();
  }
}

/** Writes JSON documents as lines. It buffers them until `defer` calls back, and then sends them in one write. */
export class LineWriter {
  #lines = '';

  constructor(
    private readonly socket: Writable,
    private readonly defer: (flush: () => void) => void = setImmediate,
  ) {}

  /** The approximate number of bytes not yet sent. */
  get waitingBytes(): number {
    return this.#lines.length + this.socket.writableLength;
  }

  write(document: object): void {
    this.writeJson(jsonOf(document));
  }

  writeJson(json: string): void {
    if (this.#lines === '') this.defer(() => this.flush());
    this.#lines += `${json}\n`;
  }

  flush(): void {
    if (this.#lines !== '' && this.socket.writable) this.socket.write(this.#lines);
    this.#lines = '';
  }
}
