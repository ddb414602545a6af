import { coordinatorAnswers, type KeyValue } from '../../protocols/coordinator/index.js';
import {
  newStoreClient,
  storeTimers,
  type StoreClient,
  type Transaction,
} from '../../protocols/recipes/client/client.js';
import { entriesOf, isFilled } from '../../protocols/recipes/client/mirror.js';
import { plainSizeBytes } from '../../protocols/store/index.js';
import { runKey } from '../store/keys.js';
import { beforeUpdates, withUpdates, type Updated } from '../store/workflow/updates.js';
import type { Context } from '../../runtime/actor/context.js';
import type { Plain } from '../../runtime/schema/data.js';
import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import { timeUpdates, type KnowsTime } from '../clock/cluster-time-user.js';
import type { SchedulerOptions } from '../options.js';
import { newDueTimes, type DueTimes } from '../../runtime/collections/timer-heap.js';
import type { Leadership } from '../election/leadership.js';
import { transactTogether } from '../../protocols/recipes/client/lanes.js';
import { newWakes, type WakeContinuation, type Wakes } from '../durable/waker.js';
import type { SlotLine } from '../dispatcher/reservation/api-side.js';
import { slotAnswers } from '../dispatcher/reservation/protocol.js';
import type { RunRecord } from '../model/run/records.js';
import { stepHints } from '../model/worker-messages.js';
import type { Assigns } from '../store/places.js';
import { durableAnswers } from '../requests/durable.js';

/** The API actor's responses to a request to cancel a step. See `schedulerAnswers`. */
const apiResponses = messages('cancel-answer', {
  cancelled: { executionId: t.string, isRequested: t.optional(t.bool) },
  'not-cancelled': { executionId: t.string, reason: t.string, isOpen: t.optional(t.bool) },
  accepted: { submissionId: t.string, taskId: t.string, executionId: t.string, generation: t.int, isDuplicate: t.bool },
  rejected: { submissionId: t.string, reason: t.string },
  'not-signalled': durableAnswers['not-signalled'],
  'scheduler-failed': { error: t.string, mayHaveHappened: t.bool },
});

export const conductorMessages = combineMessages(
  'conductor',
  messages('conductor', { 'review-runs': {}, 'repeat-requests': {}, 'campaign-now': {}, 'ask-for-slots': {} }),
  slotAnswers,
  stepHints,
  apiResponses,
  timeUpdates,
  storeTimers,
  coordinatorAnswers,
);
export type ConductorMessage = MessageOf<typeof conductorMessages>;
export type ConductorContext = Context<ConductorMessage>;

/** A transaction that updated a run, or tried to. */
export interface Move {
  /** The watch cache must reach this revision before the run is updated again. Infinity while it is unknown. */
  readonly revision: number;
  /** Monotonic time after which the run is checked again, even if the watch cache is still behind. */
  readonly untilMs: number;
}

/** An update that starts the step `execution`. `token` identifies the leadership in which it was built. */
export type SlotMove = {
  readonly runId: string;
  readonly execution: RunRecord;
  readonly move: Transaction;
  readonly token: number;
};

/** A step that an update assigns to a reserved slot, and the dispatcher that has granted the slot. */
type Assigned = { readonly execution: RunRecord; readonly slotFrom: { readonly node: string; readonly token: number } };

export type MoveContinuation = { readonly kind: 'move'; readonly runId: string; readonly assigned?: Assigned };

export type ConductorContinuation = MoveContinuation | WakeContinuation | { readonly kind: 'measure' };

/** A running workflow that was decoded from the record in `entry`, and from the updates after it. */
interface DecodedRun {
  readonly entry: KeyValue;
  run: Updated | undefined;
  graphId?: string;
}

