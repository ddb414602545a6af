// The framing of HTTP/2.

export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
export const TYPE = { data: 0, headers: 1, reset: 3, settings: 4, push: 5, ping: 6, goaway: 7, window: 8, more: 9 };
export const FLAG = { endStream: 1, ack: 1, endHeaders: 4 };
export const CODE = { none: 0, protocol: 1, internal: 2, refused: 7, cancel: 8 };
/** Every peer accepts frames of this size, so no larger ones are sent. */
export const PAYLOAD_BYTES_MAX = 16_384;

const HEAD_BYTES = 9;

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly payload: Buffer;
}

export function encodeFrame({ type, flags, id, payload }: Frame): Buffer {
  const bytes = Buffer.concat([Buffer.of(0, 0, 0, type, flags), words(id), payload]);
  bytes.writeUIntBE(payload.length, 0, 3);
  return bytes;
}

export function words(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length);
  values.forEach((value, index) => bytes.writeUInt32BE(value, 4 * index));
  return bytes;
}

/** Cuts a byte stream into frames, and joins the frames of a header block. */
export class FrameReader {
  private bytes = Buffer.alloc(0);
  private unfinished: Frame | undefined;

  constructor(private needsPreface: boolean) {}

  add(chunk: Buffer): void {
    this.bytes = Buffer.concat([this.bytes, chunk]);
  }

  /** Returns undefined if more bytes are needed. */
  next(): Frame | 'invalid' | undefined {
    if (this.needsPreface) {
      const start = this.bytes.subarray(0, PREFACE.length);
      if (!start.equals(PREFACE.subarray(0, start.length))) return 'invalid';
      if (start.length < PREFACE.length) return undefined;
      [this.bytes, this.needsPreface] = [this.bytes.subarray(start.length), false];
    }
    const { bytes, unfinished } = this;
    if (bytes.length < HEAD_BYTES) return undefined;
    const end = HEAD_BYTES + bytes.readUIntBE(0, 3);
    if (end > HEAD_BYTES + PAYLOAD_BYTES_MAX) return 'invalid';
    if (bytes.length < end) return undefined;
    this.bytes = bytes.subarray(end);
    const [flags, payload] = [bytes[4]!, bytes.subarray(HEAD_BYTES, end)];
    const frame: Frame =
      unfinished === undefined
        ? { type: bytes[3]!, flags, id: bytes.readUInt32BE(5), payload }
        : { ...unfinished, flags: unfinished.flags | flags, payload: Buffer.concat([unfinished.payload, payload]) };
    const isComplete = (frame.type !== TYPE.headers && frame.type !== TYPE.push) || (flags & FLAG.endHeaders) !== 0;
    this.unfinished = isComplete ? undefined : frame;
    return isComplete ? frame : this.next();
  }
}
