import { actor, type Actor, type Durable } from '../../runtime/actor/actor.js';
import type { Plain } from '../../runtime/schema/data.js';
import { newStoreClient } from '../../protocols/recipes/client/client.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../protocols/recipes/client/routing.js';
import type { SchedulerOptions } from '../options.js';
import { noMarkers } from './key-space.js';
import { newReminder, remindPlanner, startReminder, storeChanged } from './reminder.js';
import { newRevisionAges, noteRevision, saveStart } from './revision-ages.js';
import {
  RECORDS,
  retentionMessages,
  type RetentionContext,
  type RetentionContinuation,
  type RetentionMessage,
  type RetentionState,
} from './state.js';
import { readPage, resumeScan, scan, scanSettled } from './scan.js';
import {
  archiveResponded,
  followIndex,
  indexChanged,
  markersCounted,
  newTrim,
  startPass,
  trimSettled,
} from './trim.js';

const store = storeHandlers<RetentionState, RetentionContext>(onStore);

/**
 * Keeps the history of runs and ticks within the retention limits. It works in the background, one page at a time,
 * until there is nothing left to delete.
 */
export const retention: Actor<RetentionState, RetentionMessage, SchedulerOptions & Plain> = actor(retentionMessages, {
  init: (options: SchedulerOptions & Plain) => newState(options),
  recover: (durable, options) => newState(options, durable),
  on: {
    ...store,
    'cluster-time'(_context, state, { epochMs }) {
      state.epochMs = epochMs;
    },
    'store-revision'(context, state, { revision }) {
      noteRevision(state, revision, context.nowMs());
      saveStart(context, state);
    },
    'follow-index': (context, state, { guard }) => followIndex(context, state, guard),
    'trim-now': startPass,
    'remove-old'(context, state, { guard, nowMs, remindsPlanner }) {
      const isIdle = state.rounds.size === 0 && state.trim.pass === null;
      if (remindsPlanner === true) startReminder(context, state, isIdle ? RECORDS.length : 0);
      const cleanup = { guard, nowMs, startedMs: context.nowMs() };
      state.epochMs = nowMs - cleanup.startedMs;
      if (state.options.assigns) {
        state.trim.cleanup = cleanup;
        followIndex(context, state, guard);
      } else scan(context, state, 'executions', cleanup);
      scan(context, state, 'others', cleanup);
    },
    'archive-ready'(context, state, { revision, isArchived = false }) {
      if (revision === undefined) resumeScan(context, state);
      else archiveResponded(context, state, revision, isArchived);
    },
    'remind-planner': remindPlanner,
    'watch-events'(context, state, message) {
      storeChanged(context, state, message.watchId, message.events);
      store['watch-events'](context, state, message);
    },
    'watch-ended'(context, state, message) {
      storeChanged(context, state, message.watchId);
      store['watch-ended'](context, state, message);
    },
    'read-on'(context, state, { of }) {
      const round = state.rounds.get(of);
      if (round !== undefined) readPage(context, state, round);
    },
  },
  signals: { askTimedOut: (context, state, question) => storeTimedOut(context, state, question, onStore) },
});

function onStore(context: RetentionContext, state: RetentionState, event: StoreEvent<RetentionContinuation>): void {
  if (event.kind === 'changed') return indexChanged(context, state, event.changes);
  const { continuation } = event.settled;
  if (!('of' in continuation)) return trimSettled(context, state, { ...event.settled, continuation });
  const { lastScan } = state;
  scanSettled(context, state, { ...event.settled, continuation });
  if (state.lastScan !== lastScan) markersCounted(context, state);
}

function newState(options: SchedulerOptions, durable?: Durable): RetentionState {
  return {
    options,
    store: newStoreClient(options.store),
    rounds: new Map(),
    roomFromMs: 0,
    epochMs: null,
    trim: newTrim(),
    lastScan: null,
    markers: noMarkers(),
    signalKeys: noMarkers(),
    reminder: newReminder(),
    ages: newRevisionAges(durable),
    pruned: { revision: 0, endedMs: 0 },
  };
}
