// Derives the places at which to interrupt an operation from its serial runs. If `pay` sends a SELECT and an UPDATE that both
// conflict with `refund`, one trial holds that UPDATE while `refund` runs.
import { REDIS_DATABASE, type Access } from '../../access/access.js';
import { isWrite, leavesTransactionOpen, readsWriteOf, type DataUse } from '../../access/conflicts.js';
import { CLIENT } from '../../../process/inline-client/servers-scenario.js';
import { LATE_REPLY_MAX_MS } from '../../ordering/late-replies.js';
import { timelineOf } from '../../search/timeline.js';
import { firstOf, groupBy, itemAt, lastOf } from '../../../../runtime/collections/lists.js';
import { ConflictIndex } from './conflict-index.js';
import type { Interruption, Place, Polls, TrialRun } from './trial.js';

/**
 * A message that a server sent for an operation, with the statements in it. An HTTP request to another server has no
 * statements, and neither has a call on a file.
 */
export interface Step {
  readonly place: Place;
  readonly peer: string;
  readonly accesses: readonly Access[];
  /** Whether idle servers send it too, and it came after the operation had returned. */
  readonly isLatePoll: boolean;
  /** Whether it is a POST to a sink. The order of those is not compared. */
  readonly isSinkPost: boolean;
  /** Whether its run has written data files. Any step may then lie between two synchronous calls on them. */
  readonly mayUseFiles: boolean;
}

/** The interruptions of one operation. `skipsRounds` is set if a loop was too long to interrupt each of its rounds. */
export interface Plan {
  readonly interruptions: readonly Interruption[];
  readonly skipsRounds: boolean;
}

/** A loop is interrupted in each round, unless it has more than `ROUNDS_MAX`. Then only those at each end are tried. */
export const ROUNDS_MAX = 50;
const ROUNDS_AT_EACH_END = 4;
/** On a fresh boot, the rival may have to connect and load modules first. */
const COLD_START_MS = 100;
/** A longer hold would mostly test the drivers' timeouts. */
const BACKGROUND_WAIT_MS_MAX = 4_000;
/** Outlasts a driver's timeout of 30 s. An operation has many writes, so a longer hold would cost much. */
const LATE_COMMIT_MAX_MS = 31_000;

/**
 * The steps of one operation of a serial run, without the polls that found nothing.
 * @param afterMs Leaves out the steps that come more than this long after the operation has returned.
 */
export function stepsOf(
  { spans, accesses, rows, hasWrittenData = false }: TrialRun,
  slot: number,
  polls: Polls,
  afterMs = Infinity,
): readonly Step[] {
  const { messages, endMs } = itemAt(spans, slot);
  const next = spans[slot + 1];
  const own = accesses
    .filter(({ sent }) => next === undefined || sent.atUs < next.startMs * 1000)
    .filter(({ shape, reply }) => !polls.has(shape) || reply?.isEmpty === false);
  // The timeline serves only to find the message that carried each statement.
  const log = { accesses: own, works: [], sessions: [] };
  const { statements } = timelineOf({ log, activities: messages, routing: {}, hasFailed: false }, new Set());
  const carried = groupBy(statements, ({ message }) => message);
  const isLatePoll = ({ shape, sent }: Access): boolean => polls.has(shape) && sent.atUs > endMs * 1000;
  const steps = messages.flatMap((message) => {
    const { place, peer, call, atUs } = message;
    if (atUs > (endMs + afterMs) * 1000) return [];
    const step = { place, peer, mayUseFiles: hasWrittenData };
    // A late call on a file may be a periodic job's.
    if (place.isFileCall)
      return hasWrittenData ? [{ ...step, isSinkPost: false, accesses: [], isLatePoll: atUs > endMs * 1000 }] : [];
    const sent = carried.get(message)?.flatMap((statement) => statement.accesses) ?? [];
    const isSinkPost =
      call !== undefined &&
      place.subject.includes('(POST ') &&
      rows.some(({ name }) => name.startsWith(`POST ${peer}/`));
    return call || sent.length > 0
      ? [{ ...step, isSinkPost, accesses: sent, isLatePoll: sent.length > 0 && sent.every(isLatePoll) }]
      : [];
  });
  // Polls that lead to no write or request are not the operation's background work.
  const lastEffect = steps.findLastIndex((step) => step.accesses.length === 0 || step.accesses.some(isWrite));
  return steps.filter((step, index) => index <= lastEffect || !step.isLatePoll);
}

