import { actor, type Actor } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import { combineMessages, messages, type MessageOf } from '../../../runtime/schema/schema.js';
import {
  COORDINATOR_ACTOR,
  coordinatorAnswers,
  type Compare,
  type CoordinatorRequest,
} from '../../../protocols/coordinator/index.js';
import { leaseAnswers, type LeaseRequest } from '../../../protocols/lease/index.js';
import { SINK_ACTOR, type SinkMessage } from './sink.js';

export const LOCK = 'lock';
export const GUARDED_KEY = 'register/guarded';

/**
 * The name of the background job that sends a delayed write to the sink, a simulated external resource that checks
 * fencing tokens. The job's input has the fields `sink` and `write`.
 */
export const SLOW_WRITE = 'slow-write';

const understood = combineMessages(
  'lock-worker',
  messages('lock-worker', { stand: {}, try: {}, write: {}, release: {} }),
  coordinatorAnswers,
  leaseAnswers,
);
type WorkerMessage = MessageOf<typeof understood>;
type WorkerContext = Context<WorkerMessage>;

export type LockWorkerParams = {
  readonly sink: string;
  readonly holdMs: number;
  readonly writeEveryMs: number;
  readonly restMs: number;
  /**
   * One in `triesEvery` acquisitions uses try-lock instead of waiting. One in `proclaimsEvery` writes is also published
   * with `proclaim`. 0 or undefined means never.
   */
  readonly triesEvery?: number;
  readonly proclaimsEvery?: number;
};

interface WorkerState {
  readonly params: LockWorkerParams;
  /** The number of times that the worker has released the lock. */
  rests: number;
  isTrying: boolean;
  held: { readonly token: number; readonly guard: Compare; writes: number } | undefined;
}

/**
 * The worker repeats its campaign request at this interval, in case the coordinator has restarted. The interval is
 * short enough for the worker to make progress between the end of the faults and the end of the run.
 */
const CAMPAIGN_RETRY_MS = 1500;
const ASK_MS = 6000;

/**
 * Repeatedly acquires a lock through an election, holds the lock for a while, resigns and waits. While it holds the
 * lock, the worker writes to a guarded key in the store and to an external resource that checks fencing tokens (the
 * sink). Emits `lock-held`, `lock-released` and `guarded-write-refused`.
 */
export const lockWorker: Actor<WorkerState, WorkerMessage, LockWorkerParams> = actor(understood, {
  init: (params: LockWorkerParams): WorkerState => ({ params, rests: 0, isTrying: false, held: undefined }),
  start: (context, state) => campaign(context, state),
  on: {
    stand(context, state) {
      if (state.held === undefined) campaign(context, state);
    },
    try(context, state) {
      if (state.held !== undefined) return;
      state.isTrying = true;
      sendToCoordinator(context, { type: 'try-lock', election: LOCK, candidate: context.node });
      rest(context, CAMPAIGN_RETRY_MS);
    },
    locked(context, state) {
      state.isTrying = false;
      context.observe({ type: 'lock-tried', lock: LOCK, got: false });
      rest(context, state.params.restMs);
    },
    elected(context, state, { token, guard }) {
      if (state.held?.token === token) return;
      state.held = { token, guard, writes: 0 };
      context.observe({ type: 'lock-held', lock: LOCK, token });
      if (state.isTrying) context.observe({ type: 'lock-tried', lock: LOCK, got: true });
      state.isTrying = false;
      context.cancelTimer('stand');
      context.setTimer('release', state.params.holdMs, { type: 'release' });
      write(context, state);
    },
    write: (context, state) => write(context, state),
    'txn-done'(context, _state, { succeeded }) {
      if (!succeeded) context.observe({ type: 'guarded-write-refused', lock: LOCK, token: Number(context.answerTag) });
    },
    release(context, state) {
      const { held } = state;
      if (held === undefined) return;
      letGo(context, state);
      sendToCoordinator(context, { type: 'resign', election: LOCK, token: held.token });
      rest(context, CAMPAIGN_RETRY_MS);
    },
    resigned(context, state) {
      state.rests += 1;
      const { restMs, triesEvery = 0 } = state.params;
      rest(context, restMs, triesEvery > 0 && state.rests % triesEvery === 0 ? 'try' : 'stand');
    },
    proclaimed: (context, _state, { token }) => context.observe({ type: 'lock-proclaimed', lock: LOCK, token }),
    'proclaim-refused'(context, _state, { token }) {
      context.observe({ type: 'lock-proclaim-refused', lock: LOCK, token });
    },
    deposed(context, state, { token }) {
      if (state.held?.token !== token) return;
      letGo(context, state);
      rest(context, 1);
    },
    failed(context, state) {
      if (state.held === undefined && !context.hasTimer('stand')) rest(context, CAMPAIGN_RETRY_MS);
    },
  },
  signals: {
    // The external resource has already accepted or rejected the write, so there is nothing to do.
    workDone() {},
  },
});

