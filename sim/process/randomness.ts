import { webcrypto } from 'node:crypto';
import type { Random } from '../../runtime/ports.js';
import type { Process } from './process.js';
import { invalidType } from './host/host-modules.js';
import { tripGuard } from '../guard/guard.js';
import { RANDOM } from '../guard/remedies.js';

type Fillable = ArrayBufferView | ArrayBuffer;

const WORD_RANGE = 0x1_0000_0000;

/** The seeded sources of randomness of one process. */
export class Randomness {
  private readonly forMath: Random;
  private readonly forCrypto: Random;

  constructor(process: Process) {
    this.forMath = process.system.random('Math.random');
    this.forCrypto = process.system.random('crypto');
  }

  /** `Math.random`. */
  readonly fraction = (): number => fractionOf(this.forMath, 'Math.random()');

  /** `crypto.randomFillSync`. `offset` and `count` are in elements. */
  readonly fill = <T extends Fillable>(target: T, offset = 0, count?: number): T => {
    if (!ArrayBuffer.isView(target) && !(target instanceof ArrayBuffer))
      throw invalidType('buf', 'ArrayBuffer or ArrayBufferView', target);
    const bytes = ArrayBuffer.isView(target)
      ? new Uint8Array(target.buffer, target.byteOffset, target.byteLength)
      : new Uint8Array(target);
    const elementBytes = (target as { BYTES_PER_ELEMENT?: number }).BYTES_PER_ELEMENT ?? 1;
    const end = count === undefined ? bytes.length : (offset + count) * elementBytes;
    if (!(offset >= 0 && offset * elementBytes <= end && end <= bytes.length)) throw outOfRange('size + offset');
    tripGuard('drawing random bytes', RANDOM);
    let word = 0;
    for (let i = offset * elementBytes, left = 0; i < end; i++, left--, word >>>= 8) {
      if (left === 0) [word, left] = [this.forCrypto.uint32(), 4];
      bytes[i] = word;
    }
    return target;
  };

  readonly bytes = (size: number): Buffer => {
    if (typeof size !== 'number') throw invalidType('size', 'number', size);
    return this.fill(Buffer.alloc(size));
  };

  /** An integer from `min` up to, but not including, `max`. */
  integer(min: number, max: number): number {
    if (!Number.isSafeInteger(min) || !Number.isSafeInteger(max)) throw invalidType('max', 'safe integer', max);
    if (max <= min) throw outOfRange('max');
    return min + Math.floor(fractionOf(this.forCrypto, 'crypto.randomInt()') * (max - min));
  }

  readonly uuid = (): string => formatUuid(this.bytes(16), 4);

  /** A UUID of version 7, which starts with the time. */
  timedUuid(wallMs: number): string {
    const bytes = this.bytes(16);
    bytes.writeUIntBE(wallMs, 0, 6);
    return formatUuid(bytes, 7);
  }

  readonly getRandomValues = <T extends ArrayBufferView>(target: T): T => {
    // Node validates the argument, because the errors differ between releases. The seeded bytes replace all of Node's.
    webcrypto.getRandomValues(target as never);
    return this.fill(target);
  };
}

/** Sets the bits of the version and of the variant, as RFC 9562 defines them. */
function formatUuid(bytes: Buffer, version: 4 | 7): string {
  bytes[6] = (bytes.readUInt8(6) & 0x0f) | (version << 4);
  bytes[8] = (bytes.readUInt8(8) & 0x3f) | 0x80;
  return bytes.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** A number from 0 up to, but not including, 1, with 53 random bits. */
function fractionOf(random: Random, call: string): number {
  tripGuard(call, RANDOM);
  return ((random.uint32() >>> 11) * WORD_RANGE + random.uint32()) / (0x20_0000 * WORD_RANGE);
}

function outOfRange(name: string): RangeError {
  return Object.assign(new RangeError(`The value of "${name}" is out of range`), { code: 'ERR_OUT_OF_RANGE' });
}
