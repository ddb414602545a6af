import { actor, type Actor } from '../../../runtime/actor/actor.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { combineMessages, messages, type MessageOf } from '../../../runtime/schema/schema.js';
import { coordinatorAnswers, type KeyValue } from '../../../protocols/coordinator/index.js';
import { observe } from '../../observations.js';
import { decodeRun } from '../../store/stored-run.js';
import { settledRanges, ticksIn, type SettledRange } from './audit.js';
import { continuesFromMs, validateTimetables, isInFuture } from '../../store/schedule.js';
import { newStoreClient, storeTimers, type StoreClient } from '../../../protocols/recipes/client/client.js';
import { isPlace, KEYS, scheduleKey, tickKey } from '../../store/keys.js';
import { closeMirror, entriesOf, openMirror, type Change } from '../../../protocols/recipes/client/mirror.js';
import { withSnoozes } from '../../model/run/snooze.js';
import { holdIn } from '../../store/cancellation-hold.js';
import { decodePlaced, placeIn, tokenOf } from '../../store/places.js';
import {
  decode,
  decodeCursor,
  tickType,
  type AttemptOutcome,
  type Cursor,
  type RunRecord,
} from '../../model/run/records.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../../protocols/recipes/client/routing.js';
import { askForTime, clusterMs, timeUpdates, type KnowsTime } from '../../clock/cluster-time-user.js';
import type { SchedulerOptions } from '../../options.js';
import { withHandOvers } from '../../model/run/hand-over.js';

export const auditorMessages = combineMessages(
  'auditor',
  messages('auditor', { 'audit-now': {}, 'audit-again': {} }),
  timeUpdates,
  storeTimers,
  coordinatorAnswers,
);
export type AuditorMessage = MessageOf<typeof auditorMessages>;
type AuditorContext = Context<AuditorMessage>;

interface TickIdentity {
  readonly taskId: string;
  readonly generation: number;
  readonly nominalMs: number;
}

/** A scheduled tick that has no record in the store yet. */
interface MissingTick extends TickIdentity {
  /** When the tick was first found missing, on the monotonic clock. */
  readonly sinceMs: number;
  /** Copied from the tick's `SettledRange`. */
  readonly isInferred: boolean;
  isReported: boolean;
}

export interface AuditorState extends KnowsTime {
  readonly options: SchedulerOptions;
  readonly store: StoreClient;
  readonly missing: Map<string, MissingTick>;
  /** By schedule, the ticks recorded since that schedule was last audited. */
  readonly recorded: Map<string, Map<string, TickIdentity>>;
  /**
   * The schedules to include in the next audit report. They have advanced, or their number of missing ticks has
   * changed.
   */
  readonly moved: Map<string, { readonly generation: number; readonly throughMs: number }>;
  /** For each schedule that this node cannot audit, the last reported reason. */
  readonly unsupported: Map<string, string>;
}

/** Maps the name of each watch cache to the key prefix that it covers. */
type Copies = Readonly<Record<string, string>>;

/** The initial read reports at most this many changes, so a restart repeats only the recent history. */
const INITIAL_CHANGES_REPORTED = 2_000;
/** The maximum number of ticks to check each time a schedule advances. */
const TICKS_AUDITED = 1_000;
/** How many earlier and later generations of a schedule to search for a tick whose generation is uncertain. */
const GENERATIONS_SEARCHED = 8;
/** The auditor caches either the whole store, to see each transaction in full, or only schedules and tick records. */
const WHOLE_STORE: Copies = Object.freeze({ all: KEYS.all });
const LEDGER: Copies = Object.freeze({ schedules: KEYS.schedules, ticks: KEYS.ticks });
/** The interval between full reloads of the auditor's cache. It is long because a reload is expensive. */
const RESYNC_MS = 60_000;

/**
 * The auditor emits an event for each change in the store, and audits the schedules: whenever a schedule advances,
 * every scheduled tick up to its new position must have a record. The auditor only reads. It runs on every node, so a
 * change is still reported if the node that made it crashes.
 */
