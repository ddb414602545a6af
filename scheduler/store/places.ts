import { FIRST_REVISION_KEY, type Compare, type KeyValue, type Operation } from '../../protocols/coordinator/index.js';
import type { Transaction } from '../../protocols/recipes/client/client.js';
import { assert } from '../../runtime/assert.js';
import { t, type Infer } from '../../runtime/schema/schema.js';
import { DEFAULT_PRIORITY } from '../model/fields.js';
import { LIMITS } from '../model/limits.js';
import { isRouted, routeClassOf } from '../model/routing/route-class.js';
import { claimed, isTerminal } from '../model/run/run.js';
import { awaitsRetry } from '../model/run/hand-over.js';
import { notificationOf } from './failure-notification.js';
import { eventsOnEnd } from './workflow-events.js';
import {
  dueKey,
  dueRunKey,
  idKeys,
  isPlace,
  lastPartOf,
  loansPrefix,
  openKey,
  queuedKey,
  queuePrefix,
  retriesOfLimit,
  runKey,
  updatesPrefix,
  workPrefix,
  type IdKeys,
} from './keys.js';
import { rootRunIdOf } from '../model/run/ids.js';
import { createRun, isAbsent, isUnchanged, put, readAt } from './operations.js';
import { awaitsOrderKey, holdingOrderKey, orderQueueOf, takingOrderKey, unlockOrderKey } from './order-keys.js';
import { packRun, unpackRun } from './packed-run.js';
import { decode, runRecordType, type Claim, type RunRecord, type Stored } from '../model/run/records.js';
import { isProcessable } from './stored-run.js';
import { dropLeftProgress } from './progress.js';
import { messagesOnEnd } from './inbox.js';
import { deleteReplacedInput, detachInput } from './inputs.js';
import { hashOf } from '../model/user-key.js';

/*
 * With a dispatcher, each open run is stored at exactly one key, called its "place": under its due time while it waits,
 * and under its worker while it runs. A run with a priority, limit or route waits in a queue. An index entry under the
 * run id points to the place. The run and its index entry are written together and have the same revision, so comparing
 * the index entry's revision proves that the run is unchanged.
 */

/** The stored record of an unfinished run in a cluster with a dispatcher. */
export const placedType = t.object({
  execution: runRecordType,
  /** Counts the run's states so far, including the current one. It starts at 2 if the run was assigned on creation. */
  writes: t.int,
  /** This write's index in its batch. A batch shares one revision, so the index keeps fencing tokens distinct. See `positionOf`. */
  position: t.int,
});
export type Placed = Infer<typeof placedType>;

export type StoredPlaced = Stored<Placed>;

/** An index entry is the run's current key without the trailing run id. A stored entry can also have this form. */
export const indexEntryType = t.object({ at: t.string });

/** An upper bound (exclusive) on the number of transactions that are batched into one revision. */
export const POSITIONS = 128;

/** Decodes the record of an unfinished run. Returns undefined if this build cannot process the run. */
export function decodePlaced(entry: KeyValue): StoredPlaced | undefined {
  const { key, value } = entry;
  const isPacked = typeof value === 'string';
  const found = decode<Placed>(placedType, entry, isPacked ? (unpackRun(lastPartOf(key), value) ?? null) : value);
  return found !== undefined && isProcessable(found.value.execution) ? found : undefined;
}

/** The fencing token of an attempt. Tokens are unique and increase with each attempt. */
export function tokenOf({ value, revision }: Stored<Placed>): number {
  return revision * POSITIONS + value.position;
}

/** The state of an actor that assigns attempts. */
export interface Assigns {
  /** A counter of assignments, modulo `POSITIONS`. It becomes part of each fencing token. */
  position: number;
  /** Set by `afterUpgrade`. Tokens are as high as if the store had this many more revisions. */
  readonly revisionBase?: number;
  /** The revision of the key that `revisionBase` comes from. */
  readonly baseRevision?: number;
}

/** Another node may have raised the base, and a lower one would make tokens go down. */
export function isBaseCurrent({ baseRevision }: Assigns): readonly Compare[] {
  return baseRevision === undefined ? [] : [isUnchanged(FIRST_REVISION_KEY, baseRevision)];
}

