import crypto from 'node:crypto';
import type { Process } from '../process.js';
import { patchedModule, refusedFunction, requireFunction, type Exports } from './host-modules.js';
import { Randomness } from './randomness.js';
import { afterPoolWork } from './thread-pool.js';
import { KEY_REMEDY, WebCrypto } from './web-crypto.js';

type AnyFunction = (...args: never[]) => unknown;

/** These draw from OpenSSL's own generator, which cannot be seeded. */
const UNSEEDED = ['generateKeyPair', 'generateKeyPairSync', 'generatePrime', 'generatePrimeSync'];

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
      return afterPoolWork(process, `crypto.${name}`, () => callback(null, result));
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
    getRandomValues: randomness.getRandomValues,
    generateKey: withCallback('generateKey', generateKeySync, 'required'),
    generateKeySync,
    pbkdf2: withCallback('pbkdf2', crypto.pbkdf2Sync, 'required'),
    scrypt: withCallback('scrypt', crypto.scryptSync, 'required'),
    hkdf: withCallback('hkdf', crypto.hkdfSync, 'required'),
    checkPrime: withCallback('checkPrime', crypto.checkPrimeSync, 'required'),
    sign: withCallback('sign', crypto.sign, 'optional'),
    verify: withCallback('verify', crypto.verify, 'optional'),
    webcrypto,
    subtle: webcrypto.subtle,
    ...Object.fromEntries(UNSEEDED.map((name) => [name, refusedFunction(process, `crypto.${name}()`, KEY_REMEDY)])),
  });
}
