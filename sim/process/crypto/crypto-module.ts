import crypto from 'node:crypto';
import { promisify } from 'node:util';
import type { Process } from '../process.js';
import { patchedModule, requireFunction, type Exports } from '../host/host-modules.js';
import { Randomness } from '../randomness.js';
import { afterPoolWork, poolPromise } from '../builtins/thread-pool.js';
import { createECDH, generatePrime, generatePrivateKey, type KeyPairOptions } from './key-pairs.js';
import { publicEncrypt } from './rsa-padding.js';
import { createSign, sign } from './signatures.js';
import { WebCrypto } from './web-crypto.js';

type AnyFunction = (...args: never[]) => unknown;
type Encodings = Partial<Record<'publicKeyEncoding' | 'privateKeyEncoding', { format: 'jwk' }>>;

export function cryptoModule(process: Process): Exports {
  const randomness = process.local(Randomness);
  const webcrypto = process.local(WebCrypto);

  /** Makes the callback version of a synchronous function. Without a callback it stays synchronous, if that is allowed. */
  const withCallback =
    (name: string, work: AnyFunction, callbackIs: 'optional' | 'required') =>
    (...args: unknown[]): unknown => {
      if (callbackIs === 'optional' && typeof args.at(-1) !== 'function') return work(...(args as never[]));
      const callback = args.pop() as (error: null, result: unknown) => void;
      requireFunction('callback', callback);
      const result = work(...(args as never[]));
      afterPoolWork(process, `crypto.${name}`, () => callback(null, result)).isPoolResult = true;
      return undefined;
    };

  const randomInt = (first: number, second?: number): number =>
    second === undefined ? randomness.integer(0, first) : randomness.integer(first, second);
  const generateKeySync = (_type: string, { length }: { length: number }): crypto.KeyObject =>
    crypto.createSecretKey(randomness.bytes(length >> 3));
  const randomBytes = withCallback('randomBytes', randomness.bytes, 'optional');

  return patchedModule('crypto', {
    randomBytes,
    pseudoRandomBytes: randomBytes,
    randomInt: withCallback('randomInt', randomInt, 'optional'),
    randomFill: withCallback('randomFill', randomness.fill, 'required'),
    randomFillSync: randomness.fill,
    randomUUID: randomness.uuid,
    randomUUIDv7: () => randomness.timedUuid(Math.floor(process.wallUs() / 1000)),
    getRandomValues: randomness.getRandomValues,
    generateKey: withCallback('generateKey', generateKeySync, 'required'),
    generateKeySync,
    pbkdf2: withCallback('pbkdf2', crypto.pbkdf2Sync, 'required'),
    scrypt: withCallback('scrypt', crypto.scryptSync, 'required'),
    argon2: withCallback('argon2', crypto.argon2Sync, 'required'),
    diffieHellman: withCallback('diffieHellman', crypto.diffieHellman, 'optional'),
    encapsulate: withCallback('encapsulate', crypto.encapsulate, 'optional'),
    decapsulate: withCallback('decapsulate', crypto.decapsulate, 'optional'),
    hkdf: withCallback('hkdf', crypto.hkdfSync, 'required'),
    checkPrime: withCallback('checkPrime', crypto.checkPrimeSync, 'required'),
    sign: withCallback('sign', sign.bind(null, process), 'optional'),
    verify: withCallback('verify', crypto.verify, 'optional'),
    webcrypto,
    subtle: webcrypto.subtle,
    createSign: createSign.bind(null, process),
    createECDH: createECDH.bind(null, process),
    publicEncrypt: publicEncrypt.bind(null, process),
    generatePrime: withCallback('generatePrime', generatePrime.bind(null, process), 'required'),
    generatePrimeSync: generatePrime.bind(null, process),
    ...keyPairFunctions(process),
  });
}

function keyPairFunctions(process: Process): Exports {
  const cause = 'crypto.generateKeyPair';
  function generateKeyPairSync(type: string, options: KeyPairOptions & Encodings = {}): Exports {
    const privateKey = generatePrivateKey(process, type, options);
    const publicKey = crypto.createPublicKey(privateKey);
    return {
      publicKey: options.publicKeyEncoding ? publicKey.export(options.publicKeyEncoding) : publicKey,
      privateKey: options.privateKeyEncoding ? privateKey.export(options.privateKeyEncoding) : privateKey,
    };
  }
  function generateKeyPair(type: string, ...rest: unknown[]): void {
    const callback = rest.pop() as (...results: unknown[]) => void;
    requireFunction('callback', callback);
    const { publicKey, privateKey } = generateKeyPairSync(type, rest[0] as KeyPairOptions);
    afterPoolWork(process, cause, () => callback(null, publicKey, privateKey));
  }
  const promised = (...args: [string]): Promise<Exports> =>
    poolPromise(process, cause, () => generateKeyPairSync(...args));
  return { generateKeyPairSync, generateKeyPair: Object.assign(generateKeyPair, { [promisify.custom]: promised }) };
}