/** The `position` to store with the latest assignment. */
export function positionOf({ position, revisionBase = 0 }: Assigns): number {
  return revisionBase * POSITIONS + position;
}

/** The revision at which the attempt with this fencing token was assigned. */
export function revisionOfToken(token: number, revisionBase = 0): number {
  return Math.floor(token / POSITIONS) - revisionBase;
}

/** Builds a claim, which names the attempt's worker. A retry budget counts only the claims of the current dispatcher. */
export function claimOf(
  { worker, session, token }: { readonly worker: string; readonly session: string; readonly token: number },
  claimedMs: number,
): Claim {
  return { worker, session, leaseId: '', claimedMs, dispatcherToken: token };
}

/** The key at which an open run is stored. */
export function placeOf(run: RunRecord): string {
  const { executionId, task, state, claim, notBeforeMs } = run;
  assert(!isTerminal(state), `${executionId} has ended and has no place`);
  if (awaitsOrderKey(run)) return queuedKey(orderQueueOf(task)!, notBeforeMs, executionId);
  if (task.executor.kind === 'workflow') {
    return claim === null ? dueRunKey(notBeforeMs, executionId) : runKey(executionId);
  }
  if (claim !== null) return `${workPrefix(claim.worker)}${executionId}`;
  const { limit, fairnessKey } = task;
  const priority = run.snooze?.isUrgent === true ? LIMITS.priority : (task.priority ?? DEFAULT_PRIORITY);
  const routeClass = queueClassOf(run) + roomSuffixOf(run);
  if (priority === DEFAULT_PRIORITY && (limit ?? fairnessKey) === undefined && routeClass === '')
    return dueKey(notBeforeMs, executionId);
  const hasBudget = (limit?.retryBudget ?? task.outerLimit?.retryBudget) !== undefined;
  const limitKey = limit !== undefined && hasBudget && awaitsRetry(run) ? retriesOfLimit(limit.key) : limit?.key;
  return queuedKey(queuePrefix(limitKey ?? '', priority, routeClass, task), notBeforeMs, executionId);
}

function queueClassOf({ task, isSetAside, hasOwnQueue, room }: RunRecord): string {
  if (hasOwnQueue === true) return `${routeClassOf(task)}.${rootRunIdOf(task.id)}`;
  return isSetAside === true || room?.awaits !== undefined || isRouted(task) ? routeClassOf(task) : '';
}

/** Runs that wait for room share a queue only if the reserve treats them all alike. */
function roomSuffixOf(run: RunRecord): string {
  const { executionId, task, attempt, snooze, parent, stepsBefore, room, holdsOrderKey } = run;
  if (room?.awaits === undefined) return '';
  const owner = stepsBefore === undefined ? parent?.executionId : rootRunIdOf(executionId);
  const mayHaveChildren = task.durable === true && room.awaits !== 'new' && (attempt > 0 || snooze !== undefined);
  const group = room.hasBorrowed === true || holdsOrderKey === true || mayHaveChildren ? `=${executionId}` : owner;
  return `!${room.awaits}${group === undefined ? '' : `.${hashOf(group)}`}`;
}

/** Creates a run unless an open or finished run has the same id. */
export function placeNew(run: RunRecord): Transaction {
  return { ...createRun(run), then: putInPlace(run, 1, 0) };
}

/** Like `placeNew`, for a run that is assigned on creation. */
export function placeClaimed(
  run: RunRecord,
  claim: Claim,
  position: number,
  { open, done }: IdKeys,
): Pick<Transaction, 'compare' | 'then'> {
  const then = putInPlace(claimed(run, claim), 2, position, open);
  return { compare: [isAbsent(open), isAbsent(done)], then };
}

/**
 * Replaces a run with its next state, if it has not changed since it was read. `position` is the index of this
 * transaction in its batch.
 */