export const auditor: Actor<AuditorState, AuditorMessage, SchedulerOptions & Plain> = actor(auditorMessages, {
  init: (options: SchedulerOptions & Plain): AuditorState => ({
    options,
    store: newStoreClient(options.store),
    epochMs: null,
    missing: new Map(),
    recorded: new Map(),
    moved: new Map(),
    unsupported: new Map(),
  }),
  start(context, state) {
    askForTime(context);
    openMirrors(context, state);
    auditLater(context, state);
  },
  on: {
    ...storeHandlers<AuditorState, AuditorContext>(onStore, auditLater),
    'cluster-time'(_context, state, { epochMs }) {
      state.epochMs = epochMs;
    },
    'audit-now': auditNow,
    'audit-again': openMirrors,
  },
  signals: {
    askTimedOut: (context, state, question) => storeTimedOut(context, state, question, onStore),
  },
});

function onStore(context: AuditorContext, state: AuditorState, event: StoreEvent): void {
  if (event.kind !== 'changed') return;
  const { auditRecordsMax } = state.options;
  if (auditRecordsMax > 0 && recordsCopied(state) > auditRecordsMax) return pause(context, state);
  const { changes, mirror } = event;
  const isFirst =
    changes.length === entriesOf(state.store, mirror).size && changes.every(({ before }) => before === undefined);
  for (const change of isFirst ? changes.slice(-INITIAL_CHANGES_REPORTED) : changes)
    reportChange(context, state, change);
  if (state.moved.size > 0) auditLater(context, state);
}

function auditLater(context: AuditorContext, { options }: AuditorState): void {
  if (!context.hasTimer('audit')) context.setTimer('audit', options.auditEveryMs, { type: 'audit-now' });
}

function openMirrors(context: AuditorContext, state: AuditorState): void {
  const options = { resyncMs: RESYNC_MS, keysMax: state.options.auditRecordsMax };
  for (const [name, prefix] of Object.entries(copiesOf(state))) openMirror(context, state.store, name, prefix, options);
}

function copiesOf({ options }: AuditorState): Copies {
  return options.auditsExecutions ? WHOLE_STORE : LEDGER;
}

function recordsCopied(state: AuditorState): number {
  return Object.keys(copiesOf(state)).reduce((sum, name) => sum + entriesOf(state.store, name).size, 0);
}

/** Stops auditing, because caching a large store on every node costs too much. The auditor tries again later. */
function pause(context: AuditorContext, state: AuditorState): void {
  for (const name of Object.keys(copiesOf(state))) closeMirror(context, state.store, name);
  for (const kept of [state.missing, state.recorded, state.moved]) kept.clear();
  observe(context, { type: 'audit-paused', recordsMax: state.options.auditRecordsMax });
  context.setTimer('again', RESYNC_MS, { type: 'audit-again' });
}

function reportChange(context: AuditorContext, state: AuditorState, { key, before, after }: Change): void {
  if (after === undefined) return;
  if (key.startsWith(KEYS.schedules)) reportSchedule(context, state, before, after);
  else if (key.startsWith(KEYS.ticks)) reportTick(context, state, after);
  else if (isPlace(key)) reportPlaced(context, after);
  else if (key.startsWith(KEYS.doneRuns)) reportRun(context, after, decodeRun(after)?.value, 0);
  else if (key.startsWith(KEYS.openRuns) && placeIn(after) === undefined) {
    reportRun(context, after, decodeRun(after)?.value, after.modRevision);
  }
}

function reportPlaced(context: AuditorContext, after: KeyValue): void {
  if (holdIn(after) !== undefined) return;
  const placed = decodePlaced(after);
  const fencingToken = placed === undefined ? 0 : tokenOf(placed);
  reportRun(context, after, placed?.value.execution, fencingToken, placed?.value.writes);
}

function reportSchedule(
  context: AuditorContext,
  state: AuditorState,
  before: KeyValue | undefined,
  after: KeyValue,
): void {
  const cursor = decodeCursor(after)?.value;
  if (cursor === undefined) return observe(context, { type: 'record-damaged', key: after.key });
  const { task, generation, startMs, throughMs } = cursor;
  const revision = after.modRevision;
  observe(context, { type: 'schedule-changed', taskId: task.id, generation, startMs, throughMs, revision });
  const earlier = before === undefined ? undefined : decodeCursor(before)?.value;
  if (isUnsupported(context, state, cursor) || (earlier !== undefined && isUnsupported(context, state, earlier)))
    return;
  state.moved.set(task.id, { generation, throughMs });
  const hasMissedChanges = before !== undefined && after.version > before.version + 1;
  expectTicks(context, state, earlier, cursor, hasMissedChanges);
}

