import type { Question } from '../../../runtime/actor/actor.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { CoordinatorAnswer, CoordinatorError } from '../../coordinator/index.js';
import {
  failRequest,
  requestFailed,
  retryRequest,
  settle,
  type Ended,
  type Mirror,
  type Settled,
  type StoreClient,
  type StoreContext,
  type StoreTimer,
} from './client.js';
import { isRunningLow } from './first-keys.js';
import { endBatch, flushLane } from './lanes.js';
import {
  mirrorEvents,
  mirrorRead,
  pageFailed,
  readMirror,
  readOn,
  wakeMirrors,
  watchEnded,
  type Change,
} from './mirror.js';
import { releaseRefusal, takeReadRefusal, takeRefusal } from './refusals.js';
import { tagOf } from './tags.js';
import { isExhausted } from '../../store/index.js';

/** An event that the store client reports to its actor: a request has finished, or a watch cache has changed. */
export type StoreEvent<C = object> =
  | { readonly kind: 'settled'; readonly settled: Settled<C> }
  | { readonly kind: 'changed'; readonly mirror: string; readonly changes: readonly Change[] };

type StoreTag =
  | { readonly store: 'request'; readonly requestId: string }
  | { readonly store: 'mirror'; readonly mirror: string; readonly epoch: number }
  | { readonly store: 'watch'; readonly mirror: string; readonly watchId: string };

const storeTag = tagOf<StoreTag>('store');

type StoreMessage = Extract<
  CoordinatorAnswer | StoreTimer,
  {
    type:
      | 'txn-done'
      | 'read-done'
      | 'watch-events'
      | 'watch-ended'
      | 'watch-started'
      | 'failed'
      | 'retry-request'
      | 'fail-request'
      | 'resync-mirror'
      | 'send-lane';
  }
>;

type EventMessage = Exclude<StoreMessage, { type: 'watch-started' }>;

type StoreOwner = { readonly store: StoreClient };
type ContinuationOf<State extends StoreOwner> = State['store'] extends StoreClient<infer C extends object> ? C : never;
type OnEvent<State extends StoreOwner, Ctx> = (
  context: Ctx,
  state: State,
  event: StoreEvent<ContinuationOf<State>>,
) => void;

/**
 * Returns the actor's store client with its precise type. TypeScript cannot resolve `ContinuationOf` while `State` is
 * generic.
 */
function clientOf<State extends StoreOwner>({ store }: State): StoreClient<ContinuationOf<State>> {
  return store as StoreClient<ContinuationOf<State>>;
}

/**
 * Returns handlers for all messages of an actor's store client. The handlers call `onEvent` synchronously.
 * @param onWake Called when `store.maySleep` becomes false. An actor that has stopped its periodic timers must restart
 * them.
 */
export function storeHandlers<State extends StoreOwner, Ctx extends StoreContext>(
  onEvent: OnEvent<State, Ctx>,
  onWake?: (context: Ctx, state: State) => void,
): {
  readonly [K in StoreMessage['type']]: (
    context: Ctx,
    state: State,
    message: Extract<StoreMessage, { type: K }>,
  ) => void;
} {
  const handle = (context: Ctx, state: State, message: EventMessage): void => {
    for (const event of takeMessage(context, clientOf(state), message)) onEvent(context, state, event);
  };
  return {
    'txn-done': handle,
    'read-done': handle,
    'watch-events': handle,
    'watch-ended': handle,
    'watch-started'(context, state, { maySleep = false }) {
      const { store } = state;
      const isWaking = store.maySleep === true && !maySleep;
      store.maySleep = maySleep;
      if (!isWaking) return;
      wakeMirrors(context, store);
      onWake?.(context, state);
    },
    failed: handle,
    'retry-request': handle,
    'fail-request': handle,
    'resync-mirror': handle,
    'send-lane': handle,
  };
}

/** Call this from the actor's `askTimedOut` signal. It handles timeouts of requests to the coordinator. */
export function storeTimedOut<State extends StoreOwner, Ctx extends StoreContext>(
  context: Ctx,
  state: State,
  question: Question,
  onEvent: OnEvent<State, Ctx>,
): void {
  for (const event of takeFailure(context, clientOf(state), question.tag, 'unknown')) onEvent(context, state, event);
}

