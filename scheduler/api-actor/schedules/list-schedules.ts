import { readStore, type Settled, type Completed } from '../../../protocols/recipes/client/client.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { qualified, withinNamespace } from '../../model/namespaces/names.js';
import { jitteredMs } from '../../store/tick-timing.js';
import { scheduleKey, ticksPrefix, KEYS, resultKey } from '../../store/keys.js';
import { startScan, entriesIn, nextPage, consumePage, withoutPages } from '../../store/pages.js';
import { decode, decodeCursor, tickType, type Cursor } from '../../model/run/records.js';
import { cronOf, validateTimetables, isEnded, isFromFile, isPaused, nextTickOf } from '../../store/schedule.js';
import { LAST_TICKS_MAX, LIST_LIMIT, type KnownSchedule, type RequestOf } from '../../requests/messages.js';
import type { ApiContext, ApiState } from '../state.js';
import { fail, respond } from '../../requests/responses.js';
import type {
  ListedSchedule,
  SchedulesContinuation,
  TicksContinuation,
  ResultsContinuation,
} from '../continuations.js';
import type { KeyValue, Operation } from '../../../protocols/coordinator/index.js';
import type { CronSchedule } from '../../model/task.js';
import { RESULT_STATES, scheduleResultsIn } from '../../store/schedule-results.js';

export function listSchedules(context: ApiContext, state: ApiState, asked: RequestOf<'schedules'>): void {
  const query = { ...withinNamespace(asked), limit: Math.max(1, Math.min(asked.limit, LIST_LIMIT)) };
  const { task, after, namespace = '' } = query;
  const whole = startScan([scheduleKey(task ?? qualified(namespace, ''))]);
  const reading = after === undefined ? whole : { ...whole, after: scheduleKey(qualified(namespace, after)) };
  readOn(context, state, { kind: 'schedules', query, reading, found: [], replyTo: context.replyTo() });
}

function readOn(context: ApiContext, state: ApiState, scan: SchedulesContinuation): void {
  readStore(context, state.store, nextPage(scan.reading), scan);
}

export function schedulesSettled(context: ApiContext, state: ApiState, settled: Settled<SchedulesContinuation>): void {
  const { continuation: scan } = settled;
  const { query, reading } = scan;
  if (settled.kind === 'failed') {
    const whole = settled.error === 'invalid' ? withoutPages(reading) : undefined;
    if (whole === undefined) return fail(context, scan, settled);
    return readOn(context, state, { ...scan, reading: whole });
  }
  const { entries, rest } = consumePage(reading, settled.results);
  const wanted = entries.flatMap((entry): ListedSchedule[] => {
    const cursor = decodeCursor(entry)?.value;
    if (cursor === undefined || isEnded(cursor) || (query.task ?? cursor.task.id) !== cursor.task.id) return [];
    const known = knownSchedule(context, state, cursor);
    return [{ known, startMs: cursor.startMs, createRevision: entry.createRevision }];
  });
  const found = [...scan.found, ...wanted];
  const isOver = rest === undefined || query.task !== undefined || found.length > query.limit;
  if (!isOver) return readOn(context, state, { ...scan, reading: rest, found });
  const schedules = found.slice(0, query.limit);
  const next = found.length > schedules.length ? schedules.at(-1)?.known.task.id : undefined;
  readResults(context, state, { kind: 'schedule-results', schedules, next, replyTo: scan.replyTo });
}

/**
 * Returns the time of the schedule's next tick. If that tick is already due but delayed by jitter, returns the time at
 * which its run will start.
 */
function nextMsOf(context: ApiContext, state: ApiState, cursor: Cursor): number | null {
  const nominalMs = nextTickOf(context.calendar, cronOf(cursor), cursor.throughMs);
  if (nominalMs === undefined) return null;
  return nominalMs > clusterMs(context, state) ? nominalMs : jitteredMs(context.calendar, cursor, nominalMs);
}

function knownSchedule(context: ApiContext, state: ApiState, cursor: Cursor): KnownSchedule {
  const { task, generation, lastExecutionId, backfill } = cursor;
  const hasNext = !isPaused(cursor) && validateTimetables(cursor, context.calendar) === undefined;
  const nextMs = hasNext ? nextMsOf(context, state, cursor) : null;
  const left = backfill && { backfill: { throughMs: backfill.throughMs, endMs: backfill.endMs } };
  const status = { isPaused: isPaused(cursor), isFromFile: isFromFile(cursor) };
  return { task, generation, ...status, nextMs, lastExecutionId, ...left };
}

