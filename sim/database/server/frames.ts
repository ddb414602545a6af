// The frames that pass between the simulator and `native/request-loop.c`: a kind, an id, a length and a body.
import { Buffer } from 'node:buffer';
import { readSync } from 'node:fs';

const REQUESTS = ['start', 'open', 'input', 'end', 'run', 'interrupt', 'kill'] as const;
const REPLIES = [
  'done',
  'output',
  'closed',
  'lock-wait',
  'lock-wait-end',
  'sync',
  'busy',
  'exited',
  'opened',
  'refused',
  'unsupported',
  'tables',
] as const;
const HEADER_BYTES = 12;

export interface Reply {
  readonly kind: (typeof REPLIES)[number];
  readonly id: number;
  /** Valid until the next reply is read. */
  readonly body: Buffer;
}

export function frame(kind: (typeof REQUESTS)[number], id = 0, body: Uint8Array = new Uint8Array()): Buffer {
  const bytes = Buffer.allocUnsafe(HEADER_BYTES + body.length);
  bytes.writeInt32LE(REQUESTS.indexOf(kind), 0);
  bytes.writeInt32LE(id | 0, 4);
  bytes.writeInt32LE(body.length, 8);
  bytes.set(body, HEADER_BYTES);
  return bytes;
}

export class ReplyReader {
  /** A body has at most 64 KiB. */
  private readonly buffer = Buffer.alloc(128 * 1024);
  private start = 0;
  private end = 0;

  constructor(private readonly fd: number) {}

  /** Blocks until a reply has arrived. Returns undefined if the supervisor has exited. */
  next(): Reply | undefined {
    const { buffer } = this;
    if (!this.fill(HEADER_BYTES)) return undefined;
    const length = HEADER_BYTES + buffer.readInt32LE(this.start + 8);
    if (!this.fill(length)) return undefined;
    const { start } = this;
    this.start += length;
    const body = buffer.subarray(start + HEADER_BYTES, this.start);
    return { kind: REPLIES[buffer.readInt32LE(start)]!, id: buffer.readInt32LE(start + 4), body };
  }

  private fill(count: number): boolean {
    const { buffer } = this;
    while (this.end - this.start < count) {
      this.end = buffer.copy(buffer, 0, this.start, this.end);
      this.start = 0;
      try {
        const read = readSync(this.fd, buffer, this.end, buffer.length - this.end, null);
        if (read === 0) return false;
        this.end += read;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EINTR') throw error;
      }
    }
    return true;
  }
}
