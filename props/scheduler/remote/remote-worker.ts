import { actor, type ActorSpec } from '../../../runtime/actor/actor.js';
import { addressOf, type AnyAddress } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import type { Offer, WorkInput } from '../../../scheduler/index.js';
import type { AttemptResult } from '../../../scheduler/model/index.js';
import * as client from '../../../scheduler/remote-client/index.js';
import {
  responseTimeoutMs,
  SESSIONS_ACTOR,
  workerResponses,
  type SessionRequest,
} from '../../../scheduler/remote/index.js';
import { oneIn } from '../workloads/draws.js';
import { observingWork } from '../workloads/instrumented.js';
import type { JournalCall } from '../../../scheduler/durable/index.js';
import { batchLimit } from '../../../protocols/recipes/client/client.js';
import { pickOne } from '../../../sim/faults/draws.js';

export type RemoteWorkerParams = {
  readonly members: readonly string[];
  readonly slots: number;
  readonly offer: Offer;
  readonly leaseMs: number;
  readonly abortGraceMs: number;
  /** If true, each request goes to a random member, and some are repeated, as behind a load balancer. */
  readonly isBalanced: boolean;
  /** From this long after its start, the load balancer uses only the members that responded to their last health check. */
  readonly healthChecksAfterMs: number;
  /** The load balancer repeats a request within this time. Default: 300. */
  readonly repeatMs?: number;
};

/** The worker will run attempts for `leftMs` without another heartbeat. It is 0 when the worker closes its session. */
export type LeaseObservation = {
  readonly type: 'lease-confirmed' | 'lease-confirmed-by-resume';
  readonly session: string;
  readonly leftMs: number;
};

const ownMessages = messages('remote-worker', {
  /** Drains the worker, closes its session and then starts again, as a deployment does. */
  redeploy: {},
  wake: {},
  repeat: { request: t.plain },
  'send-late': { member: t.string, request: t.plain, requestId: t.int },
  'check-health': {},
  close: {},
  /** From the executor of durable runs, as for a member's runner. */
  'journal-calls': { calls: t.plain },
  restart: {},
  'report-progress': { workId: t.int },
  'time-out': { workId: t.int },
  'stop-waiting': { workId: t.int },
});
const understood = combineMessages('remote-worker', ownMessages, workerResponses);
type WorkerContext = Context<MessageOf<typeof understood>>;

interface State {
  readonly params: RemoteWorkerParams;
  machine: client.RemoteWorker | null;
  /** The simulated work of each running attempt, by the state machine's work id. */
  readonly running: Map<number, { readonly id: number; isAborted: boolean }>;
  /** The sender of the last `journal-calls`. */
  executor?: AnyAddress;
  readonly unhealthy: Set<string>;
}

const PROGRESS_EVERY_MS = 400;
const LATE_MS_MAX = 200;
const HEALTH_CHECK_MS = 1_000;
const TIMED_OUT: AttemptResult = Object.freeze({
  ok: false,
  error: 'aborted',
  mayHaveHappened: true,
  outcome: 'timed-out',
});

function portOf(context: WorkerContext, state: State): client.RemoteWorkerPort {
  const { members, isBalanced, repeatMs = 300 } = state.params;
  return {
    nowMs: () => context.nowMs(),
    random: () => context.random('worker').between(0, 999) / 1000,
    send(requestId, address, request) {
      const member = isBalanced ? balance(context, state) : members[address]!;
      // While a poll is late, commands pile up at the member.
      const lateMs = context.faultPoint('store.delay-request') ? context.random('late').between(1, LATE_MS_MAX) : 0;
      if (lateMs > 0) context.setTimer(`late/${requestId}`, lateMs, { type: 'send-late', member, request, requestId });
      else ask(context, state, member, request, requestId);
      const random = context.random('balancer');
      if (!isBalanced || !oneIn(random, request.type === 'resume' ? 2 : 20)) return;
      context.setTimer(`repeat/${requestId}`, random.between(0, repeatMs), { type: 'repeat', request });
    },
    abandon: () => undefined,
    setTimer: (delayMs) => context.setTimer('wake', delayMs, { type: 'wake' }),
    startWork: (workId, work) => start(context, state, workId, work),
    abortWork: (workId) => abort(context, state, workId),
    cancelWork: (workId) => cancel(context, state, workId),
    journalReplied: (_workId, reply) => context.send(state.executor!, { type: 'journal-replies', replies: [reply] }),
    emit({ type }) {
      if (type === 'drained') context.setTimer('close', 0, { type: 'close' });
      if (type === 'closed') context.setTimer('restart', 200, { type: 'restart' });
    },
  };
}

function balance(context: WorkerContext, { params: { members }, unhealthy }: State): string {
  const healthy = members.filter((member) => !unhealthy.has(member));
  return pickOne(context.random('balancer'), healthy.length > 0 ? healthy : members);
}

/** A live member refuses this request immediately. The tag is the member, whereas the worker's requests have numbers. */
function checkHealth(context: WorkerContext, { params }: State): void {
  const request = { type: 'heartbeat', session: '', epoch: 0, member: '' } as const;
  for (const member of params.members) {
    const message = { type: 'worker-request', owner: context.node, request } as const;
    context.ask(addressOf<SessionRequest>(member, SESSIONS_ACTOR), message, {
      timeoutMs: HEALTH_CHECK_MS,
      tag: member,
    });
  }
  context.setTimer('health', HEALTH_CHECK_MS, { type: 'check-health' });
}

