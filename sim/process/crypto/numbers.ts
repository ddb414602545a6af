// Arithmetic for keys and signatures. It is not constant-time, and is only for simulations.
import { checkPrimeSync } from 'node:crypto';
import type { Process } from '../process.js';

/** Takes the place of OpenSSL's generator, which cannot be seeded. */
export function seededBytes(process: Process, count: number): Buffer {
  const random = process.system.random('keys');
  return Buffer.from(Array.from({ length: count }, () => random.uint32() & 0xff));
}

/** A number from 1 up to, but not including, `limit`. */
export function seededBelow(process: Process, limit: bigint): bigint {
  return 1n + (toNumber(seededBytes(process, toBytes(limit).length + 8)) % (limit - 1n));
}

/** The two highest bits are set, so that the product of two such primes has twice as many bits. */
export function seededPrime(process: Process, bits: number): bigint {
  for (;;) {
    const candidate = seededBelow(process, 1n << BigInt(bits)) | (3n << BigInt(bits - 2)) | 1n;
    if (checkPrimeSync(candidate)) return candidate;
  }
}

export function toNumber(bytes: Buffer): bigint {
  return BigInt(`0x0${bytes.toString('hex')}`);
}

export function toBytes(value: bigint, count = Math.ceil(bitLength(value) / 8)): Buffer {
  return Buffer.from(value.toString(16).padStart(2 * count, '0'), 'hex');
}

export function bitLength(value: bigint): number {
  return value.toString(2).length;
}

/** The modular inverse, or undefined if there is none. */
export function inverse(value: bigint, modulus: bigint): bigint | undefined {
  let [a, b, x, y] = [value % modulus, modulus, 1n, 0n];
  while (b !== 0n) [a, b, x, y] = [b, a % b, y, x - (a / b) * y];
  return a === 1n ? (x + modulus) % modulus : undefined;
}

export function bytesOf(data: string | ArrayBuffer | ArrayBufferView, encoding?: BufferEncoding): Buffer {
  if (typeof data === 'string') return Buffer.from(data, encoding);
  return ArrayBuffer.isView(data) ? Buffer.from(data.buffer, data.byteOffset, data.byteLength) : Buffer.from(data);
}

/** Encodes a DER element of less than 256 bytes. */
export function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.from([tag, ...(content.length > 127 ? [0x81] : []), content.length, ...content]);
}
