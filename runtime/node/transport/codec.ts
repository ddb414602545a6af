import { Unpackr } from 'msgpackr';
import { isAddress } from '../../actor/address.js';
import { PLAIN_DEPTH_MAX, findNotPlain, type Message, type Plain } from '../../schema/data.js';
import type { Envelope } from '../../actor/envelope.js';
import { PlainEncoder } from '../../codec/plain-encoder.js';
import { t } from '../../schema/schema.js';
import { findMalformedMsgpack } from './msgpack-scan.js';

const LONGEST_TRACEPARENT = 256;

/** A value decoded from a peer, or the reason why it was rejected. */
export type Decoded<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly reason: string };

export class PlainCodec extends PlainEncoder {
  readonly #unpackr = new Unpackr({ useRecords: false, mapsAsObjects: true, copyBuffers: true });

  /** Never throws. The result is plain data, at most `depthMax` levels deep, and shares no memory with `bytes`. */
  decode(bytes: Uint8Array, depthMax = PLAIN_DEPTH_MAX): Decoded<Plain> {
    const malformed = findMalformedMsgpack(bytes, depthMax);
    if (malformed !== undefined) return { ok: false, reason: malformed };
    let value: unknown;
    try {
      value = this.#unpackr.unpack(bytes);
    } catch (error) {
      return { ok: false, reason: error instanceof Error ? error.message : String(error) };
    }
    const notPlain = findNotPlain(value, '$', depthMax);
    return notPlain === undefined ? { ok: true, value: value as Plain } : { ok: false, reason: notPlain };
  }

  decodeEnvelope(bytes: Uint8Array): Decoded<Envelope> {
    // Allow one extra level of nesting, because the envelope's array wraps a message that may itself be at the depth
    // limit.
    const decoded = this.decode(bytes, PLAIN_DEPTH_MAX + 1);
    if (!decoded.ok) return decoded;
    if (!Array.isArray(decoded.value) || decoded.value.length !== 12) {
      return { ok: false, reason: 'an envelope must have twelve fields' };
    }
    const f = decoded.value as unknown[];
    const envelope = {
      from: f[0],
      to: f[1],
      incarnation: f[2],
      toIncarnation: f[3],
      sequence: f[4],
      causeStep: f[5],
      lamport: f[6],
      traceparent: f[7],
      schemaVersion: f[8],
      correlation: f[9],
      stamp: f[10],
      message: f[11],
    };
    const fault = validateEnvelope(envelope);
    return fault === undefined ? { ok: true, value: envelope as Envelope } : { ok: false, reason: fault };
  }
}

const envelopeType = t.object({
  from: t.string,
  to: t.string,
  incarnation: t.int,
  toIncarnation: t.int,
  sequence: t.int,
  causeStep: t.int,
  lamport: t.int,
  traceparent: t.string,
  schemaVersion: t.int,
  correlation: t.int,
  stamp: t.int,
  message: { describes: 'a message', check: validateMessage },
});

function validateMessage(value: unknown, path: string): string | undefined {
  const isObject =
    typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array);
  return isObject && typeof (value as Message).type === 'string'
    ? undefined
    : `${path}: a message must be an object with a type`;
}

/** The envelope fields that must not be negative. Only `correlation` may be. */
const NEVER_NEGATIVE = [
  'incarnation',
  'toIncarnation',
  'sequence',
  'causeStep',
  'lamport',
  'schemaVersion',
  'stamp',
] as const;

function validateEnvelope(envelope: Readonly<Record<string, unknown>>): string | undefined {
  const fault = envelopeType.check(envelope, 'envelope');
  if (fault !== undefined) return fault;
  const checked = envelope as unknown as Envelope;
  for (const field of NEVER_NEGATIVE) if (checked[field] < 0) return `envelope.${field}: must not be negative`;
  if (checked.traceparent.length > LONGEST_TRACEPARENT) return 'envelope.traceparent: too long';
  if (!isAddress(checked.from)) return 'envelope.from: not an address';
  return isAddress(checked.to) ? undefined : 'envelope.to: not an address';
}
