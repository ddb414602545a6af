import { required } from '../../../runtime/assert.js';
import { NEVER_LATE, requestIdAfter, type KeyValue } from '../../coordinator/index.js';
import type { Claim, Right } from './claim.js';
import { keepLease, RENEW_AGAIN_AFTER } from './lease.js';
import { ask, isLeaseGone, newRequestId, readPrefix } from './requests.js';
import { sleep } from '../../../runtime/node/requests/signals.js';
import { eventsFrom } from './watch.js';

/** How often a waiter reads the queue if it cannot watch it, for example at the coordinator's limit of watches. */
const POLL_MS = 250;

/**
 * Takes a lock as etcd's client does. Each waiter puts a key with its lease under `prefix`, and the oldest key holds the
 * lock. Waiters are therefore served in order, and the key's create revision is a fencing token.
 */
export async function acquireLock(claim: Claim, prefix: string): Promise<Right> {
  const { node, what, waiting, signal, ttlMs } = claim;
  const leaseId = await keepLease(claim);
  const key = prefix + leaseId;
  // A late repeat is harmless: it leaves the key's create revision as it is, or fails because the lease has ended.
  const put = { kind: 'put', key, value: node.node, leaseId } as const;
  const requestId = requestIdAfter(NEVER_LATE, newRequestId());
  await ask(node, what, { type: 'txn', requestId, compare: [], then: [put], else: [] }, waiting).catch(
    (error: unknown) => {
      if (isLeaseGone(error)) claim.lose('the store has ended its lease');
      throw error;
    },
  );
  const { createRevision: token } = await reachFront(claim, prefix, key);
  // Wait for a renewal if little of the lease is left, as after an outage. The work would otherwise be aborted as soon
  // as it starts.
  const leftMs = (): number => required(claim.deadlineMs, "the lease's deadline") - performance.now();
  while (leftMs() < ttlMs / 4) await sleep(ttlMs * RENEW_AGAIN_AFTER, signal);
  return { token, guard: [{ key, target: 'create', operator: '=', operand: token }] };
}

/** Waits until `key` is the oldest under the prefix, and returns its entry. */
async function reachFront(claim: Claim, prefix: string, key: string): Promise<KeyValue> {
  for (;;) {
    claim.signal.throwIfAborted();
    const { revision, entries } = await readPrefix(claim.node, prefix, claim.waiting);
    const own = entries.find((entry) => entry.key === key);
    if (own === undefined) claim.lose('its key in the store was deleted');
    else if (entries.every(({ createRevision }) => createRevision >= own.createRevision)) return own;
    else await nextDeletion(claim, prefix, revision + 1).catch(() => sleep(POLL_MS, claim.signal));
  }
}

async function nextDeletion({ node, signal }: Claim, prefix: string, fromRevision: number): Promise<void> {
  for await (const { kind } of eventsFrom(node, prefix, fromRevision, signal)) if (kind === 'delete') return;
}