/** Returns true if this node cannot compute the schedule's ticks, and reports that once. */
function isUnsupported(context: AuditorContext, state: AuditorState, cursor: Cursor): boolean {
  const { id } = cursor.task;
  const reason = validateTimetables(cursor, context.calendar);
  if (reason === undefined) return false;
  if (state.unsupported.get(id) !== reason) observe(context, { type: 'schedule-not-understood', taskId: id, reason });
  state.unsupported.set(id, reason);
  state.recorded.delete(id);
  return true;
}

function expectTicks(
  context: AuditorContext,
  state: AuditorState,
  before: Cursor | undefined,
  after: Cursor,
  hasMissedChanges: boolean,
): void {
  const ledger = ledgerOf(state);
  const taskId = after.task.id;
  const nowMs = clusterMs(context, state);
  // The planner's clock was ahead of this node's clock. So the auditor cannot tell which ticks were skipped as too old.
  if (before === undefined && isInFuture(after.throughMs, nowMs)) return;
  const oldestMs = continuesFromMs(after, nowMs) - Math.floor(state.options.retentionMs / 2);
  for (const settled of settledRanges(before, after, oldestMs)) {
    // Old ticks may have been written and then deleted while the auditor's cache was out of date.
    const range = hasMissedChanges ? { ...settled, afterMs: Math.max(settled.afterMs, oldestMs) } : settled;
    const { generation, isInferred = false } = range;
    const expected = ticksIn(context.calendar, range, TICKS_AUDITED);
    for (const nominalMs of expected) {
      const key = tickKey(taskId, nominalMs, generation);
      state.recorded.get(taskId)?.delete(key);
      if (ledger.has(key)) continue;
      state.missing.set(key, {
        taskId,
        generation,
        nominalMs,
        sinceMs: context.nowMs(),
        isInferred,
        isReported: false,
      });
    }
    const isWhole = expected.length < TICKS_AUDITED;
    reportUnknown(context, state, taskId, isWhole ? range : { ...range, throughMs: expected.at(-1) ?? range.afterMs });
  }
}

function ledgerOf({ store, options }: AuditorState): ReadonlyMap<string, KeyValue> {
  return entriesOf(store, options.auditsExecutions ? 'all' : 'ticks');
}

/** Adds a schedule to the next audit report, even if it has not advanced. A paused schedule never advances. */
function auditAgain({ store, options, moved }: AuditorState, taskId: string): void {
  if (moved.has(taskId)) return;
  const entry = entriesOf(store, options.auditsExecutions ? 'all' : 'schedules').get(scheduleKey(taskId));
  const cursor = entry === undefined ? undefined : decodeCursor(entry)?.value;
  if (cursor !== undefined) moved.set(taskId, { generation: cursor.generation, throughMs: cursor.throughMs });
}

function stopMissing(state: AuditorState, key: string): void {
  const tick = state.missing.get(key);
  state.missing.delete(key);
  if (tick?.isReported === true) auditAgain(state, tick.taskId);
}

/**
 * Whether a missing tick was recorded under another generation of its schedule. With gossip, this can happen when two
 * nodes apply the same schedule change.
 */
function isOfOtherGeneration(state: AuditorState, { taskId, generation, nominalMs }: MissingTick): boolean {
  const ledger = ledgerOf(state);
  for (
    let other = Math.max(1, generation - GENERATIONS_SEARCHED);
    other <= generation + GENERATIONS_SEARCHED;
    other++
  ) {
    if (ledger.has(tickKey(taskId, nominalMs, other))) return true;
  }
  return false;
}