function sendToCoordinator(context: WorkerContext, request: CoordinatorRequest | LeaseRequest): void {
  context.send(addressOf(context.node, COORDINATOR_ACTOR), request);
}

function campaign(context: WorkerContext, state: WorkerState): void {
  state.isTrying = false;
  sendToCoordinator(context, { type: 'campaign', election: LOCK, candidate: context.node });
  rest(context, CAMPAIGN_RETRY_MS);
}

function rest(context: WorkerContext, forMs: number, then: 'stand' | 'try' = 'stand'): void {
  context.setTimer('stand', forMs, { type: then });
}

function letGo(context: WorkerContext, state: WorkerState): void {
  context.observe({ type: 'lock-released', lock: LOCK, token: state.held?.token ?? 0 });
  state.held = undefined;
  context.cancelTimer('release');
  context.cancelTimer('write');
}

/**
 * Writes to the store and to the external resource (the sink). The store transaction is guarded by the fencing token,
 * and the write to the sink includes the token as a number.
 */
function write(context: WorkerContext, state: WorkerState): void {
  const { held, params } = state;
  if (held === undefined) return;
  held.writes += 1;
  const { token, guard, writes } = held;
  const request: CoordinatorRequest = {
    type: 'txn',
    requestId: `guarded ${token} ${context.uniqueId()}`,
    compare: [guard],
    then: [{ kind: 'put', key: GUARDED_KEY, value: { token, writes }, leaseId: '' }],
    else: [],
  };
  context.ask(addressOf(context.node, COORDINATOR_ACTOR), request, { timeoutMs: ASK_MS, tag: token });
  const toSink: SinkMessage = { type: 'sink-write', worker: context.node, token, number: writes };
  // Every eighth write is delayed in a background job. It may arrive after this worker has lost the lock, which tests
  // the fencing token check.
  if (writes % 8 === 0) context.startWork(SLOW_WRITE, { sink: params.sink, write: toSink });
  else context.send(addressOf(params.sink, SINK_ACTOR), toSink);
  const { proclaimsEvery = 0 } = params;
  if (proclaimsEvery > 0 && writes % proclaimsEvery === 0) proclaim(context, token, writes);
  context.setTimer('write', params.writeEveryMs, { type: 'write' });
}

/** Publishes the holder's write count to observers of the lock. */
function proclaim(context: WorkerContext, token: number, writes: number): void {
  const candidate = `${context.node} ${writes}`;
  const requestId = `proclaim ${token} ${context.uniqueId()}`;
  const request: LeaseRequest = { type: 'proclaim', requestId, election: LOCK, token, candidate };
  context.ask(addressOf(context.node, COORDINATOR_ACTOR), request, { timeoutMs: ASK_MS, tag: token });
}

/** Returns the fencing token of a guarded write or a `proclaim` request, or undefined for a request of another kind. */
export function tokenOfRequest(kind: 'guarded' | 'proclaim', requestId: string): number | undefined {
  const parts = requestId.split(' ');
  return parts[0] === kind ? Number(parts[1]) : undefined;
}
