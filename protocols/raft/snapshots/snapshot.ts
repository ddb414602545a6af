import type { Plain, PlainObject } from '../../../runtime/schema/data.js';
import { stateFromPlain } from '../../../runtime/schema/state-image.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import type { AnyStateMachine } from '../machine.js';
import { imageOf, imagePartsOf, SnapshotPostponed } from '../machine-calls.js';
import { Digest } from '../log/digest.js';
import { imageOfSessions, sessionsOfImage, type SessionsImage } from '../sessions/session-image.js';
import type { Applied } from '../sessions/sessions.js';
import type { RaftTurn, Replica } from '../state.js';
import { withoutParts } from './image-in-parts.js';
import { splitImage } from './image-reading.js';
import type { Snapshot, SnapshotHead } from './types.js';
import { warn } from '../../../runtime/actor/turn.js';
import { observeRaft } from '../observations.js';

/** Release 0.5.0 writes only the first three items, and ignores the others. */
type RequestImage =
  | readonly [requestId: string, index: number, result: Plain]
  | readonly [requestId: string, index: number, result: Plain, inputHash: number]
  | readonly [requestId: string, index: number, result: Plain, inputHash: number | null, unsendable: string];

function imageOfRequest([requestId, { index, result, inputHash, unsendable }]: [string, Applied]): RequestImage {
  if (unsendable !== undefined) return [requestId, index, result, inputHash ?? null, unsendable];
  return inputHash === undefined ? [requestId, index, result] : [requestId, index, result, inputHash];
}

function requestOfImage([requestId, index, result, inputHash, unsendable]: RequestImage): [string, Applied] {
  const applied = typeof inputHash === 'number' ? { index, result, inputHash } : { index, result };
  return [requestId, unsendable === undefined ? applied : { ...applied, unsendable }];
}

/** Throws if the state cannot be stored. */
export function makeSnapshot(
  machine: AnyStateMachine,
  replica: Replica,
  head: Omit<SnapshotHead, 'size' | 'session'>,
): Snapshot {
  const plain = { machine: imageOf(machine, replica.machine), ...imageWithoutMachine(replica) };
  const image = new RecordCodec().encodePlain(plain);
  // In V8, a spread followed by new fields creates new hidden classes on every call.
  return { head: Object.assign({}, head, { size: image.length, session: sessionOf(head, digestOf(image)) }), image };
}

/** Returns the replicated state other than the state machine. It shares no mutable data with the replica. */
export function imageWithoutMachine(replica: Replica): PlainObject {
  const requests = [...replica.requests].map(imageOfRequest);
  return { requests, sessions: imageOfSessions(replica.sessions), stateHash: replica.stateHash };
}

/** The content id (`session`) of a snapshot that has not been hashed yet. */
export const UNNAMED = '';

/** Builds a snapshot's content id (`session`) from the digest of its image. */
export function sessionOf({ index, term }: Pick<SnapshotHead, 'index' | 'term'>, digest: number): string {
  return `${index}-${term}-${digest}`;
}

/** Decodes the replica in a snapshot. Returns undefined if the bytes are invalid. */
export function replicaOf(
  machine: AnyStateMachine,
  { image, parts, partsAt = 0 }: Snapshot,
  ofImage = machine.ofImage ?? stateFromPlain,
): Replica | undefined {
  const restoring = imagePartsOf(machine)?.restoring;
  const split =
    parts === undefined
      ? restoring && splitImage(image, restoring.list)
      : { rest: withoutParts({ image, parts, partsAt }), parts };
  const decoded = new RecordCodec().decodePlain(split?.rest ?? image) as unknown as
    | {
        readonly machine: Plain;
        readonly requests: readonly RequestImage[];
        readonly sessions: SessionsImage;
        readonly stateHash: number;
      }
    | undefined;
  if (decoded === undefined) return undefined;
  return {
    machine:
      restoring && split ? restoring.restore(decoded.machine, split.parts) : ofImage.call(machine, decoded.machine),
    requests: new Map(decoded.requests.map(requestOfImage)),
    // Set explicitly, so that installing this replica clears the member's old ring buffer.
    requestRing: undefined,
    sessions: sessionsOfImage(decoded.sessions),
    stateHash: decoded.stateHash,
  };
}

function digestOf(bytes: Uint8Array): number {
  const digest = new Digest();
  digest.plain(bytes);
  return digest.value();
}

/** Whether the image matches the size and digest in its header. */
export function isIntact({ head, image }: Snapshot): boolean {
  return image.length === head.size && head.session === sessionOf(head, digestOf(image));
}

/** Gives up a snapshot. The log is kept, so nothing is lost, and the member tries again later. */
export function failSnapshot(
  { context, state }: RaftTurn,
  { index, size }: Pick<SnapshotHead, 'index' | 'size'>,
  reason: string,
): void {
  state.taking = undefined;
  state.nextSnapshotIndex = state.applied + state.parameters.compactAfterEntries;
  observeRaft(context, { type: 'raft-snapshot-failed', index, size });
  warn(context, reason, `a snapshot failed, so the log is kept and grows until one succeeds: ${reason}`);
}

/** Calls the machine for a snapshot. Returns undefined if the machine has postponed it. */
export function unlessPostponed<T>(turn: RaftTurn, head: Pick<SnapshotHead, 'index'>, call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if (!(error instanceof SnapshotPostponed)) throw error;
    failSnapshot(turn, { index: head.index, size: 0 }, error.message);
    return undefined;
  }
}
