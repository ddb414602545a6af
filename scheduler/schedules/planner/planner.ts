import { actor, type Actor } from '../../../runtime/actor/actor.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { earlyTicksRead } from './early-ticks.js';
import { readStore, type Settled } from '../../../protocols/recipes/client/client.js';
import { KEYS, lastPartOf } from '../../store/keys.js';
import { leaderElection, type Leadership } from '../../election/leadership.js';
import { openMirror } from '../../../protocols/recipes/client/mirror.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../../protocols/recipes/client/routing.js';
import { askForTime, clusterMs } from '../../clock/cluster-time-user.js';
import type { SchedulerOptions } from '../../options.js';
import { forgetAllDue } from '../../../runtime/collections/timer-heap.js';
import { endedRunOf, unwatchRuns } from './awaited-runs.js';
import { reapAll, reapSettled } from './reaper.js';
import {
  isLeader,
  isReady,
  MIRRORS,
  newPlannerState,
  plannerMessages,
  type PlannerContext,
  type PlannerContinuation,
  type LeaderState,
  type PlannerMessage,
  type PlannerState,
} from './state.js';
import {
  checkAll,
  runGone,
  lastWaits,
  planAll,
  planDone,
  planInvalid,
  planLost,
  planUnknown,
  schedulesChanged,
  stopRequested,
} from './ticks.js';
import { noteYield, shouldYield } from './yield.js';
import { addressOf } from '../../../runtime/actor/address.js';
import type { Operation, OperationResult } from '../../../protocols/coordinator/index.js';
import { RETENTION_ACTOR } from '../../retention/requests.js';

/** Multiplies the cache reload interval for schedules. There may be many schedules, so reloading them is expensive. */
const SCHEDULES_RESYNC = 12;

const election = leaderElection<PlannerState, PlannerContext>({
  key: KEYS.plannerElection,
  name: 'planner',
  mirrors: Object.values(MIRRORS),
  timers: ['plan'],
  onElected,
  onStepDown,
});

/**
 * The planner runs on every node, but only the elected leader acts. It assigns an outcome to every tick of every
 * schedule. In clusters where workers claim runs, it also reclaims runs from dead workers. All its state is in the
 * store. Every transaction checks the leadership, so a deposed planner cannot change anything.
 */
export const planner: Actor<PlannerState, PlannerMessage, SchedulerOptions & Plain> = actor(plannerMessages, {
  init: (options: SchedulerOptions & Plain): PlannerState => newPlannerState(options),
  start(context, state) {
    askForTime(context);
    election.join(context, state);
    if (!state.options.assigns) reapAll(context, state);
    pruneLater(context, state);
  },
  on: {
    ...storeHandlers<PlannerState, PlannerContext>(onStore, wake),
    ...election.handlers,
    members(_context, state, { members }) {
      state.membersAlive = members.filter(({ alive }) => alive).length;
    },
    'cluster-time'(context, state, { epochMs }) {
      state.epochMs = epochMs;
      checkAll(context, state);
      pruneLater(context, state);
    },
    'plan-now'(context, state) {
      if (state.leadership !== null && context.faultPoint('planner.resign-early')) election.rejoin(context, state);
      planAll(context, state);
      if (state.leadership !== null && shouldYield(context, state))
        election.rejoin(context, state, noteYield(context, state));
    },
    'reap-now': reapAll,
    'prune-now': pruneOld,
  },
  signals: {
    askTimedOut: (context, state, question) => storeTimedOut(context, state, question, onStore),
    stopping: election.resign,
  },
});

function wake(context: PlannerContext, state: PlannerState): void {
  planAll(context, state);
  pruneLater(context, state);
}

function onElected(context: PlannerContext, state: PlannerState, leadership: Leadership): void {
  state.leadership = { ...leadership, sinceMs: clusterMs(context, state) };
  const resyncMs = SCHEDULES_RESYNC * state.options.store.resyncMs;
  openMirror(context, state.store, MIRRORS.schedules, KEYS.schedules, { resyncMs });
  if (state.options.assigns) {
    context.send(addressOf(context.node, RETENTION_ACTOR), { type: 'follow-index', guard: leadership.guard });
  } else {
    // Only the reaper needs all open runs. With a dispatcher there can be too many to cache.
    openMirror(context, state.store, MIRRORS.open, KEYS.openRuns);
    openMirror(context, state.store, MIRRORS.claims, KEYS.claims);
  }
  // Starts the periodic check. Without it, the check of the first schedule would count as late.
  planAll(context, state);
}

