import { createECDH } from 'node:crypto';
import { toBytes } from './numbers.js';

export interface Curve {
  readonly name: string;
  readonly webName: string;
  readonly order: bigint;
}

const CURVES: readonly Curve[] = [
  { name: 'prime256v1', webName: 'P-256', order: 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n },
  {
    name: 'secp384r1',
    webName: 'P-384',
    order: 0xffffffffffffffffffffffffffffffffffffffffffffffffc7634d81f4372ddf581a0db248b0a77aecec196accc52973n,
  },
  {
    name: 'secp521r1',
    webName: 'P-521',
    order:
      0x1fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffa51868783bf2f966b7fcc0148f709a5d03bb5c9b8899c47aebb6fb71e91386409n,
  },
  {
    name: 'secp256k1',
    webName: 'secp256k1',
    order: 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n,
  },
];

export function findCurve(wanted: string | undefined): Curve | undefined {
  return CURVES.find(({ name, webName }) => wanted === name || wanted === webName);
}

/** Multiplies the curve's generator by a number. */
export function pointOf({ name }: Curve, factor: bigint): { readonly x: Buffer; readonly y: Buffer } {
  const exchange = createECDH(name);
  exchange.setPrivateKey(toBytes(factor));
  const both = exchange.getPublicKey().subarray(1);
  return { x: both.subarray(0, both.length / 2), y: both.subarray(both.length / 2) };
}
