import { assert } from '../../../runtime/assert.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { WatchEvent } from '../../coordinator/index.js';
import {
  addWatch,
  firstKeptRevision,
  isCompacted,
  removeWatch,
  takeBatch,
  versionBefore,
  watchesOf,
  type Watch,
  type WatchBatch,
  type WatchInterest,
} from '../../store/index.js';
import type { StoreAnswer, StoreRequest, WatchSpec } from '../messages.js';
import type { StoreObservation } from '../../../runtime/observations/lease.js';
import type { Session, WatchServer } from './state.js';

type Round = Extract<StoreRequest, { type: 'store-watch' }>;

/** The context needed to serve watches. This module owns the `sessions` timer. */
export type SessionContext = Pick<
  Context<{ readonly type: 'sessions-due' }>,
  'sender' | 'nowMs' | 'send' | 'observe' | 'setTimer' | 'hasTimer' | 'faultPoint'
>;

/** A member's position lags behind, so the server remembers which compacted revisions had no event for its watch. */
interface ServedWatch extends Watch {
  /** No event matches from this revision up to `nextRevision`. */
  quietFrom?: number;
  /** The last such range that reached into compacted history when an event ended it. */
  quietBefore?: readonly [from: number, end: number];
}

/** The history trims itself to three quarters when it is full. Quiet watches move forward in between. */
const CATCH_UP_SHARE = 7 / 8;

/** Joins a session name and a watch id. Session names contain no spaces, so the result can be split again. */
function hubIdOf(session: string, watchId: string): string {
  return `${session} ${watchId}`;
}

function partsOf(hubId: string): { session: string; watchId: string } {
  const space = hubId.indexOf(' ');
  return { session: hubId.slice(0, space), watchId: hubId.slice(space + 1) };
}

/**
 * Handles a member's `store-watch` message. The listed watches replace the session's current ones. Each watch then
 * receives any events that it has missed.
 */
export function takeRound(context: SessionContext, server: WatchServer, round: Round): void {
  if (round.session === '' || round.session.includes(' ')) return;
  const session = sessionOf(context, server, round);
  if (session === undefined || round.round <= session.round) return;
  session.round = round.round;
  session.heardMs = context.nowMs();
  const named = new Set(round.watches.map((watch) => watch.watchId));
  for (const watchId of session.watchIds) if (!named.has(watchId)) dropWatch(server, session, watchId);
  for (const watch of round.watches) takeWatch(context, server, session, watch);
}

/**
 * Sends one watch the events it is missing. A request for an unknown session or watch is ignored, because the member's
 * next `store-watch` message recreates the session and its watches.
 */
export function takeNext(
  context: SessionContext,
  server: WatchServer,
  next: Extract<StoreRequest, { type: 'store-watch-next' }>,
): void {
  const session = server.sessions.get(next.session);
  const watch = server.hub.watches.get(hubIdOf(next.session, next.watchId));
  if (session === undefined || watch === undefined || next.nextRevision <= 0) return;
  const { watchId, nextRevision, nextEvent = 0 } = next;
  takeWatch(context, server, session, { watchId, nextRevision, nextEvent, ...watch.interest });
}

function sessionOf(context: SessionContext, server: WatchServer, round: Round): Session | undefined {
  const known = server.sessions.get(round.session);
  if (known !== undefined) return known;
  if (server.sessions.size >= server.options.maxSessions) {
    for (const { watchId } of round.watches) {
      const detail = `the limit of ${server.options.maxSessions} watch sessions is reached; close some or raise maxSessions`;
      fail(context, { id: round.session, address: context.sender }, watchId, 'unavailable', detail);
    }
    return undefined;
  }
  const session: Session = {
    id: round.session,
    address: context.sender,
    round: -1,
    heardMs: context.nowMs(),
    watchIds: new Set(),
  };
  server.sessions.set(session.id, session);
  if (!context.hasTimer('sessions')) {
    context.setTimer('sessions', server.options.sessionIdleMs, { type: 'sessions-due' });
  }
  return session;
}

export function takeWatch(context: SessionContext, server: WatchServer, session: Session, spec: WatchSpec): void {
  const { watchId, nextRevision } = spec;
  const hubId = hubIdOf(session.id, watchId);
  const problem = validateWatch(server, session, spec);
  if (problem !== undefined) return fail(context, session, watchId, 'invalid', problem);
  const watch = skipQuietRevisions(context, server, session, spec) ?? placeWatch(context, server, session, spec);
  session.watchIds.add(watchId);
  const { nextRevision: fromRevision, nextEvent: fromEvent } = watch;
  if (isCompacted(server.store, watch)) return endCompacted(context, server, session, watchId);
  const sent = sendBatches(context, server, session, watchId);
  // A watch that starts at the current revision gets an empty batch, so that the member learns which revision that is.
  if (sent > 0 || (nextRevision !== 0 && spec.report !== true)) return;
  const position = fromEvent > 0 ? { fromEvent, nextEvent: fromEvent } : {};
  sendBatch(context, server, session, hubId, { fromRevision, nextRevision: fromRevision, ...position, changes: [] });
}