function ask(
  context: WorkerContext,
  { params }: State,
  member: string,
  request: client.WorkerRequest,
  tag: number,
): void {
  const { namespace } = params.offer;
  const message = {
    type: 'worker-request',
    owner: context.node,
    ...(namespace !== undefined && { namespace }),
    request,
  } as const;
  context.ask(addressOf<SessionRequest>(member, SESSIONS_ACTOR), message, {
    timeoutMs: responseTimeoutMs(request),
    tag,
  });
}

function start(context: WorkerContext, state: State, workId: number, work: WorkInput): void {
  state.running.set(workId, { id: context.startWork(work.executor.kind, work, workId), isAborted: false });
  // With clock drift, a timer can fire a fraction of a millisecond early.
  context.setTimer(`overdue/${workId}`, work.timeoutMs + 1, { type: 'time-out', workId });
  if (work.heartbeatMs !== undefined) context.setTimer(`progress/${workId}`, 0, { type: 'report-progress', workId });
}

function abort(context: WorkerContext, { running, params }: State, workId: number): void {
  const work = running.get(workId);
  if (work === undefined || work.isAborted) return;
  work.isAborted = true;
  context.abortWork(work.id);
  context.setTimer(`overdue/${workId}`, params.abortGraceMs, { type: 'stop-waiting', workId });
}

function cancel(context: WorkerContext, { running }: State, workId: number): void {
  const work = running.get(workId);
  if (work !== undefined) context.cancelWork(work.id);
  running.delete(workId);
}

function connect(context: WorkerContext, state: State): void {
  const {
    members,
    slots,
    leaseMs,
    offer: { namespace: _namespace, ...offer },
  } = state.params;
  const port = portOf(context, state);
  const machine = client.newRemoteWorker(
    { name: context.node, addresses: members.length, slots, offer, leaseMs },
    port.random(),
  );
  // Responses to the previous machine's requests can still arrive.
  machine.lastId = state.machine?.lastId ?? 0;
  state.machine = machine;
  client.wakeWorker(port, machine);
}

function receive(context: WorkerContext, state: State, response: client.WorkerResponse): void {
  const tag = context.answerTag;
  if (typeof tag === 'string') return void state.unhealthy.delete(tag);
  const machine = state.machine!;
  const beforeMs = machine.confirmedMs;
  client.receiveResponse(portOf(context, state), machine, tag as number, response);
  const { session, confirmedMs, leaseMs } = machine;
  if (confirmedMs <= beforeMs) return;
  const type = response.type === 'session' && response.epoch > 1 ? 'lease-confirmed-by-resume' : 'lease-confirmed';
  context.observe({ type, session, leftMs: confirmedMs + leaseMs - context.nowMs() } satisfies LeaseObservation);
}

const remoteWorker = actor(understood, {
  init: (params: RemoteWorkerParams): State => ({ params, machine: null, running: new Map(), unhealthy: new Set() }),
  start(context, state) {
    connect(context, state);
    if (state.params.isBalanced) context.setTimer('health', state.params.healthChecksAfterMs, { type: 'check-health' });
  },
  on: {
    session: receive,
    renewed: receive,
    commands: receive,
    reported: receive,
    called: receive,
    closed: receive,
    refused: receive,
    restart: connect,
    'journal-calls'(context, state, { calls }) {
      state.executor = context.sender;
      const attempts = [...state.machine!.attempts.values()];
      for (const call of calls as readonly JournalCall[]) {
        const workId = attempts.find(({ id }) => id.fencingToken === call.fencingToken)?.workId;
        if (workId !== undefined) client.callJournal(portOf(context, state), state.machine!, workId, call);
      }
    },
    'check-health': checkHealth,
    repeat(context, state, { request }) {
      ask(context, state, balance(context, state), request as client.WorkerRequest, 0);
    },
    'send-late': (context, state, { member, request, requestId }) =>
      ask(context, state, member, request as client.WorkerRequest, requestId),
    wake(context, state) {
      const machine = state.machine!;
      machine.resultsMax = batchLimit(context, machine.resultsMax);
      client.wakeWorker(portOf(context, state), machine);
    },
    redeploy: (context, state) =>
      client.configureWorker(portOf(context, state), state.machine!, { ...state.machine!.settings, slots: 0 }),
    close(context, state) {
      const machine = state.machine!;
      context.observe({ type: 'lease-confirmed', session: machine.session, leftMs: 0 } satisfies LeaseObservation);
      client.closeWorker(portOf(context, state), machine);
    },
    'report-progress'(context, state, message) {
      if (!state.running.has(message.workId)) return;
      client.reportProgress(portOf(context, state), state.machine!, message.workId, Math.floor(context.nowMs()));
      context.setTimer(`progress/${message.workId}`, PROGRESS_EVERY_MS, message);
    },
    'time-out': (context, state, { workId }) => abort(context, state, workId),
    'stop-waiting'(context, state, { workId }) {
      cancel(context, state, workId);
      client.finishWork(portOf(context, state), state.machine!, workId, TIMED_OUT);
    },
  },
  signals: {
    askTimedOut(_context, { unhealthy }, { tag }) {
      if (typeof tag === 'string') unhealthy.add(tag);
    },
    workDone(context, state, { tag }, result) {
      const workId = tag as number;
      const isAborted = state.running.get(workId)?.isAborted === true;
      state.running.delete(workId);
      context.cancelTimer(`overdue/${workId}`);
      client.finishWork(portOf(context, state), state.machine!, workId, isAborted ? TIMED_OUT : result);
    },
  },
});

/** A remote worker: the real client's state machine, with a simulated executor that enforces timeouts. */
export function remoteWorkerActors(params: RemoteWorkerParams): readonly ActorSpec[] {
  return observingWork([{ name: 'worker', definition: remoteWorker, params }]);
}
