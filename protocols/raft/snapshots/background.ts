import { assert } from '../../../runtime/assert.js';
import { Digest } from '../log/digest.js';
import { imagePartsOf } from '../machine-calls.js';
import type { RaftTurn } from '../state.js';
import { failSnapshot, imageWithoutMachine, makeSnapshot, sessionOf, unlessPostponed, UNNAMED } from './snapshot.js';
import { startImage, continueImage, type ImageWriting } from './image-writing.js';
import { firstToKeep, replaceLog, storedAt, withoutBase } from './log-replacement.js';
import type { Snapshot, BackgroundSnapshot, Joining, StoredSnapshot } from './types.js';

const TIMER = 'snapshot';

/**
 * The minimum pause between snapshot steps, which leaves time for requests. After a slow step, the pause is twice as
 * long as that step took.
 */
const PAUSE_MS = 2;
const PAUSE_PER_STEP = 2;
const DISK_PAUSE_MS = 20;

/**
 * The time budget of one background snapshot step. The budget is short because requests wait while a step runs. If a
 * step starts late because the member is busy, the budget grows to `STEP_PER_DELAY` of that delay, so that the snapshot
 * still finishes.
 */
const STEP_MS = 1;
const STEP_PER_DELAY = 1 / 6;

/**
 * Each encoding step produces one piece of output. Later steps copy the pieces into the final snapshot buffer, at most
 * this many at a time. Copying is fast, but the bytes are also hashed, which takes about 4 ms per megabyte.
 */
const JOINED_STEPS = 8;
const JOINED_BYTES = 512 * 1024;

export function startBackgroundSnapshot(turn: RaftTurn, head: BackgroundSnapshot['head']): void {
  const { context, state, machine } = turn;
  const { replica } = state;
  const inParts = imagePartsOf(machine);
  if (inParts === undefined) {
    const snapshot = unlessPostponed(turn, head, () => makeSnapshot(machine, replica, head));
    if (snapshot === undefined) return;
    const taking: BackgroundSnapshot = {
      head,
      writing: { sections: [], pieces: [], size: 0, shared: undefined },
      joining: undefined,
      stored: undefined,
      dueMs: 0,
    };
    state.taking = taking;
    return prepare(turn, taking, snapshot);
  }
  const begun = unlessPostponed(turn, head, () => inParts.begin(replica.machine));
  if (begun === undefined) return;
  const { image, list, length } = begun;
  const writing = startImage(image, { name: list, length }, imageWithoutMachine(replica));
  state.taking = { head, writing, joining: undefined, stored: undefined, dueMs: context.nowMs() + PAUSE_MS };
  context.setTimer(TIMER, PAUSE_MS, { type: 'snapshot-due' });
}

/** Abandons the snapshot in progress because the replica is being replaced. */
export function abandonBackgroundSnapshot({ context, state, machine }: RaftTurn): void {
  if (state.taking === undefined) return;
  state.taking = undefined;
  machine.inParts?.end(state.replica.machine);
  context.cancelTimer(TIMER);
}

/** Runs the next step of a background snapshot. */
export function onSnapshotDue(turn: RaftTurn): void {
  const { context, state, machine } = turn;
  const { taking } = state;
  if (context.sender !== context.self || taking === undefined) return;
  if (taking.stored !== undefined) return awaitDisk(turn, taking.stored);
  const sinceMs = context.nowMs();
  const { writing, joining } = taking;
  if (joining === undefined) {
    const untilMs = sinceMs + Math.max(STEP_MS, (sinceMs - taking.dueMs) * STEP_PER_DELAY);
    const isTimeOver = (): boolean => context.nowMs() >= untilMs;
    if (continueImage(writing, machine, state.replica.machine, state.parameters.snapshotStepBytes, isTimeOver)) {
      machine.inParts?.end(state.replica.machine);
      taking.joining = startJoining(writing.size);
    }
  } else if (joinPieces(writing, joining)) {
    return prepare(turn, taking, snapshotOf(taking, joining));
  }
  const pauseMs = Math.max(PAUSE_MS, PAUSE_PER_STEP * (context.nowMs() - sinceMs));
  taking.dueMs = context.nowMs() + pauseMs;
  context.setTimer(TIMER, pauseMs, { type: 'snapshot-due' });
}

export function startJoining(size: number): Joining {
  const digest = new Digest();
  digest.startBytes(size);
  return { image: new Uint8Array(size), at: 0, lanes: digest.lanes };
}

/** Concatenates the next encoded pieces of the snapshot. Returns true when no pieces are left. */
export function joinPieces({ pieces, shared }: Pick<ImageWriting, 'pieces' | 'shared'>, joining: Joining): boolean {
  const digest = Digest.resumed(joining.lanes);
  const endAt = joining.at + JOINED_BYTES;
  for (let steps = 0; steps < JOINED_STEPS && joining.at < endAt; steps++) {
    for (const piece of pieces.shift() ?? []) {
      joining.image.set(piece, joining.at);
      joining.at += piece.length;
      if (shared === undefined) digest.octets(piece);
    }
  }
  joining.lanes = digest.lanes;
  return pieces.length === 0;
}

export function sessionOfJoined(head: BackgroundSnapshot['head'], { lanes }: Joining): string {
  return sessionOf(head, Digest.resumed(lanes).value());
}

function snapshotOf({ head, writing: { shared } }: BackgroundSnapshot, joining: Joining): Snapshot {
  const { image } = joining;
  if (shared === undefined)
    return { head: { ...head, size: image.length, session: sessionOfJoined(head, joining) }, image };
  const { parts, partsAt, size } = shared;
  return { head: { ...head, size: image.length + size, session: UNNAMED }, image, parts, partsAt };
}

/** Hands the finished snapshot to storage, with the new start of the log. */
function prepare(turn: RaftTurn, taking: BackgroundSnapshot, snapshot: Snapshot): void {
  const { context, state } = turn;
  taking.stored = storedAt(state.log, snapshot, firstToKeep(turn, snapshot.head.index) - 1);
  context.storage.prepareSnapshot(taking.stored);
  context.setTimer(TIMER, DISK_PAUSE_MS, { type: 'snapshot-due' });
}

function awaitDisk(turn: RaftTurn, stored: StoredSnapshot): void {
  const { context, state } = turn;
  const { head, baseIndex } = stored;
  const progress = context.storage.preparedSnapshot(stored);
  if (progress === 'absent') return failSnapshot(turn, head, 'the disk is full or failing, or the state exceeds 2 GiB');
  // A follower may still be receiving the previous snapshot. It will then need the log entries that follow, so delay
  // the compaction.
  const isWanted = firstToKeep(turn, head.index) <= baseIndex;
  if (progress === 'under-way' || isWanted) {
    return context.setTimer(TIMER, DISK_PAUSE_MS, { type: 'snapshot-due' });
  }
  assert(state.applied >= head.index, 'the applied index must not decrease');
  state.taking = undefined;
  replaceLog(turn, withoutBase(stored), stored);
}