/** If the member's position is compacted but has missed no event, moves the member on and returns its watch. */
function skipQuietRevisions(
  context: SessionContext,
  server: WatchServer,
  session: Session,
  spec: WatchSpec,
): Watch | undefined {
  const hubId = hubIdOf(session.id, spec.watchId);
  const watch: ServedWatch | undefined = server.hub.watches.get(hubId);
  const [fromRevision, kept] = [spec.nextRevision, firstKeptRevision(server.store)];
  if (fromRevision >= kept || watch?.quietFrom === undefined || !isSameInterest(watch.interest, spec)) return undefined;
  const [from, end] =
    watch.quietFrom <= fromRevision ? [watch.quietFrom, watch.nextRevision] : (watch.quietBefore ?? [0, 0]);
  if (from > fromRevision || end < kept || (spec.nextEvent ?? 0) > 0) return undefined;
  sendBatch(context, server, session, hubId, { fromRevision, nextRevision: end, changes: [] });
  return Object.assign(watch, { quietFrom: from, nextRevision: end, nextEvent: 0 });
}

function noteQuietRevisions({ store, hub }: WatchServer, hubId: string, { fromRevision, changes }: WatchBatch): void {
  const watch: ServedWatch = hub.watches.get(hubId)!;
  watch.quietFrom ??= fromRevision;
  if (changes.length === 0) return;
  if (watch.quietFrom < firstKeptRevision(store)) watch.quietBefore = [watch.quietFrom, changes[0]!.revision];
  watch.quietFrom = changes.at(-1)!.revision + 1;
}

/**
 * Returns the server's existing watch if it has the position and filter that the member reported. Otherwise recreates
 * the watch.
 */
function placeWatch(context: SessionContext, server: WatchServer, session: Session, spec: WatchSpec): Watch {
  const { watchId, prefix, nextRevision, nextEvent = 0 } = spec;
  const hubId = hubIdOf(session.id, watchId);
  const known = server.hub.watches.get(hubId);
  const isSamePosition = known?.nextRevision === nextRevision && known.nextEvent === nextEvent;
  if (known !== undefined && isSamePosition && isSameInterest(known.interest, spec)) return known;
  const watch = addWatch(server.hub, server.store, hubId, interestOf(spec), nextRevision, nextEvent);
  const fromRevision = watch.nextRevision;
  const resumed: StoreObservation = { type: 'watch-resumed', session: session.id, watchId, prefix, fromRevision };
  context.observe(resumed);
  return watch;
}

/** A watch's filter, and whether it wants previous entries. */
interface SessionInterest extends WatchInterest {
  readonly previous?: boolean;
}

function interestOf({ prefix, from, end, without, previous }: WatchSpec): SessionInterest {
  return {
    prefix,
    ...(from === undefined ? {} : { from }),
    ...(end === undefined ? {} : { end }),
    ...(without === undefined ? {} : { without }),
    ...(previous === undefined ? {} : { previous }),
  };
}

function isSameInterest(known: SessionInterest, spec: WatchSpec): boolean {
  return (
    known.prefix === spec.prefix &&
    known.from === spec.from &&
    known.end === spec.end &&
    known.previous === spec.previous &&
    known.without?.join() === spec.without?.join()
  );
}

function validateWatch(server: WatchServer, session: Session, spec: WatchSpec): string | undefined {
  const { maxWatchesPerSession } = server.options;
  const { maxKeyLength } = server.store.limits;
  if (!session.watchIds.has(spec.watchId) && session.watchIds.size >= maxWatchesPerSession) {
    return `a session can have at most ${maxWatchesPerSession} watches; share or close some`;
  }
  for (const place of ['prefix', 'from', 'end'] as const) {
    const text = spec[place] ?? '';
    if (text.length > maxKeyLength + 1) return `${place}: longer than any key`;
  }
  if (spec.end !== undefined && spec.end <= (spec.from ?? ''))
    return 'end: must be greater than "from", or the range is empty';
  if ((spec.nextEvent ?? 0) < 0) return `nextEvent: ${spec.nextEvent} is negative`;
  return spec.nextRevision < 0 ? `nextRevision: ${spec.nextRevision} is negative` : undefined;
}

