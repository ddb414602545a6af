import type { Claim } from './claim.js';
import { ask, askOnce, isLeaseGone, newRequestId } from './requests.js';

/**
 * The holder considers its lease lost this share of the TTL before the store does. That allows for clock drift, and
 * gives the work time to stop.
 */
const MARGIN = 0.1;
/** A lease is renewed after this share of its TTL. */
const RENEW_AFTER = 1 / 4;
/**
 * While a renewal is unanswered, another is sent after each such share of the TTL. A renewal that went to a dead leader
 * fails only after seconds.
 */
export const RENEW_AGAIN_AFTER = 1 / 16;
const REVOKE_MAX_MS = 5000;

/**
 * Grants a lease and renews it until the claim is released. The claim is lost before the store can expire the lease:
 * the deadline counts from when the last acknowledged request was sent, and the store counts from when it arrived.
 */
export async function keepLease(claim: Claim): Promise<string> {
  const { node, what, ttlMs } = claim;
  // Count from before the first try. The request may be resent, and the reply can belong to any of the tries.
  let renewedMs = performance.now();
  const extend = deadlineKeeper(claim);
  extend(renewedMs);
  // If a late retry grants a second lease, the first has no keys, and expires.
  const { leaseId } = await ask(node, what, { type: 'lease-grant', requestId: newRequestId(), ttlMs }, claim.waiting);
  claim.onRelease(() => {
    const revoke = { type: 'lease-revoke', requestId: newRequestId(), leaseId } as const;
    return ask(node, what, revoke, { timeoutMs: Math.min(ttlMs, REVOKE_MAX_MS) });
  });
  const renewAt = alarm(claim.ended, () => {
    if (claim.isOverdue) return;
    const sentMs = performance.now();
    renewAt(sentMs + ttlMs * RENEW_AGAIN_AFTER);
    askOnce(node, { type: 'lease-keep-alive', leaseId }, { timeoutMs: ttlMs }).then(
      () => {
        renewedMs = Math.max(renewedMs, sentMs);
        extend(renewedMs);
        // The reply to an old renewal does not replace the next try.
        if (performance.now() < renewedMs + ttlMs * RENEW_AFTER) renewAt(renewedMs + ttlMs * RENEW_AFTER);
      },
      (error: unknown) => {
        if (isLeaseGone(error)) claim.lose('the store has ended its lease');
      },
    );
  });
  renewAt(renewedMs + ttlMs * RENEW_AFTER);
  return leaseId;
}

/** Returns a function that moves the claim's deadline to one TTL, less the margin, after `sentMs`. */
function deadlineKeeper(claim: Claim): (sentMs: number) => void {
  const arm = alarm(claim.ended, () => claim.loseIfOverdue());
  return (sentMs) => {
    // An acknowledgement that comes after the deadline must not revive the lease of a holder that has given up.
    if (claim.isOverdue) return;
    claim.deadlineMs = sentMs + claim.ttlMs * (1 - MARGIN);
    arm(claim.deadlineMs);
  };
}

/** Returns a function that sets or moves the time, by `performance.now()`, at which `ring` is called once. */
function alarm(ended: AbortSignal, ring: () => void): (dueMs: number) => void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const set = (dueMs: number): void => {
    clearTimeout(timer);
    if (ended.aborted) return;
    const leftMs = dueMs - performance.now();
    // A timer can fire early, so it measures again.
    if (leftMs <= 0) ring();
    else timer = setTimeout(() => set(dueMs), Math.ceil(leftMs));
  };
  ended.addEventListener('abort', () => clearTimeout(timer), { once: true });
  return set;
}
