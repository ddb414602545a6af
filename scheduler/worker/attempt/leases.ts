import type { CoordinatorAnswer } from '../../../protocols/coordinator/index.js';
import { askCoordinator, sendToCoordinator } from '../../../protocols/recipes/client/client.js';
import { tagOf } from '../../../protocols/recipes/client/tags.js';
import type { Context } from '../../../runtime/actor/context.js';
import { messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import { observe } from '../../observations.js';
import type { SchedulerOptions } from '../../options.js';

export const leaseTimers = messages('worker-lease', { 'lease-due': { ttlMs: t.int } });
type LeaseMessage = MessageOf<typeof leaseTimers> | CoordinatorAnswer;
type LeaseContext = Pick<
  Context<MessageOf<typeof leaseTimers>>,
  | 'node'
  | 'ask'
  | 'send'
  | 'setTimer'
  | 'cancelTimer'
  | 'uniqueId'
  | 'nowMs'
  | 'random'
  | 'answerTag'
  | 'observe'
  | 'faultPoint'
>;

/**
 * How much of a lease's TTL has passed. The worker measures it on its monotonic clock, from when it *sent* the last successful
 * renewal. The store starts counting later, so the lease always expires on the worker first.
 *
 * - `held`: less than half.
 * - `warned`: at least half.
 * - `draining`: at least three quarters. Nothing new is claimed under the lease.
 * - `lost`: all of it. Attempts that were claimed under the lease are stopped, and cannot be reported.
 */
export const LEASE_STAGES = ['held', 'warned', 'draining', 'lost'] as const;
export type LeaseStage = (typeof LEASE_STAGES)[number];

export function leaseStage(nowMs: number, confirmedMs: number, ttlMs: number): LeaseStage {
  const elapsedMs = nowMs - confirmedMs;
  if (elapsedMs * 2 < ttlMs) return 'held';
  if (elapsedMs * 4 < ttlMs * 3) return 'warned';
  return elapsedMs < ttlMs ? 'draining' : 'lost';
}

/** The time until the stage changes if the lease is not renewed. At least 1 ms. */
export function untilNextStageMs(nowMs: number, confirmedMs: number, ttlMs: number): number {
  const elapsedMs = nowMs - confirmedMs;
  const boundaries = [ttlMs / 2, (ttlMs * 3) / 4, ttlMs];
  const next = boundaries.find((boundaryMs) => boundaryMs > elapsedMs) ?? elapsedMs;
  return Math.max(1, Math.ceil(next - elapsedMs));
}

export interface WorkerLease {
  readonly ttlMs: number;
  /** Empty until the lease is granted. */
  leaseId: string;
  /** When the last successful request to grant or renew this lease was sent (monotonic). */
  confirmedMs: number;
  stage: LeaseStage;
  /** Retries of the grant request reuse this id. */
  readonly grantRequestId: string;
  /** When the first grant request was sent (monotonic). The response to a retry may be for a lease of that age. */
  readonly requestedMs: number;
  /** True while the coordinator keeps the lease alive without renewals. */
  isPinned?: boolean;
}

/** The part of an actor's state that holds leases. The actor keeps one lease for each distinct TTL. */
export interface HoldsLeases {
  readonly options: SchedulerOptions;
  readonly leases: Map<number, WorkerLease>;
  readonly isSole?: boolean;
  readonly store?: { readonly maySleep?: boolean };
}

export const leaseTag = tagOf<{
  readonly lease: 'grant' | 'keep';
  readonly ttlMs: number;
  readonly leaseId: string;
  /** The monotonic time at which the request was sent. */
  readonly askedMs: number;
}>('lease');

type Handler<C, S, Type> = (context: C, state: S, message: Extract<LeaseMessage, { type: Type }>) => void;
type LeaseMessageType = 'failed' | 'lease-granted' | 'lease-kept' | 'lease-due' | 'lease-revoked';

/** The effect of a lease message. `lostId` is the id of a lease that has expired. */
export type LeaseEvent = { readonly isGranted?: boolean; readonly lostId?: string | undefined };

/**
 * Handlers for all lease messages. `onEvent` is called after each message has been processed.
 * @param otherFailed Handles failures of requests that do not concern a lease.
 */
export function leaseHandlers<S extends HoldsLeases, C extends LeaseContext>(
  onEvent: (context: C, state: S, event: LeaseEvent) => void,
  otherFailed: Handler<C, S, 'failed'>,
): { readonly [Type in LeaseMessageType]: Handler<C, S, Type> } {
  return {
    failed(context, state, message) {
      if (leaseTag.read(context.answerTag) === undefined) return otherFailed(context, state, message);
      // Any other failure is retried when the lease's timer fires.
      const lease = message.error === 'lease-not-found' ? findRequest(context, state, 'keep')?.lease : undefined;
      onEvent(context, state, { lostId: lease && loseLease(state, lease) });
    },
    'lease-granted': (context, state, { leaseId }) =>
      onEvent(context, state, { isGranted: leaseGranted(context, state, leaseId) }),
    'lease-kept': (context, state, { isPinned }) =>
      onEvent(context, state, { lostId: leaseKept(context, state, isPinned) }),
    'lease-due': (context, state, { ttlMs }) => onEvent(context, state, { lostId: leaseDue(context, state, ttlMs) }),
    'lease-revoked': () => undefined,
  };
}

/** Returns the lease with this TTL if it has enough time left for a new attempt. Requests a lease if there is none. */
export function leaseFor(context: LeaseContext, state: HoldsLeases, ttlMs: number): WorkerLease | undefined {
  const lease = state.leases.get(ttlMs);
  if (lease !== undefined) return lease.stage === 'held' || lease.stage === 'warned' ? lease : undefined;
  const grantRequestId = `${context.uniqueId()}#1`;
  const requestedMs = context.nowMs();
  const requested: WorkerLease = { ttlMs, leaseId: '', confirmedMs: 0, stage: 'lost', grantRequestId, requestedMs };
  state.leases.set(ttlMs, requested);
  requestGrant(context, state, requested);
  return undefined;
}

/** Whether an attempt that was claimed under `leaseId` may continue. Reads the clock, because timers can fire late. */
export function isLeaseAlive(context: LeaseContext, state: HoldsLeases, ttlMs: number, leaseId: string): boolean {
  const lease = state.leases.get(ttlMs);
  return lease?.leaseId === leaseId && leaseStage(context.nowMs(), lease.confirmedMs, ttlMs) !== 'lost';
}

/** Retries the grant or renews the lease. Returns the lease's id if it has expired. */
function leaseDue(context: LeaseContext, state: HoldsLeases, ttlMs: number): string | undefined {
  const lease = state.leases.get(ttlMs);
  if (lease === undefined) return undefined;
  const { leaseId } = lease;
  if (leaseId === '') return void requestGrant(context, state, lease);
  updateStage(context, lease);
  if (lease.stage === 'lost') return loseLease(state, lease);
  const tag = leaseTag.make({ lease: 'keep', ttlMs, leaseId, askedMs: context.nowMs() });
  const request = { type: 'lease-keep-alive', leaseId, ...(wantsPin(state) && { pin: true }) } as const;
  if (!context.faultPoint('worker.skip-renewal'))
    askCoordinator(context, request, Math.max(1, Math.floor(ttlMs / 2)), tag);
  scheduleRenewal(context, lease);
  return undefined;
}

/** Returns true if the grant was still awaited and the lease is usable. */
function leaseGranted(context: LeaseContext, state: HoldsLeases, leaseId: string): boolean {
  const request = findRequest(context, state, 'grant');
  if (request === undefined) return false;
  request.lease.leaseId = leaseId;
  confirm(context, request.lease, request.askedMs);
  // Only a renewal can pin the lease.
  const { ttlMs } = request.lease;
  if (wantsPin(state)) context.setTimer(`lease/${ttlMs}`, 0, { type: 'lease-due', ttlMs });
  return request.lease.stage !== 'lost';
}

/**
 * Handles a successful renewal. If the lease has already expired locally, ignores the renewal and returns the lease's
 * id. The worker may have abandoned attempts by then. A live lease would stop anyone from reclaiming them.
 */
export function leaseKept(context: LeaseContext, state: HoldsLeases, isPinned = false): string | undefined {
  const request = findRequest(context, state, 'keep');
  if (request === undefined) return undefined;
  const { lease, askedMs } = request;
  if (leaseStage(context.nowMs(), lease.confirmedMs, lease.ttlMs) === 'lost') return loseLease(state, lease);
  confirm(context, lease, askedMs);
  lease.isPinned = isPinned && wantsPin(state);
  if (lease.isPinned) context.cancelTimer(`lease/${lease.ttlMs}`);
  return undefined;
}

/** Only a sole worker stops renewing its lease, because its attempts do not depend on the lease. */
function wantsPin({ isSole, store }: HoldsLeases): boolean {
  return isSole === true && store?.maySleep === true;
}

/** Starts renewing the pinned leases again. They have been alive until now. */
export function resumeRenewals(context: LeaseContext, state: HoldsLeases): void {
  for (const lease of state.leases.values()) {
    if (lease.isPinned !== true) continue;
    lease.isPinned = false;
    confirm(context, lease, context.nowMs());
  }
}

/** Finds the lease that the current response is for. Returns undefined if the response is stale. */
function findRequest(
  context: LeaseContext,
  state: HoldsLeases,
  kind: 'grant' | 'keep',
): { readonly lease: WorkerLease; readonly askedMs: number } | undefined {
  const tag = leaseTag.read(context.answerTag);
  if (tag?.lease !== kind) return undefined;
  const lease = state.leases.get(tag.ttlMs);
  return lease?.leaseId === tag.leaseId ? { lease, askedMs: tag.askedMs } : undefined;
}

export function revoke(context: LeaseContext, leaseId: string): void {
  sendToCoordinator(context, { type: 'lease-revoke', requestId: `${context.uniqueId()}#1`, leaseId });
}

/** Revokes all leases, so that other nodes need not wait for them to expire. */
export function revokeAll(context: LeaseContext, state: HoldsLeases): void {
  for (const { leaseId } of state.leases.values()) if (leaseId !== '') revoke(context, leaseId);
}

/** Stops using and renewing a lease, even if it is still alive in the store. The next `leaseFor` requests a new one. */
export function dropLease(state: HoldsLeases, leaseId: string): void {
  for (const lease of state.leases.values()) if (lease.leaseId === leaseId) loseLease(state, lease);
}

function requestGrant(context: LeaseContext, state: HoldsLeases, lease: WorkerLease): void {
  const { ttlMs, grantRequestId, requestedMs } = lease;
  const tag = leaseTag.make({ lease: 'grant', ttlMs, leaseId: '', askedMs: requestedMs });
  const timeoutMs = state.options.store.askTimeoutMs;
  askCoordinator(context, { type: 'lease-grant', requestId: grantRequestId, ttlMs }, timeoutMs, tag);
  context.setTimer(`lease/${ttlMs}`, timeoutMs, { type: 'lease-due', ttlMs });
}

function confirm(context: LeaseContext, lease: WorkerLease, askedMs: number): void {
  lease.confirmedMs = Math.max(lease.confirmedMs, askedMs);
  updateStage(context, lease);
  scheduleRenewal(context, lease);
}

/** A lease is renewed after a third of its TTL. Failed renewals are retried until the lease is lost. */
function scheduleRenewal(context: LeaseContext, lease: WorkerLease): void {
  const { ttlMs, confirmedMs } = lease;
  const nowMs = context.nowMs();
  const renewInMs = lease.stage === 'held' ? Math.floor(ttlMs / 3) - (nowMs - confirmedMs) : Math.floor(ttlMs / 12);
  const delayMs = Math.max(1, Math.min(renewInMs, untilNextStageMs(nowMs, confirmedMs, ttlMs)));
  const jitterMs = context.random('lease').between(0, Math.floor(ttlMs / 50));
  context.setTimer(`lease/${ttlMs}`, delayMs + jitterMs, { type: 'lease-due', ttlMs });
}

function updateStage(context: LeaseContext, lease: WorkerLease): void {
  const stage = leaseStage(context.nowMs(), lease.confirmedMs, lease.ttlMs);
  if (stage === lease.stage) return;
  lease.stage = stage;
  observe(context, { type: 'worker-lease', leaseId: lease.leaseId, stage });
}

function loseLease(state: HoldsLeases, lease: WorkerLease): string {
  state.leases.delete(lease.ttlMs);
  return lease.leaseId;
}