/** What is known about the operation that runs while another is held. */
export interface Rival {
  /** Its steps when it runs first, and when it runs later. */
  readonly steps: readonly [readonly Step[], readonly Step[]];
  readonly durationMs: number;
  readonly settleMs: number;
}

/**
 * Returns a hold before each step that conflicts with the rival, except the first. A hold there would only give a serial order,
 * unless the operation has already read a file.
 *
 * A *meeting* also holds a statement of the rival, and releases both statements together. It is added where both steps commit
 * by themselves and one reads what the other writes, also at the first step.
 */
export function holdsOf(steps: readonly Step[], rival: Rival, isAcross: boolean): Plan {
  const rivalCommits = rival.steps[0].filter(commitsItself);
  const longestMs = holdLimitMs(steps, [rival], 1);
  return planFor(conflictingSteps(steps, rival.steps.flat(), !isAcross), (step, index) => {
    // Waiting for background work there would only test the call's timeout, which is the job of `lateRepliesOf`.
    const limitMs = step.isSinkPost ? Math.min(longestMs, foregroundMsOf(rival)) : longestMs;
    const hold = { kind: 'hold', place: step.place, limitMs, settleMs: rival.settleMs } as const;
    // One statement can race with another that starts before it has committed.
    const partner = commitsItself(step) && rivalCommits.find((other) => mayOverlap(step, other));
    const meetings = partner ? [{ ...hold, meeting: partner.place }] : [];
    const place = placeBefore(step, steps, isAcross);
    const isSerial = index === 0 && (isAcross || !step.mayUseFiles);
    return isSerial || place === undefined ? meetings : [{ ...hold, place }, ...meetings];
  });
}

/**
 * A step conflicts if its statements do. A request to another server conflicts if the rivals use that server too.
 * @param sharesFiles Whether the rivals run on the same server. Every step that `mayUseFiles` conflicts then.
 */
export function conflictingSteps(
  steps: readonly Step[],
  rivalSteps: readonly Step[],
  sharesFiles: boolean,
): readonly Step[] {
  const rivalData = new ConflictIndex(rivalSteps.map(footprintOf));
  const rivalPeers = new Set(rivalSteps.map(({ peer }) => peer));
  return steps.filter((step) => {
    if (step.mayUseFiles && sharesFiles) return true;
    if (step.place.isFileCall) return false;
    return step.accesses.length === 0 ? rivalPeers.has(step.peer) : rivalData.conflictsWith(footprintOf(step));
  });
}

/**
 * The message to hold so that an operation stops before a step. A replica has one connection to Redis, so a rival's commands
 * would queue behind a held one. The reply to the previous step is held then, if there is one.
 */
export function placeBefore(step: Step, steps: readonly Step[], isAcross: boolean): Place | undefined {
  if (isAcross || !usesRedis(step)) return step.place;
  const previous = steps[steps.indexOf(step) - 1]?.place;
  return previous === undefined || previous.isFileCall ? previous : { ...previous, isReply: true };
}

/** How long one turn of the rivals may last. A lock that `steps` take in Redis must outlast all `turns`. */
export function holdLimitMs(steps: readonly Step[], rivals: readonly Rival[], turns: number): number {
  const lifetimesMs = steps.flatMap(({ accesses }) => accesses).flatMap(({ expiry }) => expiry?.afterMs ?? []);
  const neededMs = Math.max(
    ...rivals.map((rival) => foregroundMsOf(rival) + Math.min(rival.settleMs, BACKGROUND_WAIT_MS_MAX / turns)),
  );
  return Math.ceil(lifetimesMs.reduce((least, lifetimeMs) => Math.min(least, lifetimeMs / (2 * turns)), neededMs));
}

