import crypto, { type webcrypto } from 'node:crypto';
import type { Process } from '../process.js';
import { Randomness } from './randomness.js';
import { poolPromise } from './thread-pool.js';

export const KEY_REMEDY = 'the seed cannot control it, so load a fixed key instead';

type Key = webcrypto.CryptoKey;
type Data = ArrayBuffer | ArrayBufferView;

/** The parameters of all supported algorithms. */
interface Parameters {
  readonly name: string;
  readonly hash?: Algorithm;
  readonly length?: number;
  readonly salt?: Data;
  readonly saltLength?: number;
  readonly info?: Data;
  readonly iterations?: number;
  readonly iv?: Data;
  readonly counter?: Data;
  readonly additionalData?: Data;
  readonly tagLength?: number;
}
type Algorithm = string | Parameters;

const hostSubtle = crypto.webcrypto.subtle;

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
  const importKey = hostSubtle.importKey.bind(hostSubtle) as (...args: unknown[]) => Promise<Key>;
  const deriveBits = method('deriveBits', derive);
  return {
    importKey,
    exportKey: hostSubtle.exportKey.bind(hostSubtle),
    digest: method('digest', ({ name }, data: Data) =>
      crypto.createHash(hashName(name)).update(bytesOf(data)).digest(),
    ),
    sign: method('sign', sign),
    verify: method('verify', verify),
    encrypt: method('encrypt', (algorithm, key: Key, data: Data) =>
      runCipher('encrypt', algorithm, key, bytesOf(data)),
    ),
    decrypt: method('decrypt', (algorithm, key: Key, data: Data) =>
      runCipher('decrypt', algorithm, key, bytesOf(data)),
    ),
    deriveBits,
    deriveKey: async (algorithm: Algorithm, key: Key, derived: Parameters, ...options: unknown[]) =>
      importKey('raw', await deriveBits(algorithm, key, keyBits(derived)), derived, ...options),
    generateKey(algorithm: Parameters, ...options: unknown[]): Promise<Key> {
      const { name } = parametersOf(algorithm);
      if (!/^(HMAC|AES-)/.test(name)) process.refuse(`crypto.subtle.generateKey() with ${name}`, KEY_REMEDY);
      return importKey('raw', process.local(Randomness).bytes(keyBits(algorithm) >> 3), algorithm, ...options);
    },
    wrapKey: () => process.refuse('crypto.subtle.wrapKey()', 'use exportKey and encrypt'),
    unwrapKey: () => process.refuse('crypto.subtle.unwrapKey()', 'use decrypt and importKey'),
  };
}

function sign(algorithm: Parameters, key: Key, data: Data): Buffer {
  if (algorithm.name !== 'HMAC')
    return crypto.sign(signatureHash(algorithm, key), bytesOf(data), signingKey(algorithm, key));
  return crypto.createHmac(signatureHash(algorithm, key)!, crypto.KeyObject.from(key)).update(bytesOf(data)).digest();
}

function verify(algorithm: Parameters, key: Key, signature: Data, data: Data): boolean {
  if (algorithm.name === 'HMAC') return sign(algorithm, key, data).equals(bytesOf(signature));
  return crypto.verify(signatureHash(algorithm, key), bytesOf(data), signingKey(algorithm, key), bytesOf(signature));
}

function signatureHash(algorithm: Parameters, key: Key): string | undefined {
  const hash = algorithm.hash ?? (key.algorithm as Parameters).hash;
  return hash === undefined ? undefined : hashName(hash);
}

function signingKey({ name, saltLength }: Parameters, key: Key): crypto.SignKeyObjectInput {
  const padding = name === 'RSA-PSS' ? { padding: crypto.constants.RSA_PKCS1_PSS_PADDING, saltLength } : {};
  return { key: crypto.KeyObject.from(key), dsaEncoding: 'ieee-p1363', ...padding };
}

function derive({ name, hash, salt, info, iterations }: Parameters, key: Key, bits: number): Buffer | undefined {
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
  const mode = /^AES-(GCM|CBC|CTR)$/.exec(name)?.[1]?.toLowerCase();
  if (mode === undefined) return undefined;
  const tagBytes = mode === 'gcm' ? tagLength >> 3 : 0;
  const cipherName = `aes-${(key.algorithm as Parameters).length}-${mode}` as crypto.CipherGCMTypes;
  const options = tagBytes === 0 ? undefined : { authTagLength: tagBytes };
  const args = [cipherName, crypto.KeyObject.from(key), bytesOf((iv ?? counter)!), options] as const;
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

/** The size of a secret key. For HMAC the default is the block size of the hash. */
function keyBits({ length, hash }: Parameters): number {
  return length ?? (/384|512/.test(hashName(hash!)) ? 1024 : 512);
}

function parametersOf(algorithm: Algorithm): Parameters {
  const parameters = typeof algorithm === 'string' ? { name: algorithm } : algorithm;
  return { ...parameters, name: parameters.name.toUpperCase() };
}

function hashName(hash: Algorithm): string {
  return parametersOf(hash).name.replace(/^SHA-/, 'SHA');
}

function bytesOf(data: Data): Buffer {
  return ArrayBuffer.isView(data) ? Buffer.from(data.buffer, data.byteOffset, data.byteLength) : Buffer.from(data);
}
