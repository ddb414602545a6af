import type { webcrypto } from 'node:crypto';

export type Key = webcrypto.CryptoKey;
export type Data = ArrayBuffer | ArrayBufferView;

/** The parameters of all supported algorithms. */
export interface Parameters {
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
  readonly label?: Data;
  readonly public?: Key;
  readonly namedCurve?: string;
  readonly modulusLength?: number;
  readonly publicExponent?: Data;
}
export type Algorithm = string | Parameters;

/** Web IDL converts these, so a string of digits is valid too. */
const NUMBERS = ['length', 'saltLength', 'iterations', 'tagLength', 'modulusLength'] as const;

/** The size of a secret key. For HMAC the default is the block size of the hash. 0 stands for any size. */
export function keyBits({ length, hash }: Parameters): number {
  return length ?? (hash === undefined ? 0 : /384|512/.test(hashName(hash)) ? 1024 : 512);
}

export function parametersOf(algorithm: Algorithm): Parameters {
  const parameters = typeof algorithm === 'string' ? { name: algorithm } : algorithm;
  const numbers = NUMBERS.filter((field) => parameters[field] !== undefined).map(
    (field) => [field, Math.trunc(Number(parameters[field]))] as const,
  );
  return { ...parameters, ...Object.fromEntries(numbers), name: parameters.name.toUpperCase() };
}

export function hashName(hash: Algorithm): string {
  return parametersOf(hash).name.replace(/^SHA-/, 'SHA');
}
