import type { Compare, Operation } from '../../protocols/coordinator/index.js';
import { transact, type Outcome } from '../../protocols/recipes/client/client.js';
import type { Announcement } from '../model/run/records.js';
import type { Offer } from '../model/routing/offer.js';
import { sessionKey, workerKey } from '../store/keys.js';
import { isUnchanged } from '../store/operations.js';
import { refOf, type Capacity, type Session, type SessionsContext, type SessionsState } from './state.js';

/** Registers a session as a worker. The dispatcher sees no other trace of the session. */
export function putAnnouncement(
  { node }: SessionsContext,
  { incarnation }: SessionsState,
  { session, leaseId }: { readonly session: string; readonly leaseId: string },
  offer: Offer,
  { slots, prefetch }: Capacity,
): Operation {
  const value: Announcement = {
    session,
    slots,
    offer,
    host: { node, session: incarnation },
    ...(prefetch > 0 && { prefetch }),
  };
  return { kind: 'put', key: workerKey(session), value, leaseId };
}

/** Whether the worker is draining, has stopped polling, or may no longer be used. */
export function takesNoWork({ runner, isAbsent, isRevoked, closing }: Session): boolean {
  return runner.isDraining || isAbsent || isRevoked || closing !== null;
}

/** Publishes the session's slots and prefetch depth if they have changed. One write is in flight at a time. */
export function announce(context: SessionsContext, state: SessionsState, session: Session): void {
  const { runner, announced } = session;
  const isClosed = takesNoWork(session);
  const slots = isClosed ? 0 : runner.slots;
  const prefetch = isClosed ? 0 : runner.prefetch.depth;
  if (session.isAnnouncing || (slots === announced?.slots && prefetch === announced.prefetch)) return;
  session.isAnnouncing = true;
  const capacity = { slots, prefetch };
  // A delayed duplicate of this write must not overwrite the next one.
  const key = workerKey(session.session);
  const isNotOvertaken: Compare = { key, target: 'mod', operator: '<', operand: runner.announcedRevision + 1 };
  const write = {
    compare: [isUnchanged(sessionKey(session.session), session.revision), isNotOvertaken],
    then: [putAnnouncement(context, state, session, runner.offer, capacity)],
    else: [{ kind: 'get', key: sessionKey(session.session) } as const],
  };
  transact(context, state.store, write, { kind: 'announce', ...refOf(session), capacity });
}

export function announcementSettled(session: Session, capacity: Capacity, outcome: Outcome): void {
  session.isAnnouncing = false;
  session.announced = outcome.kind === 'done' ? capacity : null;
  if (outcome.kind !== 'failed') session.runner.announcedRevision = outcome.revision;
}