function onStepDown(context: PlannerContext, state: PlannerState): void {
  state.plannings.clear();
  unwatchRuns(context, state);
  state.unsupported.clear();
  forgetAllDue(state.due);
  state.checkedMs = 0;
  state.orphans.clear();
  state.reaping.clear();
}

function onStore(context: PlannerContext, state: PlannerState, event: StoreEvent<PlannerContinuation>): void {
  if (!isLeader(state)) return;
  if (event.kind === 'settled') return onSettled(context, state, event.settled);
  if (event.mirror === MIRRORS.schedules) return schedulesChanged(context, state, event.changes);
  const endedId = event.mirror.startsWith(KEYS.openRuns) ? endedRunOf(context, state, event.mirror) : undefined;
  if (endedId !== undefined) return runGone(context, state, endedId);
  for (const change of event.changes) {
    if (event.mirror === MIRRORS.open && change.after === undefined) {
      runGone(context, state, lastPartOf(change.key));
    }
  }
}

function onSettled(context: PlannerContext, state: LeaderState, settled: Settled<PlannerContinuation>): void {
  const { continuation } = settled;
  switch (continuation.kind) {
    case 'plan': {
      if (settled.kind === 'done') return planDone(context, state, continuation, settled.revision);
      if (settled.kind === 'failed' && settled.error === 'invalid') return planInvalid(context, state, continuation);
      if (settled.kind === 'failed') return planUnknown(context, state, continuation);
      if (!planLost(context, state, continuation, settled.results)) return;
      return election.rejoin(context, state);
    }
    case 'last-waits':
      if (continuation.stoppingId !== undefined)
        return stopRequested(context, state, continuation, settled.kind === 'done');
      return lastWaits(context, state, continuation, settled.kind === 'done' ? settled.results : []);
    case 'early-ticks':
      if (earlyTicksRead(context, state, { ...settled, continuation })) planUnknown(context, state, continuation);
      return;
    case 'reap': {
      const doneRevision = settled.kind === 'done' ? settled.revision : undefined;
      return reapSettled(context, state, continuation, doneRevision);
    }
    case 'prune-read':
      if (settled.kind === 'done') pruneFound(context, state, settled.results);
      return;
    case 'measure':
    case 'prune':
      return;
  }
}

function pruneLater(context: PlannerContext, { options }: PlannerState): void {
  if (!context.hasTimer('prune')) context.setTimer('prune', options.pruneEveryMs, { type: 'prune-now' });
}

/** Checks whether the store holds any history that might need pruning. */
export function pruneOld(context: PlannerContext, state: PlannerState): void {
  // The retention actor sends the next `prune-now` when there may be something to delete.
  if (state.store.maySleep === true && isReady(state)) return requestRemoval(context, state, { remindsPlanner: true });
  pruneLater(context, state);
  if (!isReady(state)) return;
  const prefixes = [KEYS.doneRuns, KEYS.ended, KEYS.ticks, KEYS.expiringKeys, KEYS.schedules, KEYS.rollouts];
  const operations = prefixes.map((prefix): Operation => ({ kind: 'range', prefix, limit: 1 }));
  readStore(context, state.store, operations, { kind: 'prune-read' });
}

/**
 * Asks this node's retention actor to delete old records for as long as this planner is the leader. Deleting can take a
 * long time, so the planner does not wait for it.
 */
export function pruneFound(context: PlannerContext, state: LeaderState, results: readonly OperationResult[]): void {
  if (results.every((result) => result.kind === 'range' && result.found.length === 0)) return;
  requestRemoval(context, state, {});
}

function requestRemoval(context: PlannerContext, state: LeaderState, extra: { readonly remindsPlanner?: true }): void {
  context.send(addressOf(context.node, RETENTION_ACTOR), {
    type: 'remove-old',
    guard: state.leadership.guard,
    nowMs: clusterMs(context, state),
    ...extra,
  });
}