export interface ConductorState extends KnowsTime, Assigns {
  /** Set by `afterUpgrade`. */
  readonly clusterVersion?: number;
  readonly options: SchedulerOptions;
  readonly store: StoreClient<ConductorContinuation>;
  leadership: Leadership | null;
  /** The ids of the workflow runs to check, because they may have changed. */
  readonly runsToCheck: Set<string>;
  /** Each workflow run's latest update, kept until it has reached the watch caches. */
  readonly moves: Map<string, Move>;
  /**
   * Unprocessed workflow events. The outer key is the workflow run's id. The inner key identifies the finished step or
   * run.
   */
  readonly events: Map<string, Map<string, KeyValue>>;
  /** The next deadline of each open workflow run. The deadlines of its branches count too. */
  readonly deadlines: DueTimes;
  /** Monotonic time at which this conductor was elected or the clock last went back. */
  steadySinceMs: number;
  /** For each finished workflow run, the steps whose cancellation is still in progress. */
  readonly cancelling: Map<string, Set<string>>;
  /** For each open workflow run, the steps whose cancellation has been requested. */
  readonly stopping: Map<string, Set<string>>;
  /** The ids of workflow runs with a broadcast. They must be checked again when a worker joins or leaves. */
  readonly broadcasting: Set<string>;
  readonly wakes: Wakes;
  /** The updates that wait for a worker slot, by priority. */
  readonly slotLines: Map<number, SlotLine<SlotMove>>;
  /** The update of each running workflow whose outcome is not known yet. `isHinted` means that it rests on a `step-ending`. */
  readonly unsettled: Map<string, { readonly isHinted: boolean; readonly isAtRest: boolean }>;
  /** `step-ending` is ignored before this monotonic time. */
  hintsFromMs: number;
  /** See `countGiven`. */
  readonly given: { count: number; token: number };
  /** The tags of the requests to the API actor that have failed, and will be repeated after a delay. */
  readonly failedRequests: Plain[];
  /** The ids of the workflow runs that may start more steps once the store has room. */
  readonly narrowed: Set<string>;
  /** When to measure the store again (monotonic), and its size when retention was last asked for room. */
  readonly roomPoll: { nextMs: number; requestedAtBytes: number };
  /** The open runs that were decoded last, by id, and the size of their records since the map was last emptied. */
  readonly decoded: { readonly runs: Map<string, DecodedRun>; bytes: number };
}

export function newConductorState(options: SchedulerOptions): ConductorState {
  return {
    options,
    store: newStoreClient(options.store),
    epochMs: null,
    leadership: null,
    runsToCheck: new Set(),
    moves: new Map(),
    events: new Map(),
    deadlines: newDueTimes(),
    steadySinceMs: 0,
    cancelling: new Map(),
    stopping: new Map(),
    broadcasting: new Set(),
    wakes: newWakes(),
    slotLines: new Map(),
    unsettled: new Map(),
    hintsFromMs: 0,
    given: { count: 0, token: 0 },
    position: 0,
    failedRequests: [],
    narrowed: new Set(),
    roomPoll: { nextMs: 0, requestedAtBytes: 0 },
    decoded: { runs: new Map(), bytes: 0 },
  };
}

/** The conductor keeps the decoded records of runs up to this stored size. */
const DECODED_BYTES = 4_000_000;

/** Decodes a running workflow from the watch cache. The recent ones are kept, so that only new updates are decoded. */
export function decodeRun({ decoded, store }: ConductorState, runId: string): Updated | undefined {
  const entries = entriesOf(store, MIRRORS.runs);
  const entry = entries.get(runKey(runId));
  if (entry === undefined) return void decoded.runs.delete(runId);
  let known = decoded.runs.get(runId);
  if (known?.entry !== entry) {
    if (decoded.bytes > DECODED_BYTES) {
      decoded.runs.clear();
      decoded.bytes = 0;
    }
    known = { entry, run: beforeUpdates(entry) };
    decoded.runs.set(runId, known);
    decoded.bytes += plainSizeBytes(entry.value);
  }
  known.run &&= withUpdates(known.run, entries);
  return known.run;
}

export const MIRRORS = Object.freeze({ due: 'due', runs: 'runs', events: 'news' });
/** The name of the conductor's watch cache of workers, which exists only while a broadcast is in progress. */
export const WORKERS_MIRROR = 'workers';

export type LeaderState = ConductorState & { leadership: Leadership };

export function isReady(state: ConductorState): state is LeaderState {
  const { leadership, store, epochMs } = state;
  return leadership !== null && epochMs !== null && Object.values(MIRRORS).every((name) => isFilled(store, name));
}

/** Sends a transaction that updates or cleans up a run. The run is not checked again until the outcome is known. */
export function sendMove(
  context: ConductorContext,
  state: ConductorState,
  runId: string,
  transaction: Transaction,
  assigned?: Assigned,
): void {
  holdRun(state, runId);
  transactTogether(context, state.store, 'runs', transaction, { kind: 'move', runId, ...(assigned && { assigned }) });
}

/** Stops checking a run until its next transaction has settled. */
export function holdRun({ moves }: ConductorState, runId: string): void {
  moves.set(runId, { revision: Infinity, untilMs: Infinity });
}
