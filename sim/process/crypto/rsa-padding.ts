// The paddings of RSA that contain random bytes. OpenSSL does the rest.
import crypto, { constants, type KeyObject } from 'node:crypto';
import type { Process } from '../process.js';
import { bytesOf, seededBytes } from './numbers.js';

/** A key as `node:crypto` accepts it, with the options that may come with it. */
export interface KeyInput {
  readonly key?: unknown;
  readonly padding?: number | undefined;
  readonly saltLength?: number | undefined;
  readonly dsaEncoding?: string;
  readonly oaepHash?: string;
  readonly oaepLabel?: string | Buffer | undefined;
  readonly encoding?: BufferEncoding;
}

export function keyObjectOf(input: KeyInput, parse: (input: never) => KeyObject): KeyObject {
  const key = input.key ?? input;
  if (key instanceof crypto.KeyObject) return key;
  const isWebKey = typeof key === 'object' && 'usages' in key;
  return isWebKey ? crypto.KeyObject.from(key as crypto.webcrypto.CryptoKey) : parse(input as never);
}

export function signWithPss(
  process: Process,
  key: KeyObject,
  hash: string,
  digest: Buffer,
  saltLength?: number,
): Buffer {
  const bits = key.asymmetricKeyDetails!.modulusLength!;
  const room = Math.ceil((bits - 1) / 8) - digest.length - 2;
  const isLongest = saltLength === undefined || saltLength < constants.RSA_PSS_SALTLEN_DIGEST;
  const salt = seededBytes(process, isLongest ? room : saltLength < 0 ? digest.length : saltLength);
  const salted = hashOf(hash, Buffer.alloc(8), digest, salt);
  const block = masked(Buffer.concat([Buffer.alloc(room - salt.length), Buffer.of(1), salt]), salted, hash);
  block[0]! &= 0xff >> (-(bits - 1) & 7);
  const padded = Buffer.concat([Buffer.alloc(bits % 8 === 1 ? 1 : 0), block, salted, Buffer.of(0xbc)]);
  return crypto.privateEncrypt({ key, padding: constants.RSA_NO_PADDING }, padded);
}

export function publicEncrypt(process: Process, input: KeyInput, data: Buffer): Buffer {
  // The real function validates the arguments.
  const real = crypto.publicEncrypt(input as KeyObject, data);
  const { padding, oaepHash = 'sha1', oaepLabel = '', encoding } = input;
  if (padding === constants.RSA_NO_PADDING) return real;
  const message = bytesOf(data, encoding);
  const room = real.length - message.length;
  const encrypt = (...parts: Uint8Array[]): Buffer =>
    crypto.publicEncrypt(
      { key: keyObjectOf(input, crypto.createPublicKey), padding: constants.RSA_NO_PADDING },
      Buffer.concat(parts),
    );
  if (padding === constants.RSA_PKCS1_PADDING)
    return encrypt(
      Buffer.of(0, 2),
      seededBytes(process, room - 3).map((byte) => byte || 1),
      Buffer.of(0),
      message,
    );
  const label = hashOf(oaepHash, bytesOf(oaepLabel, encoding));
  const seed = seededBytes(process, label.length);
  const block = masked(
    Buffer.concat([label, Buffer.alloc(room - 2 * label.length - 2), Buffer.of(1), message]),
    seed,
    oaepHash,
  );
  return encrypt(Buffer.of(0), masked(seed, block, oaepHash), block);
}

/** Applies the mask that MGF1 generates from a seed. */
function masked(bytes: Buffer, seed: Buffer, hash: string): Buffer {
  const mask: number[] = [];
  for (let counter = 0; mask.length < bytes.length; counter++)
    mask.push(...hashOf(hash, seed, Buffer.of(0, 0, 0, counter)));
  return Buffer.from(bytes.map((byte, index) => byte ^ mask[index]!));
}

function hashOf(hash: string, ...parts: Buffer[]): Buffer {
  return crypto.createHash(hash).update(Buffer.concat(parts)).digest();
}