export function listTicks(context: ApiContext, state: ApiState, { taskId, limit }: RequestOf<'ticks'>): void {
  const query = { taskId, limit: Math.max(1, Math.min(limit, LAST_TICKS_MAX)) };
  read(context, state, { kind: 'ticks', ...query, isWhole: false, found: [], replyTo: context.replyTo() });
}

function read(context: ApiContext, state: ApiState, continuation: TicksContinuation): void {
  const { taskId, limit, isWhole, found } = continuation;
  const oldest = found.at(-1);
  const page = { limit: limit - found.length, ...(oldest && { end: oldest.key }) };
  const extent = isWhole ? { limit: 0 } : ({ ...page, sort: { by: 'key', order: 'descending' } } as const);
  readStore(context, state.store, [{ kind: 'range', prefix: ticksPrefix(taskId), ...extent }], continuation);
}

export function ticksSettled(context: ApiContext, state: ApiState, settled: Settled<TicksContinuation>): void {
  const { continuation } = settled;
  const { limit, isWhole } = continuation;
  if (settled.kind === 'failed') {
    if (settled.error === 'invalid' && !isWhole) return read(context, state, { ...continuation, isWhole: true });
    return fail(context, continuation, settled);
  }
  const { entries, more } = entriesIn(settled.results);
  const found = isWhole ? entries.slice(-limit).reverse() : [...continuation.found, ...entries];
  // The store client reduces the page size after a timeout, so more pages may be needed.
  if (more && found.length < limit) return read(context, state, { ...continuation, found });
  const ticks = found
    .flatMap((entry) => decode(tickType, entry)?.value ?? [])
    .map(({ nominalMs, outcome, executionId }) => ({ nominalMs, outcome, executionId }));
  respond(context, continuation, { type: 'ticks', ticks });
}

function readResults(context: ApiContext, { store, options }: ApiState, page: ResultsContinuation): void {
  const ids = page.schedules.map(({ known }) => known.task.id);
  const [first, last] = [ids[0], ids.at(-1)];
  if (first === undefined || last === undefined) return respond(context, page, { type: 'schedules', schedules: [] });
  const ranges = RESULT_STATES.map((state): Operation => {
    // The gossip coordinator cannot read a part of a prefix, but it reads a local copy.
    const part = options.assigns ? { from: resultKey(state, first), end: `${resultKey(state, last)}\u0000` } : {};
    return { kind: 'range', prefix: resultKey(state, ''), limit: 0, ...part };
  });
  readStore(context, store, [...ranges, { kind: 'get', key: KEYS.clusterVersion }], page);
}

export function resultsSettled(context: ApiContext, _state: ApiState, settled: Completed<ResultsContinuation>): void {
  const { continuation: page, results } = settled;
  const entries = new Map(entriesIn(results).entries.map((entry) => [entry.key, entry]));
  const schedules = page.schedules.map((listed) => withResults(context, listed, entries));
  respond(context, page, { type: 'schedules', schedules, ...(page.next === undefined ? {} : { next: page.next }) });
}

function withResults(
  { calendar }: ApiContext,
  { known, startMs, createRevision }: ListedSchedule,
  entries: ReadonlyMap<string, KeyValue>,
): KnownSchedule {
  const results = scheduleResultsIn(entries, known.task.id);
  const shown = { ...known, ...results };
  if (known.nextMs === null) return shown;
  // A schedule that is older than the last upgrade may have had a success that was not recorded.
  const isRecorded = createRevision > (entries.get(KEYS.clusterVersion)?.modRevision ?? 0);
  if (!isRecorded && results.lastResult === undefined) return { ...known, successDueMs: known.nextMs };
  const sinceMs = Math.max(startMs, results.lastSuccess?.endedMs ?? 0);
  const dueMs = nextTickOf(calendar, known.task.schedule as CronSchedule, sinceMs) ?? known.nextMs;
  return { ...shown, successDueMs: dueMs };
}
