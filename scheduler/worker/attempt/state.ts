import type { StoreClient } from '../../../protocols/recipes/client/client.js';
import { tagOf } from '../../../protocols/recipes/client/tags.js';
import type { Context } from '../../../runtime/actor/context.js';
import { assert } from '../../../runtime/assert.js';
import type { Message, Plain } from '../../../runtime/schema/data.js';
import type { KnowsTime } from '../../clock/cluster-time-user.js';
import type { RunRecord, Progress } from '../../model/run/records.js';
import type { StoredValue, TypedResult } from '../../model/values/value-types.js';
import type { Offer } from '../../model/routing/offer.js';
import type { SchedulerOptions } from '../../options.js';
import type { HoldsLeases } from './leases.js';
import { attemptTimeoutMs } from '../../model/durable/durable-run.js';

/** The part of the context that a worker uses. A remote worker's session provides its own implementation. */
export type MachineContext<M extends Message> = Pick<
  Context<M>,
  | 'node'
  | 'answerTag'
  | 'nowMs'
  | 'wallMs'
  | 'random'
  | 'uniqueId'
  | 'faultPoint'
  | 'observe'
  | 'send'
  | 'ask'
  | 'setTimer'
  | 'cancelTimer'
  | 'startWork'
  | 'abortWork'
  | 'cancelWork'
>;

/**
 * - `acquiring`: waiting for the store, either to write a claim or to confirm an assignment and read its checkpoint.
 * - `prefetched`: waiting for a free slot.
 * - `running`: the handler has been started and has not stopped yet.
 * - `reporting`: the outcome is being written to the store.
 * - `over`: reported or abandoned. The attempt is remembered until it has left the worker's watch cache, so that a
 *   stale cache cannot start it again.
 */
export type AttemptPhase = 'acquiring' | 'prefetched' | 'running' | 'reporting' | 'over';

const NEXT_PHASES: Readonly<Record<AttemptPhase, readonly AttemptPhase[]>> = Object.freeze({
  acquiring: ['prefetched', 'running', 'reporting', 'over'],
  prefetched: ['running', 'reporting', 'over'],
  running: ['reporting', 'over'],
  reporting: ['over'],
  over: [],
});

export interface Attempt {
  /** Changed only by `setPhase`. */
  phase: AttemptPhase;
  /** The run as it was when it was assigned or claimed. */
  readonly execution: RunRecord;
  /** The fencing token. 0 while a claim is in flight. */
  token: number;
  workId: number;
  /** The monotonic time at which the attempt started, or at which a prefetched attempt was queued. */
  startedMs: number;
  /** How long an attempt of a rollout has run. It is counted once its report is stored. */
  tookMs?: number;
  /** The task's timeout, or the time left until the run's deadline if that is shorter. */
  timeoutMs: number;
  /** The monotonic time at which the attempt was aborted. The phase stays `running` until the handler stops. */
  abortedMs?: number;
  /** For a cancelled attempt that may finish first: the monotonic time at which to abort it. */
  abortDueMs?: number;
  /** The record to write to the store. Null until the attempt has ended. */
  after: RunRecord | null;
  /** Progress that is newer than `execution.progress`. It comes from this attempt or from an earlier, lost attempt. */
  progress?: Progress;
  /** For a durable run that has suspended: the sequence of the last message that its function was given. */
  seenSequence?: number;
  /** For a durable run: the sequence of the last message that it has certainly considered. */
  readSequence?: number;
  /** For a durable run: whether it must not end in any way if a message comes after `readSequence`. */
  isReadLast?: true;
  /** For a durable child that is about to succeed: whether it has steps with an `undo`. */
  hasUndo?: true;
  /** For a durable child that is about to end. */
  leftEffects?: RunRecord['leftEffects'];
  /** For a durable run: the size of the records that this attempt has read and appended. */
  journalBytes?: number;
  /** See `AttemptResult`. */
  strippedInput?: StoredValue;
  hasCompensated?: true;
  /** The large result of the step that the run compensates, from when it was read until the attempt starts. */
  stepResult?: TypedResult | undefined;
}

export function newAttempt(execution: RunRecord, token: number): Attempt {
  const timeoutMs = attemptTimeoutMs(execution);
  return { phase: 'acquiring', execution, token, workId: 0, startedMs: 0, timeoutMs, after: null };
}

/** The state that both worker actors have in common. */
export interface BaseWorkerState<A extends Attempt = Attempt> extends KnowsTime, HoldsLeases {
  readonly store: StoreClient;
  /** Set by `afterUpgrade`. A remote session has none. */
  readonly clusterVersion?: number;
  /** A session id that changes whenever the worker actor restarts. */
  session: string;
  offer: Offer;
  isDraining: boolean;
  /** If true, only the executors enforce timeouts. See `SchedulerOptions.isSole`. */
  isSole: boolean;
  /** Keyed by run id. */
  attempts: Map<string, A>;
  running: number;
  /** The monotonic time of the next check for overdue attempts, or Infinity if none is scheduled. */
  overdueMs: number;
  /** A lower bound on `epochMs`, from the assignment that arrived fastest. Used only while `epochMs` is null. */
  minEpochMs: number;
}

export function newBaseState<A extends Attempt>(options: SchedulerOptions): Omit<BaseWorkerState<A>, 'store'> {
  return {
    options,
    epochMs: null,
    minEpochMs: -Infinity,
    leases: new Map(),
    session: '',
    offer: options.offer ?? {},
    isDraining: false,
    isSole: false,
    attempts: new Map(),
    running: 0,
    overdueMs: Infinity,
  };
}

export function setPhase(state: BaseWorkerState, attempt: Attempt, phase: AttemptPhase): void {
  if (!NEXT_PHASES[attempt.phase].includes(phase))
    assert(false, `an attempt of ${attempt.execution.executionId} cannot go from ${attempt.phase} to ${phase}`);
  if (attempt.phase === 'running') state.running--;
  if (phase === 'running') state.running++;
  assert(state.running >= 0, 'more attempts have stopped than have started');
  attempt.phase = phase;
}

/** The number of attempts whose outcome is not stored yet. */
export function countUnfinished({ attempts }: BaseWorkerState): number {
  let count = 0;
  for (const { phase } of attempts.values()) if (phase !== 'over') count++;
  return count;
}

export type AttemptId = { readonly executionId: string; readonly token: number };

export const workTag = tagOf<AttemptId>('token');

/** Returns the attempt if it is still in `phase`. Results and timers can arrive after an attempt has moved on. */
export function findAttempt<A extends Attempt>(
  { attempts }: BaseWorkerState<A>,
  { executionId, token }: AttemptId,
  phase: AttemptPhase,
): A | undefined {
  const attempt = attempts.get(executionId);
  return attempt?.token === token && attempt.phase === phase ? attempt : undefined;
}

/** Returns the running attempt that an executor's result belongs to. */
export function attemptOfWork<A extends Attempt>(state: BaseWorkerState<A>, tag: Plain): A | undefined {
  const id = workTag.read(tag);
  return id && findAttempt(state, id, 'running');
}