function takeMessage<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  message: EventMessage,
): readonly StoreEvent<C>[] {
  switch (message.type) {
    case 'txn-done':
      client.isFull = message.isFull === true;
      client.usage = message.usage ?? client.usage;
      return ended(
        context,
        client,
        settle(client, message.requestId, message.succeeded, message.revision, message.results),
      );
    case 'read-done':
      client.wasReadRefused &&= false;
      if (message.usage !== undefined) [client.isFull, client.usage] = [isExhausted(message.usage), message.usage];
      return takeRead(context, client, message);
    case 'watch-events': {
      const mirror = [...client.mirrors.values()].find(({ watchId }) => watchId === message.watchId);
      if (mirror === undefined) return [];
      const changes = mirrorEvents(mirror, message.revision, message.events);
      readOnIfLow(context, client, mirror);
      // A reload that starts now is likely to race with further events.
      if (mirror.reading === undefined && context.faultPoint?.('store.reload-early') === true)
        readMirror(context, client, mirror);
      return changedEvent(mirror.name, changes);
    }
    case 'watch-ended': {
      const mirror = [...client.mirrors.values()].find(({ watchId }) => watchId === message.watchId);
      if (mirror !== undefined) watchEnded(context, client, mirror);
      return [];
    }
    case 'failed':
      if (message.error === 'invalid') return takeInvalid(context, client, message.detail);
      return takeFailure(context, client, context.answerTag, message.error, message.isFinal);
    case 'retry-request':
      retryRequest(context, client, message.requestId);
      return settledEvent(releaseRefusal(client, message.requestId));
    case 'fail-request':
      return ended(context, client, failRequest(context, client, message.requestId, message.mayHaveHappened));
    case 'send-lane':
      flushLane(context, client, message.lane);
      return [];
    case 'resync-mirror': {
      const mirror = client.mirrors.get(message.mirror);
      if (mirror !== undefined) readOn(context, client, mirror);
      return [];
    }
  }
}

function takeRead<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  message: Extract<StoreMessage, { type: 'read-done' }>,
): readonly StoreEvent<C>[] {
  const tag = storeTag.read(context.answerTag);
  if (tag?.store === 'request')
    return ended(context, client, settle(client, tag.requestId, true, message.revision, message.results));
  if (tag?.store !== 'mirror') return [];
  const mirror = client.mirrors.get(tag.mirror);
  const [range] = message.results;
  if (mirror === undefined || mirror.epoch !== tag.epoch || range?.kind !== 'range') return [];
  const changes = mirrorRead(context, client, mirror, message.revision, range.found, range.more);
  if (mirror.reading !== undefined) return [];
  readOnIfLow(context, client, mirror);
  return changedEvent(mirror.name, changes);
}

function readOnIfLow(context: StoreContext, client: StoreClient, mirror: Mirror): void {
  if (mirror.reading === undefined && isRunningLow(mirror)) readMirror(context, client, mirror);
}

function takeFailure<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  answerTag: Plain,
  error: CoordinatorError,
  isFinal = false,
): readonly StoreEvent<C>[] {
  const tag = storeTag.read(answerTag);
  if (tag === undefined) return [];
  if (tag.store === 'request')
    return ended(context, client, requestFailed(context, client, tag.requestId, error, isFinal));
  const mirror = client.mirrors.get(tag.mirror);
  if (mirror === undefined) return [];
  if (tag.store === 'mirror' && mirror.epoch === tag.epoch) pageFailed(context, client, mirror, error);
  if (tag.store === 'watch' && mirror.watchId === tag.watchId) watchEnded(context, client, mirror);
  return [];
}

/**
 * Handles an `invalid` error. A refused batch is resent one transaction at a time, so only single transactions fail
 * here.
 */
function takeInvalid<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  detail: string,
): readonly StoreEvent<C>[] {
  const tag = storeTag.read(context.answerTag);
  const requestId = tag?.store === 'request' ? tag.requestId : '';
  const request = client.pending.get(requestId)?.request;
  const events = takeFailure(context, client, context.answerTag, 'invalid');
  const [event] = events;
  if (request === undefined || event?.kind !== 'settled' || event.settled.kind !== 'failed') return events;
  if (request.kind === 'read') return settledEvent(takeReadRefusal(context, client, requestId, event.settled));
  // `invalid` proves that no earlier attempt took effect. If one had, the store would have recognised the request id
  // and returned the original result.
  const refusal = { ...event.settled, mayHaveHappened: false, detail };
  return settledEvent(takeRefusal(context, client, { requestId, transaction: request.transaction }, refusal));
}

function settledEvent<C extends object>(settled: Settled<C> | undefined): readonly StoreEvent<C>[] {
  return settled === undefined ? [] : [{ kind: 'settled', settled }];
}

/** Returns one event for a single request, or one for each transaction of a batch. */
function ended<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  end: Ended<C> | undefined,
): readonly StoreEvent<C>[] {
  if (end === undefined) return [];
  const { outcome, origin } = end;
  if ('continuation' in origin) return settledEvent({ continuation: origin.continuation, left: 0, ...outcome });
  return endBatch(context, client, origin, outcome).map((settled) => ({ kind: 'settled', settled }));
}

function changedEvent(mirror: string, changes: readonly Change[]): readonly StoreEvent<never>[] {
  return [{ kind: 'changed', mirror, changes }];
}
