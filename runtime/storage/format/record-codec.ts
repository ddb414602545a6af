import { Unpackr } from 'msgpackr';
import type { Plain } from '../../schema/data.js';
import { PlainEncoder } from '../../codec/plain-encoder.js';
import type { LogWrite } from '../durable-image.js';
import { isSnapshotName } from './file-names.js';

/** The first field of an encoded write. Never renumber these, because existing logs contain them. */
const PUT = 0;
const DELETE = 1;
const APPEND = 2;
const TRUNCATE = 3;
const COMPACT = 4;
const SNAPSHOT = 5;
const INCARNATION = 6;

type EncodedWrite = readonly [kind: number, ...fields: Plain[]];

function toArray(write: LogWrite): EncodedWrite {
  switch (write.kind) {
    case 'put':
      return [PUT, write.actor, write.cell, write.value];
    case 'delete':
      return [DELETE, write.actor, write.cell];
    case 'append':
      return [APPEND, write.actor, write.index, write.entry];
    case 'truncate':
      return [TRUNCATE, write.actor, write.fromIndex];
    case 'compact':
      return [COMPACT, write.actor, write.uptoIndex];
    case 'snapshot':
      return [SNAPSHOT, write.actor, write.file];
    case 'incarnation':
      return [INCARNATION, write.incarnation];
  }
}

const isIndex = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;

function fromArray(encoded: unknown): LogWrite | undefined {
  if (!Array.isArray(encoded)) return undefined;
  const [kind, actor, third, fourth] = encoded as unknown[];
  if (kind === INCARNATION) return isIndex(actor) ? { kind: 'incarnation', incarnation: actor } : undefined;
  if (typeof actor !== 'string') return undefined;
  if (kind === PUT || kind === DELETE) {
    if (typeof third !== 'string') return undefined;
    return kind === DELETE
      ? { kind: 'delete', actor, cell: third }
      : { kind: 'put', actor, cell: third, value: fourth as Plain };
  }
  if (kind === SNAPSHOT) {
    return typeof third === 'string' && isSnapshotName(third) ? { kind: 'snapshot', actor, file: third } : undefined;
  }
  if (!isIndex(third)) return undefined;
  if (kind === APPEND) return { kind: 'append', actor, index: third, entry: fourth as Plain };
  if (kind === TRUNCATE) return { kind: 'truncate', actor, fromIndex: third };
  return kind === COMPACT ? { kind: 'compact', actor, uptoIndex: third } : undefined;
}

/** Encodes writes as MessagePack without record extensions, so that every record can be read on its own. */
export class RecordCodec {
  private readonly encoder = new PlainEncoder();
  /** Created on first use, because most codecs only encode. */
  private unpackr: Unpackr | undefined;

  /** Later calls do not change the returned bytes. */
  encode(writes: readonly LogWrite[]): Uint8Array {
    return this.encoder.encode(writes.map(toArray));
  }

  /** Returns undefined if the payload is not a valid list of writes. */
  decode(payload: Uint8Array): readonly LogWrite[] | undefined {
    const decoded = this.decodePlain(payload);
    if (!Array.isArray(decoded)) return undefined;
    const writes: LogWrite[] = [];
    for (const encoded of decoded as readonly unknown[]) {
      const write = fromArray(encoded);
      if (write === undefined) return undefined;
      writes.push(write);
    }
    return writes;
  }

  encodePlain(value: Plain): Uint8Array {
    return this.encoder.encode(value);
  }

  /** Returns undefined if the payload is not valid MessagePack. */
  decodePlain(payload: Uint8Array): Plain | undefined {
    // Pass a plain Uint8Array. Given a Node Buffer, msgpackr would return the byte arrays inside the value as Buffers
    // too.
    const plain = new Uint8Array(payload.buffer, payload.byteOffset, payload.length);
    // Byte arrays are copied out of the input, so that no value keeps a whole segment in memory.
    this.unpackr ??= new Unpackr({ useRecords: false, moreTypes: false, copyBuffers: true });
    try {
      return this.unpackr.unpack(plain) as Plain;
    } catch {
      return undefined;
    }
  }
}