function sendBatches(context: SessionContext, server: WatchServer, session: Session, watchId: string): number {
  const { batchesPerRequest, maxEventsPerBatch, fragmentBytes } = server.options;
  const hubId = hubIdOf(session.id, watchId);
  for (let sent = 0; sent < batchesPerRequest; sent++) {
    const most = context.faultPoint('lease.batch-of-one') ? 1 : maxEventsPerBatch;
    const batch = takeBatch(server.hub, server.store, hubId, most, fragmentBytes);
    if (batch === undefined) return sent;
    noteQuietRevisions(server, hubId, batch);
    sendBatch(context, server, session, hubId, batch);
  }
  return batchesPerRequest;
}

function endCompacted(context: SessionContext, server: WatchServer, session: Session, watchId: string): void {
  dropWatch(server, session, watchId);
  const detail = `events before revision ${server.store.compactedRevision} are compacted; read the current state and watch from its revision`;
  fail(context, session, watchId, 'compacted', detail);
}

function dropWatch(server: WatchServer, session: Session, watchId: string): void {
  removeWatch(server.hub, hubIdOf(session.id, watchId));
  session.watchIds.delete(watchId);
}

/** Sends the events of the newest revision to all matching watches. */
export function publish(context: SessionContext, server: WatchServer, events: readonly WatchEvent[]): void {
  const { historyEvents, limits } = server.store;
  const beyond = historyEvents - CATCH_UP_SHARE * limits.historyEvents;
  if (beyond >= 0 && beyond < events.length) publishAll(context, server);
  else serve(context, server, watchesOf(server.hub, events));
}

/** Sends every watch its missing events, for example after the history was replaced. */
export function publishAll(context: SessionContext, server: WatchServer): void {
  serve(context, server, [...server.hub.watches.keys()]);
}

function serve(context: SessionContext, server: WatchServer, hubIds: readonly string[]): void {
  for (const hubId of hubIds) {
    const { session: sessionId, watchId } = partsOf(hubId);
    const session = server.sessions.get(sessionId);
    const watch = server.hub.watches.get(hubId);
    assert(session !== undefined && watch !== undefined, 'every watch in the hub must belong to a session');
    if (isCompacted(server.store, watch)) endCompacted(context, server, session, watchId);
    else sendBatches(context, server, session, watchId);
  }
}

/** Whether the server has this watch, at any position. */
export function knowsWatch({ hub }: WatchServer, session: string, watchId: string): boolean {
  return hub.watches.has(hubIdOf(session, watchId));
}

function sendBatch(
  context: SessionContext,
  server: WatchServer,
  session: Session,
  hubId: string,
  batch: WatchBatch,
): void {
  const { revision } = server.store;
  const { watchId } = partsOf(hubId);
  const interest: SessionInterest | undefined = server.hub.watches.get(hubId)?.interest;
  const changes = previousAsWanted(server, batch.changes, interest?.previous === true);
  const message: StoreAnswer = { type: 'store-watch-batch', session: session.id, watchId, revision, ...batch, changes };
  context.send(session.address, message);
}

function previousAsWanted(
  { store }: WatchServer,
  changes: WatchBatch['changes'],
  isWanted: boolean,
): WatchBatch['changes'] {
  if (!isWanted && 'past' in store) return changes;
  return changes.map(({ revision, events }) => ({
    revision,
    events: events.map(({ kind, entry, previous: recorded }) => {
      const previous = isWanted ? previousOf(store, { kind, entry }, recorded) : undefined;
      return previous === undefined ? { kind, entry } : { kind, entry, previous };
    }),
  }));
}

/**
 * Returns the key's entry before an event, or undefined if that revision has been compacted. The single-node store
 * looks the entry up in its old versions. A replicated server has no old versions and uses `recorded`, which the
 * replica attached to the event.
 */
function previousOf(
  store: WatchServer['store'],
  event: WatchEvent,
  recorded: WatchEvent['previous'],
): WatchEvent['previous'] {
  if ('past' in store) return versionBefore(store, event);
  return recorded === null || event.entry.modRevision > store.compactedRevision ? recorded : undefined;
}

function fail(
  context: SessionContext,
  session: Pick<Session, 'id' | 'address'>,
  watchId: string,
  error: 'compacted' | 'invalid' | 'unavailable',
  detail: string,
): void {
  const message: StoreAnswer = { type: 'store-watch-failed', session: session.id, watchId, error, detail };
  context.send(session.address, message);
}

/** Removes idle sessions, so that dead members use no resources. */
export function forgetIdleSessions(context: SessionContext, server: WatchServer): void {
  const sinceMs = context.nowMs() - server.options.sessionIdleMs;
  for (const session of server.sessions.values()) {
    if (session.heardMs > sinceMs) continue;
    for (const watchId of session.watchIds) dropWatch(server, session, watchId);
    server.sessions.delete(session.id);
  }
  if (server.sessions.size > 0) context.setTimer('sessions', server.options.sessionIdleMs, { type: 'sessions-due' });
}
