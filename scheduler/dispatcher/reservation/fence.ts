import { transact, type Outcome } from '../../../protocols/recipes/client/client.js';
import { readMirror, type Change } from '../../../protocols/recipes/client/mirror.js';
import { assert } from '../../../runtime/assert.js';
import { observe } from '../../observations.js';
import { KEYS, lastPartOf } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import { mirrorRevision, MIRRORS } from '../base-state.js';
import { countRunning, forgetRunning, runningUnder } from '../limits/counts.js';
import type { DispatcherContext } from '../messages.js';
import { isAwaited } from '../queues/heads.js';
import type { LeaderState } from '../state.js';
import type { ReservableLimit, LeaderRecord } from './protocol.js';

/*
 * The dispatcher can reserve a slot for a run with a concurrency limit. That slot counts against the limit until the
 * run appears in the watch cache. A timeout cannot safely free the slot, because the API actor's transaction may still
 * be in flight. So that transaction checks the revision of the leader record, which acts as a fence. Rewriting the
 * record revokes all unused slots. Once the cache reaches the new revision, it shows every slot that was used.
 */

/** A slot that is still unused after this long is revoked. */
const RESERVATION_TIMEOUT_MS = 1_000;
/**
 * After a revocation, runs with a concurrency limit get no reservations for this long. Revoking also cancels slots that
 * were about to be used, so it must stay rare.
 */
const PAUSE_MS = 1_000;
/**
 * A late duplicate of a transaction could recreate a deleted run and exceed its concurrency limit. To prevent this, the
 * dispatcher periodically revokes the reservations of all runs with a limit. The period is this fraction of
 * `retentionLeastMs`, so no run is deleted before then.
 */
const PERIODIC_SHARE = 0.5;
/**
 * After this fraction of `retentionLeastMs`, the dispatcher briefly stops granting slots. API actors can then use their
 * reservations before those are revoked (see `PERIODIC_SHARE`).
 */
export const QUIET_SHARE = 0.45;
/**
 * Before it revokes reservations, the dispatcher delays slot requests by at most this long, well within their timeout.
 */
const QUIET_MS = 60;
const RETRY_MS = 1_000;

/** Counts a reservation against its limit. Returns false if the run must be queued instead. */
export function reserveStart(state: LeaderState, runId: string, limit: ReservableLimit, nowMs: number): boolean {
  const { counts, queues, reservations } = state.leadership;
  const { fence, limited } = reservations;
  const { key, atOnce } = limit;
  if (fence.revision === null || nowMs < fence.pausedUntilMs || limited.has(runId)) return false;
  // Runs that are already queued for this limit go first.
  if (!queues.areKnown || isAwaited(queues, key) || runningUnder(counts, key) >= atOnce) return false;
  limited.set(runId, { key, fenceRevision: fence.revision, untilMs: nowMs + RESERVATION_TIMEOUT_MS });
  fence.usedSinceMs = Math.min(fence.usedSinceMs, nowMs);
  countRunning(counts, [key], runId);
  return true;
}

/**
 * Call when a reserved slot is returned unused or has expired. If its run has a concurrency limit, this revokes the
 * reservations of all runs with a limit.
 */
export function revokeIfLimited(context: DispatcherContext, state: LeaderState, runId: string): void {
  const { fence, limited } = state.leadership.reservations;
  if (limited.get(runId)?.fenceRevision !== fence.revision) return;
  fence.pausedUntilMs = context.nowMs() + PAUSE_MS;
  moveFence(context, state);
}

export function revokeOverdueStarts(context: DispatcherContext, state: LeaderState): void {
  const nowMs = context.nowMs();
  for (const [runId, { untilMs }] of state.leadership.reservations.limited) {
    if (untilMs <= nowMs) revokeIfLimited(context, state, runId);
  }
  if (nowMs >= nextRevocationMs(state)) moveFence(context, state);
}

/** When `revokeOverdueStarts` will next revoke all reservations (monotonic). Infinity if none has been made. */
export function nextRevocationMs({ leadership, options }: LeaderState, share = PERIODIC_SHARE): number {
  return leadership.reservations.fence.usedSinceMs + share * options.retentionLeastMs;
}

/**
 * Reservations for runs with a concurrency limit are revoked periodically (see `PERIODIC_SHARE`). Shortly before that,
 * this function pauses slot grants. It revokes early once none of those reservations is left, so no slot is wasted.
 * Returns the end time of the pause, or 0 if there is no pause.
 */
export function holdForRevocation(context: DispatcherContext, state: LeaderState): number {
  const { fence, limited } = state.leadership.reservations;
  const nowMs = context.nowMs();
  const isDue = nowMs >= nextRevocationMs(state, QUIET_SHARE);
  if (isDue) fence.quietUntilMs ??= nowMs + QUIET_MS;
  if (fence.quietUntilMs === null || fence.quietUntilMs <= nowMs) return 0;
  if (isDue && limited.size === 0) moveFence(context, state);
  return fence.quietUntilMs;
}

function moveFence(context: DispatcherContext, state: LeaderState): void {
  const { fence } = state.leadership.reservations;
  assert(fence.revision !== null, 'the fence moves only when the leader record is not being written');
  fence.revision = null;
  fence.usedSinceMs = Infinity;
  writeLeaderRecord(context, state);
}

export function writeLeaderRecord(context: DispatcherContext, { store, leadership }: LeaderState): void {
  const record: LeaderRecord = { node: context.node };
  const transaction = { compare: [leadership.guard], then: [put(KEYS.dispatcher, record)], else: [] };
  transact(context, store, transaction, { kind: 'write-leader-record' });
}

export function leaderRecordSettled(context: DispatcherContext, state: LeaderState, settled: Outcome): void {
  if (settled.kind === 'failed') context.setTimer('leader-record', RETRY_MS, { type: 'write-leader-record' });
  if (settled.kind !== 'done') return;
  observe(context, { type: 'dispatcher-announced', token: state.leadership.token, revision: settled.revision });
  const { fence, limited } = state.leadership.reservations;
  fence.revision = settled.revision;
  fence.quietUntilMs = null;
  // Revoked slots are freed once the watch cache reaches this revision. An idle cluster sends no events, so reload the
  // cache.
  const work = state.store.mirrors.get(MIRRORS.work);
  if (work !== undefined && limited.size > 0) readMirror(context, state.store, work);
}

/**
 * Removes finished reservations from the concurrency counts. A reservation is finished if it was revoked, or if its run
 * appears in `changes`. Call after `countShown`. Returns the limit keys whose count has dropped.
 */
export function forgetShownStarts({ store, leadership }: LeaderState, changes: readonly Change[]): readonly string[] {
  const { fence, limited } = leadership.reservations;
  if (limited.size === 0) return [];
  const shown = changes.map(({ key }) => lastPartOf(key));
  if (fence.revision !== null && mirrorRevision(store, MIRRORS.work) >= fence.revision) {
    // The reservations are ordered oldest first.
    for (const [runId, { fenceRevision }] of limited) {
      if (fenceRevision >= fence.revision) break;
      shown.push(runId);
    }
  }
  const freed: string[] = [];
  for (const runId of shown) {
    const start = limited.get(runId);
    if (start === undefined) continue;
    limited.delete(runId);
    freed.push(...forgetRunning(leadership.counts, [start.key], runId));
  }
  return freed;
}
