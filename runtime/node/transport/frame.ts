import { crc32 as zlibCrc32 } from 'node:zlib';

/**
 * The framing layer. Each direction of a connection starts with the magic bytes, followed by frames. A frame has a
 * 13-byte head and a body. The head holds the length of kind and body (4 bytes, big-endian), the kind (1 byte), the
 * CRC-32 of the body, and the CRC-32 of the preceding nine bytes.
 *
 * TCP's checksum has only 16 bits and is recomputed by middleboxes, whereas these CRCs protect the data end to end. The
 * head has its own checksum, so that a damaged length is detected before the reader waits for that many bytes.
 */
export const MAGIC = Uint8Array.of(0x4f, 0x52, 0x52, 0x59, 0x0d, 0x0a, 0x1a, 0x0a); // "ORRY", then bytes that a text-mode transfer would alter

export const FRAME = Object.freeze({ hello: 1, welcome: 2, refuse: 3, envelope: 4, ping: 5, pong: 6, batch: 7 });
export type FrameKind = (typeof FRAME)[keyof typeof FRAME];

const KINDS: ReadonlySet<number> = new Set(Object.values(FRAME));
const LENGTH_BYTES = 4;
const KIND_BYTES = 1;
const BODY_CHECK_AT = LENGTH_BYTES + KIND_BYTES;
const HEAD_CHECK_AT = BODY_CHECK_AT + 4;
export const HEAD_BYTES = HEAD_CHECK_AT + 4;
const NOTHING = new Uint8Array(0);

/** For shorter inputs, the call into zlib costs more than the checksum. */
const ZLIB_FROM_BYTES = 96;
/** Reflected form of the polynomial of zlib's CRC-32. */
const POLYNOMIAL = 0xedb88320;

const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
  return crc;
});

/** zlib's CRC-32 of the first `length` bytes. */
export function crc32(bytes: Uint8Array, length = bytes.length): number {
  if (length >= ZLIB_FROM_BYTES) return zlibCrc32(length === bytes.length ? bytes : bytes.subarray(0, length));
  let crc = -1;
  for (let at = 0; at < length; at++) crc = (crc >>> 8) ^ TABLE[(crc ^ bytes[at]!) & 0xff]!;
  return ~crc >>> 0;
}

export function encodeFrame(kind: FrameKind, body: Uint8Array = NOTHING): Uint8Array {
  // Most frames are small and come from Node's buffer pool. Every byte is overwritten below.
  const frame = Buffer.allocUnsafe(HEAD_BYTES + body.length);
  frame.writeUInt32BE(KIND_BYTES + body.length, 0);
  frame[LENGTH_BYTES] = kind;
  frame.writeUInt32BE(crc32(body), BODY_CHECK_AT);
  frame.writeUInt32BE(crc32(frame, HEAD_CHECK_AT), HEAD_CHECK_AT);
  frame.set(body, HEAD_BYTES);
  return frame;
}

/** Why a peer's data cannot be read. `code` is stable, and `reason` is human-readable. */
export interface FrameError {
  readonly code: 'wrong-protocol' | 'frame-too-large' | 'malformed-frame' | 'damaged-frame';
  readonly reason: string;
}

/**
 * Splits a byte stream into frames. It buffers at most one frame of `maxFrameBytes`, and stops reading after the first
 * error.
 */
export class FrameReader {
  #faulty = false;
  #magicSeen = 0;
  readonly #head = new Uint8Array(HEAD_BYTES);
  readonly #headView = new DataView(this.#head.buffer);
  #headFilled = 0;
  /** The body of a frame that spans several chunks. */
  #body: Uint8Array = NOTHING;
  #bodyFilled = 0;

  /** `maxFrameBytes` can be raised after the handshake. A delivered body may be a view of a pushed chunk. */
  constructor(
    public maxFrameBytes: number,
    private readonly frame: (kind: FrameKind, body: Uint8Array) => void,
  ) {}

  /** Stops reading permanently. Later frames in the same chunk are not delivered. */
  stop(): void {
    this.#faulty = true;
  }

  push(chunk: Uint8Array): FrameError | undefined {
    let at = 0;
    while (at < chunk.length && !this.#faulty) {
      if (this.#magicSeen < MAGIC.length) {
        if (chunk[at++] !== MAGIC[this.#magicSeen++])
          return this.#fail('wrong-protocol', 'the peer does not speak this protocol');
        continue;
      }
      if (this.#headFilled < HEAD_BYTES) {
        while (this.#headFilled < HEAD_BYTES && at < chunk.length) this.#head[this.#headFilled++] = chunk[at++]!;
        if (this.#headFilled < HEAD_BYTES) break;
        const fault = this.#validateHead();
        if (fault !== undefined) return fault;
      }
      const length = this.#headWord(0) - KIND_BYTES;
      const piece = new Uint8Array(
        chunk.buffer,
        chunk.byteOffset + at,
        Math.min(length - this.#bodyFilled, chunk.length - at),
      );
      at += piece.length;
      const body = piece.length === length ? piece : this.#gather(piece, length);
      const fault = body && this.#deliver(body);
      if (fault !== undefined) return fault;
    }
    return undefined;
  }

  /** Returns the body once it is complete. */
  #gather(piece: Uint8Array, length: number): Uint8Array | undefined {
    if (this.#body === NOTHING) this.#body = new Uint8Array(length);
    this.#body.set(piece, this.#bodyFilled);
    this.#bodyFilled += piece.length;
    return this.#bodyFilled === length ? this.#body : undefined;
  }

  #deliver(body: Uint8Array): FrameError | undefined {
    if (crc32(body) !== this.#headWord(BODY_CHECK_AT)) {
      return this.#fail('damaged-frame', 'frame checksum mismatch: the frame was damaged in transit');
    }
    this.#headFilled = 0;
    this.#body = NOTHING;
    this.#bodyFilled = 0;
    this.frame(this.#head[LENGTH_BYTES] as FrameKind, body);
    return undefined;
  }

  #validateHead(): FrameError | undefined {
    if (crc32(this.#head, HEAD_CHECK_AT) !== this.#headWord(HEAD_CHECK_AT)) {
      const reason =
        'frame header checksum mismatch: the frame was damaged in transit, or the peer runs another release';
      return this.#fail('damaged-frame', reason);
    }
    const length = this.#headWord(0);
    const kind = this.#head[LENGTH_BYTES] as number;
    if (length > this.maxFrameBytes) {
      return this.#fail('frame-too-large', `a frame of ${length} bytes is over the limit of ${this.maxFrameBytes}`);
    }
    if (length < KIND_BYTES) return this.#fail('malformed-frame', 'a frame has no kind');
    if (!KINDS.has(kind)) return this.#fail('malformed-frame', `unknown frame kind ${kind}`);
    return undefined;
  }

  #headWord(at: number): number {
    return this.#headView.getUint32(at);
  }

  #fail(code: FrameError['code'], reason: string): FrameError {
    this.#faulty = true;
    return { code, reason };
  }
}
