import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { readStore, type Settled } from '../../protocols/recipes/client/client.js';
import { shorterPage } from '../../protocols/recipes/client/page-size.js';
import { isIn, qualified, withinNamespace } from '../namespaces/names.js';
import { isRememberedKey } from '../retention/remembered-key.js';
import { isTerminal } from '../store/execution.js';
import {
  doneKey,
  dueKey,
  endOfQueue,
  isPlace,
  KEYS,
  lastPartOf,
  openKey,
  queueOf,
  scheduleKey,
  dedupedExecutionId,
  submittedExecutionId,
  tickExecutionId,
  waitsUntilMs,
} from '../store/keys.js';
import { foundIn } from '../store/operations.js';
import {
  beginReading,
  isTooShort,
  nextPage,
  skipPrefix,
  turnPage,
  withoutPages,
  type Reading,
} from '../store/pages.js';
import { decodePlaced } from '../store/places.js';
import { cursorType, decode, type Cursor, type Execution, type ExecutionState } from '../store/records.js';
import { isEnded } from '../store/schedule.js';
import { executionIn } from '../store/stored-execution.js';
import { readOnInQueues } from './queued-pages.js';
import { answer, answerFailure, type Asked } from './answers.js';
import { LIST_LIMIT, type ApiContext, type ApiState, type ListWishes, type PlaceInList } from './messages.js';
import { isOfWaiting, readSigns, withSignedPlaces } from './signed-places.js';

/**
 * A list in the making: it is read in pages, and holds no more of each kind than is wanted, and one that tells that
 * there are more.
 */
export type ListingPurpose = Asked & {
  readonly kind: 'list';
  readonly wishes: ListWishes;
  readonly reading: Reading;
  /** In the order of the list, as `done`. */
  readonly open: readonly Execution[];
  readonly done: readonly Execution[];
  readonly schedules: readonly Cursor[];
  /** Of a list of one task: how many that wait were looked through, until its signs are asked for instead. */
  readonly passed?: number | 'asks-for-signs' | 'has-signs';
};

/** What ended so long before may have been reported later than what is newer. */
const LATE_REPORT_MS = 10_000;

const PASSED_MAX = 2_000;

export function list(context: ApiContext, state: ApiState, asked: ListWishes): void {
  const wishes = { ...withinNamespace(asked), limit: Math.max(1, Math.min(asked.limit, LIST_LIMIT)) };
  const whole = beginReading(prefixesOf(wishes), KEYS.doneExecutions);
  const { before } = wishes;
  const isOfDue = before !== undefined && wishes.state === 'PENDING' && whole.prefixes[0] !== KEYS.queued;
  const reading = isOfDue ? { ...whole, after: dueKey(before.atMs, before.executionId) } : whole;
  const replyTo = context.replyTo();
  readOn(context, state, { kind: 'list', wishes, reading, open: [], done: [], schedules: [], replyTo });
}

function readOn(context: ApiContext, state: ApiState, purpose: ListingPurpose): void {
  const { reading } = purpose;
  // Where a dispatcher has given all of them their places, nothing else is under their ids.
  const looks: readonly Operation[] = isOfClaimable(reading) ? [{ kind: 'get', key: KEYS.allAssigned }] : [];
  readStore(context, state.store, [...nextPage(reading), ...looks], purpose);
}

function isOfClaimable({ prefixes: [prefix = ''] }: Reading): boolean {
  return prefix.startsWith(KEYS.openExecutions);
}

/** The store has answered a page. */
export function listingSettled(context: ApiContext, state: ApiState, purpose: ListingPurpose, settled: Settled): void {
  const { reading } = purpose;
  if (purpose.passed === 'asks-for-signs') {
    const signed = withSignedPlaces(reading, settled.kind === 'done' ? settled.results : []);
    return readOn(context, state, { ...purpose, reading: signed, passed: 'has-signs' });
  }
  if (settled.kind === 'failed') {
    const whole = settled.error === 'invalid' ? withoutPages(reading) : undefined;
    if (whole === undefined) return answerFailure(context, purpose, settled.error, settled.mayHaveHappened);
    return readOn(context, state, { ...purpose, reading: whole });
  }
  if (isTooShort(reading, settled.results)) {
    if (reading.size === 1) return answerFailure(context, purpose, 'unavailable', false);
    return readOn(context, state, { ...purpose, reading: { ...reading, size: shorterPage(reading.size) } });
  }
  const [, noted] = settled.results;
  const isOver = noted !== undefined && foundIn(noted) !== undefined;
  const { entries, rest: next } = turnPage(reading, settled.results);
  const listing = isOver ? purpose : withPage(purpose, entries);
  const rest = isOver || isEnough(listing, entries) ? skipPrefix(reading) : skipInQueues(listing, entries, next);
  if (rest === undefined) finishList(context, listing);
  else goOn(context, state, { ...listing, reading: rest }, entries.length);
}