/** A rival gets twice its observed duration, plus time for a cold start. */
function foregroundMsOf({ durationMs }: Rival): number {
  return COLD_START_MS + 2 * durationMs;
}

/**
 * Breaks the connection before each write. If the write commits, further trials lose its reply, and may crash its sender.
 * @param alwaysCrashes Whether to try crashes even if the operation does not write to Redis.
 */
export function lossesOf(steps: readonly Step[], alwaysCrashes: boolean): Plan {
  const writes = steps.filter(
    ({ accesses, place }) => accesses.some(isWrite) || /\((POST|PUT|PATCH|DELETE) \//.test(place.subject),
  );
  // Clients of Redis send a command again after a lost connection, so only a crash stops the operation there.
  const crashes = alwaysCrashes || writes.some(usesRedis);
  return planFor(writes, ({ place, accesses }) => {
    const lost = { kind: 'reset', place } as const;
    const last = accesses.at(-1);
    if (last && leavesTransactionOpen(last)) return [lost];
    const replyLost = { ...lost, place: { ...place, isReply: true } };
    const isFromServer = last?.work.node !== CLIENT;
    return crashes && isFromServer ? [lost, replyLost, { kind: 'crash', place }] : [lost, replyLost];
  });
}

/** Holds the reply to each request to another server, so that the caller's timeout fires although the request had its effect. */
export function lateRepliesOf(steps: readonly Step[]): Plan {
  const calls = steps.filter(({ accesses, place }) => accesses.length === 0 && !place.isFileCall);
  return planFor(calls, ({ place }) => [
    { kind: 'hold', place: { ...place, isReply: true }, limitMs: LATE_REPLY_MAX_MS, settleMs: 0 },
  ]);
}

/** Holds the reply to each write that commits, so that the driver's timeout fires although the write had its effect. */
export function lateCommitsOf(steps: readonly Step[]): Plan {
  const commits = steps.filter(({ accesses }) => accesses.some(isWrite) && !leavesTransactionOpen(lastOf(accesses)));
  return planFor(commits, ({ place }) => [
    { kind: 'hold', place: { ...place, isReply: true }, limitMs: LATE_COMMIT_MAX_MS, settleMs: 0, needsTimeout: true },
  ]);
}

function footprintOf({ peer, accesses }: Step): DataUse {
  return { database: peer, touches: accesses.flatMap(({ touches }) => touches) };
}

function mayOverlap(a: Step, b: Step): boolean {
  return readsWriteOf(footprintOf(a), footprintOf(b)) || readsWriteOf(footprintOf(b), footprintOf(a));
}

function usesRedis({ accesses }: Step): boolean {
  return accesses.some(({ touches }) => touches.some(({ kind, name }) => kind === 'key' || name === REDIS_DATABASE));
}

/** Whether a step has an SQL write that commits without a later message. */
function commitsItself(step: Step): boolean {
  const isWhole = ({ transaction }: Access): boolean =>
    !transaction || step.accesses.some(({ id }) => id === transaction.first);
  return !usesRedis(step) && step.accesses.some((access) => isWrite(access) && isWhole(access));
}

/** Interrupts the steps. The middle rounds of a poller add nothing, and neither do those of a long stream to a file. */
function planFor(steps: readonly Step[], interrupt: (step: Step, index: number) => readonly Interruption[]): Plan {
  const loops = groupBy(
    steps,
    ({ accesses, place, isLatePoll }) => `${isLatePoll} ${accesses[0]?.shape ?? place.subject}`,
  );
  const shortened = [...loops.values()].filter((rounds) => rounds.length > ROUNDS_MAX || firstOf(rounds).isLatePoll);
  const skipped = new Set(shortened.flatMap((rounds) => rounds.slice(ROUNDS_AT_EACH_END, -ROUNDS_AT_EACH_END)));
  return {
    interruptions: steps.filter((step) => !skipped.has(step)).flatMap(interrupt),
    skipsRounds: [...skipped].some(({ isLatePoll, place }) => !isLatePoll && !place.isFileCall),
  };
}
