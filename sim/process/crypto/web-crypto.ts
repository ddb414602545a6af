import crypto from 'node:crypto';
import type { Process } from '../process.js';
import { Randomness } from '../builtins/randomness.js';
import { poolPromise } from '../builtins/thread-pool.js';
import { bytesOf } from './numbers.js';
import { publicEncrypt } from './rsa-padding.js';
import { sign } from './signatures.js';
import {
  hashName,
  keyBits,
  parametersOf,
  type Algorithm,
  type Data,
  type Key,
  type Parameters,
} from './web-algorithms.js';
import { exportKey, generateKey, importKey } from './web-keys.js';

const KEY_WRAP_IV = Buffer.alloc(8, 0xa6);

/** The process's `crypto` global. */
export class WebCrypto {
  readonly getRandomValues: Randomness['getRandomValues'];
  readonly randomUUID: () => string;
  readonly #process: Process;
  #subtle: object | undefined;

  constructor(process: Process) {
    const { getRandomValues, uuid } = process.local(Randomness);
    this.getRandomValues = getRandomValues;
    this.randomUUID = uuid;
    this.#process = process;
  }

  get subtle(): object {
    return (this.#subtle ??= createSubtle(this.#process));
  }
}

/** `SubtleCrypto`, built on the synchronous functions of `node:crypto`. */
function createSubtle(process: Process): object {
  const method =
    <Args extends unknown[]>(
      name: string,
      work: (algorithm: Parameters, ...args: Args) => Buffer | boolean | undefined,
    ) =>
    (algorithm: Algorithm, ...args: Args): Promise<ArrayBuffer | boolean> =>
      poolPromise(process, `crypto.subtle.${name}`, () => {
        const parameters = parametersOf(algorithm);
        const result = work(parameters, ...args);
        if (result === undefined) process.refuse(`crypto.subtle.${name}() with ${parameters.name}`, 'use node:crypto');
        return typeof result === 'boolean' ? result : new Uint8Array(result).buffer;
      });
  const deriveBits = method('deriveBits', derive);
  const encrypt = method('encrypt', (algorithm, key: Key, data: Data) =>
    algorithm.name === 'RSA-OAEP'
      ? publicEncrypt(process, oaepKey(algorithm, key), bytesOf(data))
      : runCipher('encrypt', algorithm, key, bytesOf(data)),
  );
  const decrypt = method('decrypt', (algorithm, key: Key, data: Data) =>
    algorithm.name === 'RSA-OAEP'
      ? crypto.privateDecrypt(oaepKey(algorithm, key), bytesOf(data))
      : runCipher('decrypt', algorithm, key, bytesOf(data)),
  );
  return {
    ...{ importKey, encrypt, decrypt, deriveBits },
    exportKey: exportKey.bind(null, process),
    generateKey: generateKey.bind(null, process),
    digest: method('digest', ({ name }, data: Data) =>
      crypto.createHash(hashName(name)).update(bytesOf(data)).digest(),
    ),
    sign: method('sign', (algorithm, key: Key, data: Data) =>
      algorithm.name === 'HMAC'
        ? hmac(algorithm, key, data)
        : sign(process, signatureHash(algorithm, key), bytesOf(data), signingKey(algorithm, key) as object),
    ),
    verify: method('verify', verify),
    deriveKey: async (algorithm: Algorithm, key: Key, derived: Algorithm, ...options: unknown[]) =>
      importKey('raw', await deriveBits(algorithm, key, keyBits(parametersOf(derived))), derived, ...options),
    async wrapKey(format: string, key: Key, wrappingKey: Key, algorithm: Algorithm) {
      const exported = await exportKey(process, format, key);
      if (format !== 'jwk') return encrypt(algorithm, wrappingKey, exported as Data);
      const text = JSON.stringify(exported);
      const length = parametersOf(algorithm).name === 'AES-KW' ? 8 * Math.ceil(text.length / 8) : 0;
      return encrypt(algorithm, wrappingKey, Buffer.from(text.padEnd(length)));
    },
    async unwrapKey(format: string, wrapped: Data, wrappingKey: Key, algorithm: Algorithm, ...options: unknown[]) {
      const bytes = bytesOf((await decrypt(algorithm, wrappingKey, wrapped)) as Data);
      return importKey(format, format === 'jwk' ? JSON.parse(bytes.toString()) : bytes, ...options);
    },
  };
}

function hmac(algorithm: Parameters, key: Key, data: Data): Buffer {
  return crypto.createHmac(signatureHash(algorithm, key)!, crypto.KeyObject.from(key)).update(bytesOf(data)).digest();
}

function oaepKey({ label }: Parameters, key: Key): { key: crypto.KeyObject; oaepHash: string; oaepLabel: Buffer } {
  const oaepHash = hashName((key.algorithm as Parameters).hash!);
  return { key: crypto.KeyObject.from(key), oaepHash, oaepLabel: bytesOf(label ?? '') };
}

function verify(algorithm: Parameters, key: Key, signature: Data, data: Data): boolean {
  if (algorithm.name === 'HMAC') return hmac(algorithm, key, data).equals(bytesOf(signature));
  return crypto.verify(signatureHash(algorithm, key), bytesOf(data), signingKey(algorithm, key), bytesOf(signature));
}

function signatureHash(algorithm: Parameters, key: Key): string | undefined {
  const hash = algorithm.name === 'ECDSA' ? algorithm.hash : (key.algorithm as Parameters).hash;
  return hash === undefined ? undefined : hashName(hash);
}

function signingKey({ name, saltLength }: Parameters, key: Key): crypto.SignKeyObjectInput {
  const padding = name === 'RSA-PSS' ? { padding: crypto.constants.RSA_PKCS1_PSS_PADDING, saltLength } : {};
  return { key: crypto.KeyObject.from(key), dsaEncoding: 'ieee-p1363', ...padding };
}

function derive(
  { name, hash, salt, info, iterations, public: peer }: Parameters,
  key: Key,
  bits: number,
): Buffer | undefined {
  if (peer !== undefined) {
    const shared = crypto.diffieHellman({
      privateKey: crypto.KeyObject.from(key),
      publicKey: crypto.KeyObject.from(peer),
    });
    return bits ? shared.subarray(0, bits >> 3) : shared;
  }
  if (name !== 'PBKDF2' && name !== 'HKDF') return undefined;
  const secret = crypto.KeyObject.from(key).export();
  if (name === 'PBKDF2') return crypto.pbkdf2Sync(secret, bytesOf(salt!), iterations!, bits >> 3, hashName(hash!));
  return Buffer.from(crypto.hkdfSync(hashName(hash!), secret, bytesOf(salt!), bytesOf(info!), bits >> 3));
}

function runCipher(
  direction: 'encrypt' | 'decrypt',
  algorithm: Parameters,
  key: Key,
  data: Buffer,
): Buffer | undefined {
  const { name, iv, counter, additionalData, tagLength = 128 } = algorithm;
  const mode = /^AES-(GCM|CBC|CTR|KW)$/.exec(name)?.[1]?.toLowerCase();
  if (mode === undefined) return undefined;
  const tagBytes = mode === 'gcm' ? tagLength >> 3 : 0;
  const { length } = key.algorithm as Parameters;
  const cipherName = (mode === 'kw' ? `id-aes${length}-wrap` : `aes-${length}-${mode}`) as crypto.CipherGCMTypes;
  const options = tagBytes === 0 ? undefined : { authTagLength: tagBytes };
  const args = [cipherName, crypto.KeyObject.from(key), bytesOf(iv ?? counter ?? KEY_WRAP_IV), options] as const;
  try {
    const cipher = direction === 'encrypt' ? crypto.createCipheriv(...args) : crypto.createDecipheriv(...args);
    const end = direction === 'encrypt' ? data.length : data.length - tagBytes;
    if (additionalData !== undefined) cipher.setAAD(bytesOf(additionalData));
    if (end < data.length) (cipher as crypto.DecipherGCM).setAuthTag(data.subarray(end));
    const output = [cipher.update(data.subarray(0, end)), cipher.final()];
    if (direction === 'encrypt' && tagBytes > 0) output.push((cipher as crypto.CipherGCM).getAuthTag());
    return Buffer.concat(output);
  } catch {
    throw new DOMException('The operation failed for an operation-specific reason', 'OperationError');
  }
}
