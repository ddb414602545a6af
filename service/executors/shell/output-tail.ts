import { TextDecoder } from 'node:util';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/** Keeps the last `maxBytes` bytes of a stream of output. */
export class OutputTail {
  #chunks: Buffer[] = [];
  /** The first two bytes, which may be a byte order mark. */
  #byteOrderMark = Buffer.alloc(0);
  #held = 0;
  #total = 0;

  constructor(private readonly maxBytes: number) {}

  get totalBytes(): number {
    return this.#total;
  }

  push(chunk: Buffer): void {
    if (this.#total < 2)
      this.#byteOrderMark = Buffer.concat([this.#byteOrderMark, chunk], Math.min(2, this.#total + chunk.length));
    this.#chunks.push(chunk);
    this.#held += chunk.length;
    this.#total += chunk.length;
    // Trim only occasionally, so that each byte is copied a bounded number of times.
    if (this.#held > 2 * this.maxBytes) this.#trim();
  }

  /** Returns the output as a well-formed string. If it was truncated, the first line says by how many bytes. */
  text(encoding = 'utf-8'): string {
    this.#trim();
    const startsMidCodeUnit = encoding.startsWith('utf-16') && (this.#total - this.#held) % 2 === 1;
    const kept = Buffer.concat(this.#chunks).subarray(startsMidCodeUnit ? 1 : 0);
    const omitted = this.#total - kept.length;
    const decoder = new TextDecoder(isBigEndian(this.#byteOrderMark, encoding) ? 'utf-16be' : encoding);
    // Without `stream`, some Node versions decode windows-1252 as Latin-1, which has no euro sign.
    const text = decoder.decode(kept, { stream: true }) + decoder.decode();
    return omitted === 0 ? text : `[${omitted} bytes left out]\n${text}`;
  }

  #trim(): void {
    const all = Buffer.concat(this.#chunks);
    const kept = all.subarray(Math.max(0, all.length - this.maxBytes));
    this.#chunks = [Buffer.from(kept)];
    this.#held = kept.length;
  }
}

/** Plain "utf-16" is little-endian unless the byte order mark says otherwise. */
function isBigEndian(bytes: Buffer, encoding: string): boolean {
  return encoding === 'utf-16le' && getBOMEncoding(bytes) === 'utf-16be';
}