function reportTick(context: AuditorContext, state: AuditorState, after: KeyValue): void {
  stopMissing(state, after.key);
  const tick = decode(tickType, after)?.value;
  if (tick === undefined) return observe(context, { type: 'record-damaged', key: after.key });
  const { taskId, nominalMs, generation, outcome, executionId, plannerToken } = tick;
  const { version, modRevision: revision } = after;
  const fields = { taskId, nominalMs, generation, outcome, executionId, plannerToken, version, revision };
  observe(context, { type: 'tick-recorded', ...fields });
  const recorded = state.recorded.get(taskId) ?? new Map<string, TickIdentity>();
  state.recorded.set(taskId, recorded.set(after.key, { taskId, generation, nominalMs }));
}

/** `fencingToken` is the token of the running attempt, if any. `version` counts the writes to the run's record. */
function reportRun(
  context: AuditorContext,
  after: KeyValue,
  run: RunRecord | undefined,
  fencingToken: number,
  version: number = after.version,
): void {
  if (run === undefined) return observe(context, { type: 'record-damaged', key: after.key });
  const { executionId, task, state, attempt, nominalMs, generation, notBeforeMs, history } = run;
  const revision = after.modRevision;
  const token = state === 'RUNNING' ? fencingToken : 0;
  const outcome: AttemptOutcome | '' = history.at(-1)?.outcome ?? '';
  const taskId = task.id;
  const fields = {
    executionId,
    taskId,
    state,
    attempt,
    token,
    revision,
    version,
    outcome,
    nominalMs,
    generation,
    notBeforeMs,
    ...(state === 'RUNNING' && run.claim !== null && { session: run.claim.session }),
    ...(run.isSetAside === true && { isSetAside: true }),
    ...(run.snooze?.isUrgent === true && { isUrgent: true }),
    ...(isDueBeforeMade(run) && { createdMs: run.createdMs }),
  };
  observe(context, { type: 'execution-changed', ...withSnoozes(withHandOvers(fields, run), run) });
}

/**
 * True if the run was due before it was created, which means that the clocks went back. Two kinds of record are
 * excluded. A scheduled run is normally created after its due time. A dedupe marker has no due time.
 */
function isDueBeforeMade({ task, nominalMs, notBeforeMs, createdMs }: RunRecord): boolean {
  const isTick = nominalMs > 0 && task.schedule.kind !== 'now';
  return !isTick && notBeforeMs > 0 && notBeforeMs < createdMs;
}

/**
 * Reports recorded ticks that are not on the schedule. The caller has removed the expected ticks, so any tick left in
 * the range is unexpected. Ticks before the range are ignored, because a full reload can deliver them late.
 */
function reportUnknown(context: AuditorContext, state: AuditorState, taskId: string, range: SettledRange): void {
  const recorded = state.recorded.get(taskId) ?? new Map<string, TickIdentity>();
  for (const [key, { generation, nominalMs }] of recorded) {
    if (generation !== range.generation || nominalMs > range.throughMs) continue;
    recorded.delete(key);
    if (nominalMs > range.afterMs) observe(context, { type: 'tick-unknown', taskId, generation, nominalMs });
  }
}

/**
 * Reports, once each, the ticks that are still missing after the grace period. Also reports how far each schedule has
 * been audited.
 */
function auditNow(context: AuditorContext, state: AuditorState): void {
  const awaitsTicks = [...state.missing.values()].some(({ isReported }) => !isReported);
  if (state.store.maySleep !== true || awaitsTicks) auditLater(context, state);
  const unaccounted = new Map<string, number>();
  for (const [key, tick] of state.missing) {
    if (tick.isInferred && isOfOtherGeneration(state, tick)) {
      stopMissing(state, key);
      continue;
    }
    if (context.nowMs() - tick.sinceMs < state.options.auditGraceMs) continue;
    unaccounted.set(tick.taskId, (unaccounted.get(tick.taskId) ?? 0) + 1);
    if (tick.isReported) continue;
    tick.isReported = true;
    auditAgain(state, tick.taskId);
    const { taskId, generation, nominalMs } = tick;
    observe(context, { type: 'tick-unaccounted', taskId, generation, nominalMs });
  }
  for (const [taskId, { generation, throughMs }] of state.moved) {
    const count = unaccounted.get(taskId) ?? 0;
    observe(context, { type: 'ticks-audited', taskId, generation, throughMs, unaccounted: count });
  }
  state.moved.clear();
}