/** Reads the next page or, after a long walk through what waits for the sake of one task, the signs of that task. */
function goOn(context: ApiContext, state: ApiState, purpose: ListingPurpose, pageLength: number): void {
  const { wishes, reading, passed = 0 } = purpose;
  if (wishes.task === undefined || typeof passed !== 'number' || !isOfWaiting(reading.prefixes[0] ?? '')) {
    return readOn(context, state, purpose);
  }
  if (passed + pageLength < PASSED_MAX) return readOn(context, state, { ...purpose, passed: passed + pageLength });
  const signs = readSigns(executionIdsBeginWith(wishes.task).map(openKey));
  readStore(context, state.store, signs, { ...purpose, passed: 'asks-for-signs' } satisfies ListingPurpose);
}

/**
 * What moves from the open ones to the done ones while they are read must not be missed, so the open ones come first.
 */
function prefixesOf({ task, state, before, workflows, namespace = '' }: ListWishes): readonly string[] {
  const keysOf = (keyOf: (id: string) => string): readonly string[] =>
    task === undefined ? [keyOf(qualified(namespace, ''))] : executionIdsBeginWith(task).map(keyOf);
  const others = (...keys: readonly string[]): readonly string[] => (workflows === true ? [] : keys);
  const wantsOpen = state === undefined ? before === undefined : !isTerminal(state);
  const wantsDone = state === undefined || isTerminal(state);
  return [
    ...(wantsOpen && state !== 'RUNNING'
      ? [...others(...(namespace === '' ? [KEYS.due] : []), KEYS.queued), KEYS.dueRuns]
      : []),
    ...(wantsOpen && state !== 'PENDING' ? [...others(KEYS.work), KEYS.runs] : []),
    ...(wantsOpen ? others(...keysOf(openKey)) : []),
    ...(wantsDone ? keysOf(doneKey) : []),
    ...(state === undefined && before === undefined ? others(scheduleKey(task ?? qualified(namespace, ''))) : []),
  ];
}

function skipInQueues(
  { wishes, reading, open }: ListingPurpose,
  entries: readonly KeyValue[],
  next: Reading | undefined,
): Reading | undefined {
  const last = entries.at(-1);
  const isInQueues = next !== undefined && last !== undefined && next.prefixes[0] === KEYS.queued;
  if (!isInQueues || reading.prefixes[0] !== KEYS.queued) return next;
  // All that waits in one queue is of one namespace.
  if (!isIn(wishes.namespace, lastPartOf(last.key))) return { ...next, after: endOfQueue(queueOf(last.key)) };
  return readOnInQueues(next, last.key, wishes.before, open[wishes.limit]?.notBeforeMs ?? Infinity);
}

/** The ids of a task's executions begin so, and those of no other task. */
function executionIdsBeginWith(taskId: string): readonly string[] {
  const ofTicks = tickExecutionId(taskId, 0, 0).slice(0, -'0.0'.length);
  return [submittedExecutionId(taskId, ''), ofTicks, dedupedExecutionId(taskId, '')];
}

