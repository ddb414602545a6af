import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import { Digest } from '../log/digest.js';
import type { Applied } from '../sessions/sessions.js';
import { withoutContents, type Outcome } from './requests.js';

/**
 * The request ids that callers have chosen, which outlive Raft's window of requests. Only the leader consults them, before
 * it appends a command. So members need not forget an id at the same entry.
 *
 * A bucket holds the encoded records of the ids with similar hashes. It is replaced and never changed, so a snapshot
 * needs no copy. A million ids give the garbage collector and a restart only some thousands of objects.
 */
export interface CallerIds {
  /** By bucket number. No bucket is empty. */
  readonly buckets: Map<number, Uint8Array>;
  bytes: number;
  /** The group's clock at the last applied entry that carried it. It is the same on all members. See `id-clock.ts`. */
  clockMs: number;
  /** The buckets that `makeRoom` has yet to visit in its current round. */
  unswept: number[];
}

export const DEFAULT_KEEP_MS = 24 * 60 * 60 * 1000;
export const DEFAULT_MAX_BYTES = 128 * 1024 * 1024;
const RESULT_BYTES_MAX = 256;
const BUCKET_COUNT = 16_384;
/** Bounds the time that a full table spends on each command. */
const SWEPT_BUCKETS_MAX = 8;

/** A record is a header, followed by a `Body` in MessagePack. These are the offsets of the header's fields. */
const LENGTH = 0;
const HASH = 2;
const TIME = 6;
const HEADER_BYTES = 14;
type Body = readonly [requestId: string, index: number, inputHash: number, result: Plain];

const CODEC = new RecordCodec();

/** Returns the table that has these buckets, as from a snapshot. */
export function callerIdsOf(buckets: readonly Uint8Array[], clockMs = 0): CallerIds {
  const ids: CallerIds = { buckets: new Map(), bytes: 0, clockMs, unswept: [] };
  for (const bucket of buckets) store(ids, viewOf(bucket).getUint32(HASH) % BUCKET_COUNT, bucket);
  return ids;
}

/**
 * Returns the outcome of the last command that ran under this id. There can be several, if a leader has forgotten the id
 * earlier than this member. A large result is marked as dropped.
 */
export function findCallerId({ buckets }: CallerIds, requestId: string): Applied | undefined {
  const hash = hashOf(requestId);
  const bucket = buckets.get(hash % BUCKET_COUNT);
  if (bucket === undefined) return undefined;
  const view = viewOf(bucket);
  let found: Applied | undefined;
  for (let at = 0; at < bucket.length; at += view.getUint16(at + LENGTH)) {
    if (view.getUint32(at + HASH) !== hash) continue;
    const body = bucket.subarray(at + HEADER_BYTES, at + view.getUint16(at + LENGTH));
    const [id, index, inputHash, result] = CODEC.decodePlain(body) as Body;
    if (id === requestId) found = { index, inputHash, result };
  }
  return found;
}

/** Adds an id at the time `clockMs`, and forgets its bucket's ids that are older than `keepMs`. */
export function addCallerId(
  ids: CallerIds,
  requestId: string,
  { index, inputHash = 0, result }: Applied,
  keepMs: number,
): void {
  const kept = isSmall(result as Outcome) ? result : withoutContents(result as Outcome);
  const body = CODEC.encodePlain([requestId, index, inputHash, kept] satisfies Body);
  const hash = hashOf(requestId);
  const number = hash % BUCKET_COUNT;
  const earlier = recordsSince(ids.buckets.get(number), ids.clockMs - keepMs);
  const bucket = new Uint8Array(earlier.length + HEADER_BYTES + body.length);
  const view = viewOf(bucket);
  bucket.set(earlier);
  view.setUint16(earlier.length + LENGTH, HEADER_BYTES + body.length);
  view.setUint32(earlier.length + HASH, hash);
  view.setFloat64(earlier.length + TIME, ids.clockMs);
  bucket.set(body, earlier.length + HEADER_BYTES);
  store(ids, number, bucket);
}

function isSmall({ value, graph, thrown }: Outcome): boolean {
  const contents = (value ?? graph ?? thrown ?? null) as Plain;
  // The estimate can be nine times the encoded size. It spares a large result from being encoded.
  return estimatedBytes(contents) <= 10 * RESULT_BYTES_MAX && CODEC.encodePlain(contents).length <= RESULT_BYTES_MAX;
}

/** Forgets some ids from before `sinceMs`, while the table has `maxBytes` or more. Returns whether it is smaller then. */
export function makeRoom(ids: CallerIds, maxBytes: number, sinceMs: number): boolean {
  for (let swept = 0; swept < SWEPT_BUCKETS_MAX && ids.bytes >= maxBytes; swept++) {
    if (ids.unswept.length === 0) ids.unswept = [...ids.buckets.keys()].reverse();
    const number = ids.unswept.pop() ?? 0;
    store(ids, number, recordsSince(ids.buckets.get(number), sinceMs));
  }
  return ids.bytes < maxBytes;
}

function store(ids: CallerIds, number: number, bucket: Uint8Array): void {
  ids.bytes += bucket.length - (ids.buckets.get(number)?.length ?? 0);
  if (bucket.length > 0) ids.buckets.set(number, bucket);
  else ids.buckets.delete(number);
}

/** The records are in the order of their times. */
function recordsSince(bucket: Uint8Array = new Uint8Array(), sinceMs: number): Uint8Array {
  const view = viewOf(bucket);
  let at = 0;
  while (at < bucket.length && view.getFloat64(at + TIME) < sinceMs) at += view.getUint16(at + LENGTH);
  return at === 0 ? bucket : bucket.slice(at);
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

function hashOf(requestId: string): number {
  const digest = new Digest();
  digest.text(requestId);
  return digest.value() >>> 0;
}
