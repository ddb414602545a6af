// ECDSA and RSA-PSS signatures contain random numbers. OpenSSL signs first, which validates the arguments, and such a
// signature is then made again with numbers from the seed.
import crypto, { type KeyObject } from 'node:crypto';
import type { Process } from '../process.js';
import { findCurve, pointOf, type Curve } from './curves.js';
import { bitLength, bytesOf, der, inverse, seededBelow, toBytes, toNumber } from './numbers.js';
import { keyObjectOf, signWithPss, type KeyInput } from './rsa-padding.js';

export function sign(process: Process, algorithm: string | null | undefined, data: Buffer, key: KeyInput): Buffer {
  const real = crypto.sign(algorithm, data, key as KeyObject);
  const hash = algorithm ?? 'sha256';
  return signSeeded(process, hash, crypto.createHash(hash).update(bytesOf(data)).digest(), key) ?? real;
}

export function createSign(process: Process, hash: string, options?: object): crypto.Sign {
  const signer = crypto.createSign(hash, options);
  const [update, finish] = [signer.update.bind(signer), signer.sign.bind(signer)];
  const content = crypto.createHash(hash.replace(/^dss1$/i, 'sha1'));
  return Object.assign(signer, {
    update(data: string, encoding: 'utf8') {
      update(data, encoding);
      content.update(data, encoding);
      return signer;
    },
    sign(key: KeyInput, encoding?: BufferEncoding | 'buffer') {
      const real = finish(key as KeyObject);
      const signature = signSeeded(process, hash, content.digest(), key) ?? real;
      return !encoding || encoding === 'buffer' ? signature : signature.toString(encoding);
    },
  });
}

function signSeeded(process: Process, hash: string, digest: Buffer, input: KeyInput): Buffer | undefined {
  const key = keyObjectOf(input, crypto.createPrivateKey);
  if (key.asymmetricKeyType === 'rsa' && input.padding === crypto.constants.RSA_PKCS1_PSS_PADDING)
    return signWithPss(process, key, hash, digest, input.saltLength);
  const curve = findCurve(key.asymmetricKeyDetails?.namedCurve);
  if (curve === undefined) return undefined;
  const pair = ecdsa(process, curve, toNumber(Buffer.from(key.export({ format: 'jwk' }).d!, 'base64url')), digest);
  if (input.dsaEncoding === 'ieee-p1363')
    return Buffer.concat(pair.map((each) => toBytes(each, toBytes(curve.order).length)));
  // A DER integer needs room for a sign bit.
  return der(0x30, ...pair.map((each) => der(2, toBytes(each, 1 + (bitLength(each) >> 3)))));
}

function ecdsa(process: Process, curve: Curve, secret: bigint, digest: Buffer): readonly [r: bigint, s: bigint] {
  const { order } = curve;
  const message = toNumber(digest) >> BigInt(Math.max(0, 8 * digest.length - bitLength(order)));
  const nonce = seededBelow(process, order);
  const r = toNumber(pointOf(curve, nonce).x) % order;
  return [r, (inverse(nonce, order)! * (message + r * secret)) % order];
}
