import crypto from 'node:crypto';
import { types } from 'node:util';
import type { Process } from '../process.js';
import { Randomness } from '../randomness.js';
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
import { asOperation, rejectsShortKeyWrap, validated } from './web-validation.js';

type Encrypt = (algorithm: Algorithm, key: Key, data: Data) => Promise<unknown>;

const KEY_WRAP_IV = Buffer.alloc(8, 0xa6);

export class WebCrypto {
  readonly getRandomValues: Randomness['getRandomValues'];
  readonly randomUUID: () => string;
  readonly #process: Process;
  #subtle: object | undefined;

  constructor(process: Process) {
    const { getRandomValues, uuid } = process.local(Randomness);
    this.getRandomValues = methodOf(this, 'Crypto', getRandomValues);
    this.randomUUID = methodOf(this, 'Crypto', uuid);
    this.#process = process;
  }

  get subtle(): object {
    return (this.#subtle ??= createSubtle(this.#process));
  }
}

/** As in Node, the method fails if it has been taken off its object. Those of `SubtleCrypto` reject. */
function methodOf<M extends (...args: never[]) => unknown>(owner: object, type: 'Crypto' | 'SubtleCrypto', call: M): M {
  return function (this: unknown, ...args) {
    if (this === owner) return call(...args);
    const error = Object.assign(new TypeError(`Value of "this" must be of type ${type}`), { code: 'ERR_INVALID_THIS' });
    if (type === 'Crypto') throw error;
    return Promise.reject(error);
  } as M;
}

function createSubtle(process: Process): object {
  const operations = createOperations(process);
  const methods = {
    ...Object.fromEntries(Object.entries(operations).map(([name, call]) => [name, validated(name as 'sign', call)])),
    importKey,
    exportKey: exportKey.bind(null, process),
    wrapKey: wrapKey.bind(null, process, operations.encrypt),
  };
  const subtle: Record<string, unknown> = {};
  for (const [name, call] of Object.entries(methods)) subtle[name] = methodOf(subtle, 'SubtleCrypto', call);
  return subtle;
}

/** Node validates most of this call only after it has exported the key, which can take a job. */
async function wrapKey(process: Process, encrypt: Encrypt, ...args: [string, Key, Key, Algorithm]): Promise<unknown> {
  const [format, key, wrappingKey, algorithm] = args;
  const name = String((algorithm as Partial<Parameters> | undefined)?.name ?? (algorithm as string)).toUpperCase();
  if (
    !types.isCryptoKey(wrappingKey) ||
    !wrappingKey.usages.includes('wrapKey') ||
    wrappingKey.algorithm.name !== name
  ) {
    // Node rejects this call. It exports a JWK without a job.
    return crypto.subtle.wrapKey('jwk', key, wrappingKey, algorithm);
  }
  const exported = await exportKey(process, format, key);
  const text = format === 'jwk' ? JSON.stringify(exported) : '';
  const paddedLength = name === 'AES-KW' ? 8 * Math.ceil(text.length / 8) : 0;
  const data = format === 'jwk' ? Buffer.from(text.padEnd(paddedLength)) : (exported as Data);
  if (name === 'AES-KW') return encrypt(algorithm, wrappingKey, data);
  // The other algorithms have the same parameters as in `encrypt`, which needs a key with that usage.
  const jwk = crypto.KeyObject.from(wrappingKey).export({ format: 'jwk' });
  return validated('encrypt', encrypt)(
    algorithm,
    await importKey('jwk', jwk, wrappingKey.algorithm, false, ['encrypt']),
    data,
  );
}

/** The methods for which Node uses its thread pool, built on the synchronous functions of `node:crypto`. */
function createOperations(
  process: Process,
): Record<string, (...args: never[]) => Promise<unknown>> & { encrypt: Encrypt } {
  const method =
    <Args extends unknown[]>(
      name: string,
      work: (algorithm: Parameters, ...args: Args) => Buffer | boolean | undefined,
    ) =>
    (algorithm: Algorithm, ...args: Args): Promise<ArrayBuffer | boolean> =>
      poolPromise(process, `crypto.subtle.${name}`, () => {
        const parameters = parametersOf(algorithm);
        const result = asOperation(() => work(parameters, ...args));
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
    ...{ encrypt, decrypt, deriveBits },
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
      importKey('raw', await deriveBits(algorithm, key, keyBits(parametersOf(derived)) || null), derived, ...options),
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
  length: number | null = null,
): Buffer | undefined {
  const bits = Number(length) >>> 0;
  if (peer !== undefined) {
    const shared = crypto.diffieHellman({
      privateKey: crypto.KeyObject.from(key),
      publicKey: crypto.KeyObject.from(peer),
    });
    if (length === null) return shared;
    if (bits > 8 * shared.length) throw new RangeError(`the shared secret has fewer than ${bits} bits`);
    if (bits % 8 !== 0) shared[bits >> 3]! &= 0xff00 >> (bits % 8);
    return shared.subarray(0, Math.ceil(bits / 8));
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
  if (mode === 'kw' && data.length < 2 * KEY_WRAP_IV.length && rejectsShortKeyWrap())
    throw new RangeError('the data is too short for AES-KW');
  const tagBytes = mode === 'gcm' ? tagLength >> 3 : 0;
  const { length } = key.algorithm as Parameters;
  const cipherName = (mode === 'kw' ? `id-aes${length}-wrap` : `aes-${length}-${mode}`) as crypto.CipherGCMTypes;
  const options = tagBytes === 0 ? undefined : { authTagLength: tagBytes };
  const args = [cipherName, crypto.KeyObject.from(key), bytesOf(iv ?? counter ?? KEY_WRAP_IV), options] as const;
  const cipher = direction === 'encrypt' ? crypto.createCipheriv(...args) : crypto.createDecipheriv(...args);
  const end = direction === 'encrypt' ? data.length : data.length - tagBytes;
  if (additionalData !== undefined) cipher.setAAD(bytesOf(additionalData));
  if (end < data.length) (cipher as crypto.DecipherGCM).setAuthTag(data.subarray(end));
  const output = [cipher.update(data.subarray(0, end)), cipher.final()];
  if (direction === 'encrypt' && tagBytes > 0) output.push((cipher as crypto.CipherGCM).getAuthTag());
  return Buffer.concat(output);
}