export function moveOn(
  before: StoredPlaced,
  after: RunRecord,
  position = 0,
  further: readonly Compare[] = [],
): Transaction {
  const { execution: run, writes } = before.value;
  const keys = idKeys(run.executionId);
  const compare = [isUnchanged(keys.open, before.revision), ...further];
  const otherwise = readAt(keys);
  const replaced = [...deleteReplacedInput(run, after), ...deleteUpdates(run)];
  // When a running workflow is rewritten, its key stays the same, and `writes` is not incremented.
  if (after.state === run.state) {
    return { compare, then: [...putInPlace(after, writes, position, keys.open), ...replaced], else: otherwise };
  }
  const leave: Operation = { kind: 'delete', key: placeOf(run) };
  const arrive = isTerminal(after.state)
    ? [...putEnded(after, keys), ...repayLoans(run)]
    : putInPlace(after, writes + 1, position, keys.open);
  return { compare, then: [leave, ...arrive, ...replaced], else: otherwise };
}

function deleteUpdates({ executionId, task, claim }: RunRecord): readonly Operation[] {
  const mayHaveAny = task.executor.kind === 'workflow' && claim !== null;
  return mayHaveAny ? [{ kind: 'delete-prefix', prefix: updatesPrefix(executionId) }] : [];
}

/** A durable run or a workflow can also have loans that its children or steps have passed on. */
function repayLoans({ executionId, task, room }: RunRecord): readonly Operation[] {
  const mayOwe = room?.hasBorrowed === true || task.durable === true || task.executor.kind === 'workflow';
  return mayOwe ? [{ kind: 'delete-prefix', prefix: loansPrefix(executionId) }] : [];
}

/** Moves a waiting run to a queue whose runs all need the same workers. The run's state does not change. */
export function setAside(before: StoredPlaced, guard: Compare): Transaction {
  return rewriteWaiting(before, { ...before.value.execution, isSetAside: true }, guard);
}

/** Moves a paused run into a queue that holds only runs of its task. */
export function moveToOwnQueue(before: StoredPlaced, guard: Compare): Transaction {
  return rewriteWaiting(before, { ...before.value.execution, isSetAside: true, hasOwnQueue: true }, guard);
}

/** Moves a waiting run to another due time. */
export function refile(before: StoredPlaced, notBeforeMs: number, guard: Compare): Transaction {
  return rewriteWaiting(before, { ...before.value.execution, notBeforeMs }, guard);
}

/** Moves a workflow run from the queue of its order key to the place where the conductor finds it. */
export function leaveOrderQueue(before: StoredPlaced, guard: Compare, nowMs: number): Transaction {
  const { execution } = before.value;
  return takingOrderKey(execution, rewriteWaiting(before, holdingOrderKey(execution, nowMs), guard));
}

/** Replaces a waiting run with `after`, which also waits, under the same key or another. */
export function rewriteWaiting(before: StoredPlaced, after: RunRecord, ...guards: readonly Compare[]): Transaction {
  const move = moveOn(before, after, 0, guards);
  const key = placeOf(before.value.execution);
  return key === placeOf(after) ? move : { ...move, then: [{ kind: 'delete', key }, ...move.then] };
}

export function putInPlace(
  run: RunRecord,
  writes: number,
  position: number,
  open = openKey(run.executionId),
): readonly Operation[] {
  const detached = detachInput(run);
  if (detached !== undefined) return [...putInPlace(detached.run, writes, position, open), detached.write];
  const { executionId } = run;
  const at = placeOf(run);
  const placed: Placed | string = packRun(run, writes, position) ?? { execution: run, writes, position };
  return [put(at, placed), put(open, at.slice(0, -executionId.length))];
}

/** The writes that store a finished run, and that everything which waits for its end depends on. */
export function putEnded(after: RunRecord, { open, done } = idKeys(after.executionId)): readonly Operation[] {
  const notification = notificationOf(after);
  return [
    { kind: 'delete', key: open },
    put(done, packRun(after) ?? after),
    ...eventsOnEnd(after),
    ...(after.holdsOrderKey === true ? unlockOrderKey(after.task) : []),
    ...messagesOnEnd(after),
    ...dropLeftProgress(after),
    ...(notification === undefined ? [] : putInPlace(notification, 1, 0)),
  ];
}

/** The key that an index entry points to. Undefined if the entry holds the run itself, as it does without a dispatcher. */
export function placeIn({ key, value }: Pick<KeyValue, 'key' | 'value'>): string | undefined {
  if (typeof value === 'string') return isPlace(value) ? value + lastPartOf(key) : undefined;
  return indexEntryType.check(value, 'sign') === undefined ? (value as Infer<typeof indexEntryType>).at : undefined;
}
