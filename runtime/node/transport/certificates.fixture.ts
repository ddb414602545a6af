import { createPrivateKey, createPublicKey, generateKeyPairSync, randomBytes, sign, type KeyObject } from 'node:crypto';
import type { TlsOptions } from './security.js';

/** Just enough X.509 for tests: a CA and the Ed25519 certificates that it signs. */
function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(parts);
  const length = body.length < 128 ? [body.length] : [0x82, body.length >> 8, body.length & 0xff];
  return Buffer.concat([Uint8Array.of(tag, ...length), body]);
}
const sequence = (...parts: readonly Uint8Array[]): Buffer => der(0x30, ...parts);
const objectId = (...bytes: readonly number[]): Buffer => der(0x06, Uint8Array.from(bytes));
const ED25519 = sequence(objectId(0x2b, 0x65, 0x70));
const nameOf = (commonName: string): Buffer =>
  sequence(der(0x31, sequence(objectId(0x55, 0x04, 0x03), der(0x0c, Buffer.from(commonName)))));

interface Identity {
  readonly name: string;
  readonly key: KeyObject;
  readonly keyPem: string;
  readonly certPem: string;
}

/** The subjectAltName extension: a DNS name (tag 2) as a string, or an IP address (tag 7) as bytes. */
const otherNames = (names: readonly (string | Uint8Array)[]): Buffer =>
  sequence(
    objectId(0x55, 0x1d, 0x11),
    der(0x04, sequence(...names.map((name) => der(typeof name === 'string' ? 0x82 : 0x87, Buffer.from(name))))),
  );

function certify(name: string, issuer?: Identity, others: readonly (string | Uint8Array)[] = []): Identity {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519', {
    publicKeyEncoding: { type: 'spki', format: 'der' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
  const key = createPrivateKey(privateKey);
  const validity = sequence(der(0x17, Buffer.from('200101000000Z')), der(0x17, Buffer.from('491231235959Z')));
  const isAuthority = issuer === undefined;
  const constraint = sequence(
    objectId(0x55, 0x1d, 0x13),
    der(0x04, sequence(...(isAuthority ? [der(0x01, Uint8Array.of(0xff))] : []))),
  );
  const body = sequence(
    der(0xa0, der(0x02, Uint8Array.of(2))),
    der(0x02, Uint8Array.of(1), randomBytes(8)),
    ED25519,
    nameOf(issuer?.name ?? name),
    validity,
    nameOf(name),
    createPublicKey({ key: publicKey, type: 'spki', format: 'der' }).export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(constraint, ...(others.length === 0 ? [] : [otherNames(others)]))),
  );
  const signature = sign(null, body, issuer?.key ?? key);
  const certificate = sequence(body, ED25519, der(0x03, Uint8Array.of(0), signature));
  const base64 = certificate.toString('base64').replace(/.{64}/g, '$&\n');
  const certPem = `-----BEGIN CERTIFICATE-----\n${base64}\n-----END CERTIFICATE-----\n`;
  return { name, key, keyPem: privateKey, certPem };
}

export const authority = certify('authority');
export const stranger = certify('stranger');

export function tlsOf(name: string, issuer = authority, others: readonly (string | Uint8Array)[] = []): TlsOptions {
  const { keyPem: key, certPem: cert } = certify(name, issuer, others);
  return { ca: authority.certPem, cert, key };
}