/** Whether what is left of a prefix comes later in the list than all that is wanted. */
function isEnough({ wishes, reading, open, done, schedules }: ListingPurpose, entries: readonly KeyValue[]): boolean {
  const [prefix = ''] = reading.prefixes;
  const last = entries.at(-1);
  if (prefix === KEYS.due || prefix === KEYS.dueRuns) {
    const tooLate = open[wishes.limit];
    if (tooLate === undefined || last === undefined) return false;
    const reached = { atMs: waitsUntilMs(last.key), executionId: lastPartOf(last.key) };
    return comparePlaces('PENDING', reached, placeInList(tooLate)) >= 0;
  }
  if (prefix.startsWith(KEYS.schedules)) return schedules.length === wishes.limit;
  if (!prefix.startsWith(KEYS.doneExecutions) || reading.isWhole || last === undefined) return false;
  const ended = entries.flatMap((entry) => executionIn(entry)?.value ?? []);
  // Only the history that is no longer kept lies behind.
  if (ended.every(isRememberedKey)) return true;
  const first = done[wishes.limit];
  return first !== undefined && (ended.at(-1)?.finishedMs ?? 0) < first.finishedMs - LATE_REPORT_MS;
}

function withPage(listing: ListingPurpose, entries: readonly KeyValue[]): ListingPurpose {
  const { wishes, reading } = listing;
  const [prefix = ''] = reading.prefixes;
  if (prefix.startsWith(KEYS.schedules)) {
    const found = entries.map((entry) => decode(cursorType, entry)?.value).filter((cursor) => cursor !== undefined);
    const isMeant = ({ task }: Cursor): boolean => wishes.task === undefined || task.id === wishes.task;
    const wanted = found.filter((cursor) => isMeant(cursor) && !isEnded(cursor));
    return { ...listing, schedules: [...listing.schedules, ...wanted].slice(0, wishes.limit) };
  }
  const isPlaced = isPlace(prefix);
  const found = entries.flatMap((entry) => {
    const execution = isPlaced ? decodePlaced(entry)?.value.execution : executionIn(entry)?.value;
    return execution !== undefined && isWanted(wishes, execution) ? [execution] : [];
  });
  if (found.length === 0) return listing;
  const kind = prefix.startsWith(KEYS.doneExecutions) ? 'done' : 'open';
  const ids = new Set(found.map(({ executionId }) => executionId));
  // What was given to a worker meanwhile is met twice.
  const others = listing[kind].filter(({ executionId }) => !ids.has(executionId));
  return { ...listing, [kind]: [...others, ...found].sort(inOrder).slice(0, wishes.limit + 1) };
}

function isWanted({ state, task, before, workflows, namespace }: ListWishes, execution: Execution): boolean {
  if (isRememberedKey(execution) || !isIn(namespace, execution.executionId)) return false;
  if (workflows === true && execution.task.executor.kind !== 'workflow') return false;
  if (state !== undefined && execution.state !== state) return false;
  if (task !== undefined && execution.task.id !== task) return false;
  if (before === undefined) return true;
  return comparePlaces(execution.state, before, placeInList(execution)) < 0;
}

/** By what an execution is ordered among those of its kind: when it is due, was created, or ended. */
export function placeInList({ executionId, state, notBeforeMs, createdMs, finishedMs }: Execution): PlaceInList {
  return { executionId, atMs: state === 'PENDING' ? notBeforeMs : state === 'RUNNING' ? createdMs : finishedMs };
}

/** What runs, the newest first; what waits, that which is due next first; what has ended, the newest first. */
function inOrder(left: Execution, right: Execution): number {
  const kinds = Number(left.state === 'PENDING') - Number(right.state === 'PENDING');
  return kinds === 0 ? comparePlaces(left.state, placeInList(left), placeInList(right)) : kinds;
}

/** The ids order what is of the same millisecond. */
function comparePlaces(state: ExecutionState, left: PlaceInList, right: PlaceInList): number {
  const isLater = left.atMs === right.atMs ? left.executionId > right.executionId : left.atMs > right.atMs;
  if (left.atMs === right.atMs && left.executionId === right.executionId) return 0;
  return isLater === (state === 'PENDING') ? 1 : -1;
}

function finishList(context: ApiContext, { wishes, open, done, schedules, replyTo }: ListingPurpose): void {
  const { limit, state } = wishes;
  const ended = new Set(done.map(({ executionId }) => executionId));
  const paged = state === undefined || isTerminal(state) ? done : open;
  const last = paged.length > limit ? paged[limit - 1] : undefined;
  answer(
    context,
    { replyTo },
    {
      type: 'listed',
      open: open.filter(({ executionId }) => !ended.has(executionId)).slice(0, limit),
      done: done.slice(0, limit),
      schedules,
      ...(last === undefined ? {} : { next: placeInList(last) }),
    },
  );
}
