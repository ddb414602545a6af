import { isAddress } from '../../actor/address.js';
import { asPlain, PLAIN_DEPTH_MAX, type Message, type Plain } from '../../schema/data.js';
import type { Envelope } from '../../actor/envelope.js';
import { MessagePackWriter } from '../../codec/message-pack-writer.js';
import { PlainEncoder } from '../../codec/plain-encoder.js';
import { t } from '../../schema/schema.js';
import { PlainDecoder } from './plain-decoder.js';

const LONGEST_TRACEPARENT = 256;

/** A value decoded from a peer, or the reason why it was rejected. */
export type Decoded<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly reason: string };

export class PlainCodec extends PlainEncoder {
  readonly #decoder = new PlainDecoder();
  /** Keeps its place while the caller of `decodeBatch` runs. */
  readonly #batchDecoder = new PlainDecoder();

  /** Never throws. The result is plain data, at most `depthMax` levels deep, and shares no memory with `bytes`. */
  decode(bytes: Uint8Array, depthMax = PLAIN_DEPTH_MAX): Decoded<Plain> {
    try {
      return { ok: true, value: this.#decoder.decode(bytes, depthMax) };
    } catch (error) {
      return { ok: false, reason: (error as Error).message };
    }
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
    return checked(envelope, validateRoute(envelope));
  }

  /** Decodes the body that a `BatchWriter` wrote, one envelope at a time. Stops after the first invalid one. */
  *decodeBatch(bytes: Uint8Array): Generator<Decoded<Envelope>> {
    const decoder = this.#batchDecoder;
    decoder.start(bytes);
    try {
      let last: Envelope | undefined;
      do {
        const decoded = nextInBatch(decoder, last);
        yield decoded;
        last = decoded.ok ? decoded.value : undefined;
      } while (last !== undefined && !decoder.isAtEnd);
    } catch (error) {
      yield { ok: false, reason: (error as Error).message };
    } finally {
      decoder.start();
    }
  }
}

type Unchecked = Readonly<Record<keyof Envelope, unknown>>;

/**
 * Collects envelopes in the body of a `batch` frame. The body is a series of MessagePack values, seven for each
 * envelope: its route, `sequence`, `causeStep`, `lamport`, `correlation`, `stamp` and `message`. The route is an array of
 * the other six fields, or nil if they are those of the previous envelope.
 *
 * A batch of one envelope has the same size as the body of an `envelope` frame, so both have the same size limit.
 */
export class BatchWriter {
  readonly #writer = new MessagePackWriter();
  #last: Envelope | undefined;
  #count = 0;

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#writer.length;
  }

  /** Returns false, and adds nothing, if the envelope cannot be encoded or the body would exceed `bytesMax`. */
  add(e: Envelope, bytesMax: number): boolean {
    const route: Plain = isSameRoute(e, this.#last)
      ? null
      : [e.from, e.to, e.incarnation, e.toIncarnation, e.traceparent, e.schemaVersion];
    const values = [route, e.sequence, e.causeStep, e.lamport, e.correlation, e.stamp, asPlain(e.message)];
    if (!this.#writer.append(values, bytesMax)) return false;
    this.#last = e;
    this.#count++;
    return true;
  }

  /** Returns the body, and starts an empty one. */
  take(): Uint8Array {
    this.#last = undefined;
    this.#count = 0;
    return this.#writer.take();
  }
}

function isSameRoute(e: Envelope, last: Envelope | undefined): boolean {
  return (
    e.from === last?.from &&
    e.to === last.to &&
    e.incarnation === last.incarnation &&
    e.toIncarnation === last.toIncarnation &&
    e.traceparent === last.traceparent &&
    e.schemaVersion === last.schemaVersion
  );
}

/** Throws RangeError if the input is not plain data. */
function nextInBatch(decoder: PlainDecoder, last: Envelope | undefined): Decoded<Envelope> {
  const route = decoder.next(1) as readonly unknown[] | null;
  if (route === null ? last === undefined : !Array.isArray(route) || route.length !== 6) {
    return { ok: false, reason: 'a route must have six fields' };
  }
  const envelope = {
    from: route === null ? last!.from : route[0],
    to: route === null ? last!.to : route[1],
    incarnation: route === null ? last!.incarnation : route[2],
    toIncarnation: route === null ? last!.toIncarnation : route[3],
    sequence: decoder.next(0),
    causeStep: decoder.next(0),
    lamport: decoder.next(0),
    traceparent: route === null ? last!.traceparent : route[4],
    schemaVersion: route === null ? last!.schemaVersion : route[5],
    correlation: decoder.next(0),
    stamp: decoder.next(0),
    message: decoder.next(PLAIN_DEPTH_MAX),
  };
  return checked(envelope, route === null ? undefined : validateRoute(envelope));
}

function checked(envelope: Unchecked, routeError: string | undefined): Decoded<Envelope> {
  const reason = routeError ?? validateRest(envelope);
  return reason === undefined ? { ok: true, value: envelope as Envelope } : { ok: false, reason };
}

/** Names each field in the code. A schema would look the fields up by name, which is slow for every message. */
function validateRoute(envelope: Unchecked): string | undefined {
  return (
    validateAddress(envelope.from, 'envelope.from') ??
    validateAddress(envelope.to, 'envelope.to') ??
    validateCount(envelope.incarnation, 'envelope.incarnation') ??
    validateCount(envelope.toIncarnation, 'envelope.toIncarnation') ??
    validateTraceparent(envelope.traceparent, 'envelope.traceparent') ??
    validateCount(envelope.schemaVersion, 'envelope.schemaVersion')
  );
}

function validateRest(envelope: Unchecked): string | undefined {
  return (
    validateCount(envelope.sequence, 'envelope.sequence') ??
    validateCount(envelope.causeStep, 'envelope.causeStep') ??
    validateCount(envelope.lamport, 'envelope.lamport') ??
    t.int.check(envelope.correlation, 'envelope.correlation') ??
    validateCount(envelope.stamp, 'envelope.stamp') ??
    validateMessage(envelope.message, 'envelope.message')
  );
}

function validateAddress(value: unknown, path: string): string | undefined {
  return t.string.check(value, path) ?? (isAddress(value as string) ? undefined : `${path}: not an address`);
}

function validateCount(value: unknown, path: string): string | undefined {
  return t.int.check(value, path) ?? ((value as number) < 0 ? `${path}: must not be negative` : undefined);
}

function validateTraceparent(value: unknown, path: string): string | undefined {
  return (
    t.string.check(value, path) ?? ((value as string).length > LONGEST_TRACEPARENT ? `${path}: too long` : undefined)
  );
}

function validateMessage(value: unknown, path: string): string | undefined {
  const isObject =
    typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array);
  return isObject && typeof (value as Message).type === 'string'
    ? undefined
    : `${path}: a message must be an object with a type`;
}
