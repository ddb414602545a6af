import type { Compare, Operation } from '../../../protocols/coordinator/index.js';
import {
  batchLimit,
  readStore,
  transact,
  type Completed,
  type Settled,
} from '../../../protocols/recipes/client/client.js';
import { addToLane, BATCH_BYTES, rejectSeparated } from '../../../protocols/recipes/client/lanes.js';
import { plainSizeBytes } from '../../../protocols/store/index.js';
import { namespaceOf, qualified } from '../../model/namespaces/names.js';
import { quotaIn } from '../../model/namespaces/quota.js';
import { admissionKey, openKey, quotaKey } from '../../store/keys.js';
import { foundIn, isUnchanged, put } from '../../store/operations.js';
import type { AdmissionQueue, ApiContext, ApiState, QueuedSubmission } from '../state.js';
import type { AdmissionContinuation, CreateContinuation } from '../continuations.js';
import { assert } from '../../../runtime/assert.js';

/** Maximum batch size. It must be the same on all nodes of a cluster. */
const BATCH_MAX = 60;
/** After this many consecutive write conflicts with other nodes, the callers are asked to retry. */
const LOSSES_MAX = 20;

export function queueForAdmission(context: ApiContext, state: ApiState, submission: QueuedSubmission): void {
  const namespace = namespaceOf(submission.continuation.execution.task.id);
  const queue = state.admissions.get(namespace) ?? { namespace, waiting: [], isLimited: false, losses: 0 };
  state.admissions.set(namespace, queue);
  if (queue.waiting.push(submission) === 1) count(context, state, queue);
}

export function countOpen(namespace: string): Operation {
  return { kind: 'range', prefix: openKey(qualified(namespace, '')), limit: 0, countOnly: true };
}

/** Reads the quota. Open runs are counted only if the quota limits them, because etcd counts by visiting every key. */
function count(context: ApiContext, { store }: ApiState, { namespace, isLimited }: AdmissionQueue): void {
  const counts: Operation[] = isLimited ? [{ kind: 'get', key: admissionKey(namespace) }, countOpen(namespace)] : [];
  const continuation: AdmissionContinuation = { kind: 'admission', namespace, step: 'count' };
  readStore(context, store, [{ kind: 'get', key: quotaKey(namespace) }, ...counts], continuation);
}

/** Continues a quota check. Returns one result per finished submission, as if each had been sent separately. */
export function admissionSettled(
  context: ApiContext,
  state: ApiState,
  settled: Settled<AdmissionContinuation>,
): readonly Settled<CreateContinuation>[] {
  const { continuation } = settled;
  const { namespace } = continuation;
  const queue = state.admissions.get(namespace);
  assert(queue !== undefined, 'an admission queue exists while its store request is in flight');
  if (continuation.step === 'count' && settled.kind !== 'failed') {
    admit(context, state, queue, settled);
    return [];
  }
  const batch = continuation.step === 'admit' ? continuation : { size: queue.waiting.length, refusal: null };
  assert(batch.size <= queue.waiting.length, 'a batch stays in its admission queue until it is settled');
  const ends = endBatch(queue, batch, settled);
  if (queue.waiting.length > 0) count(context, state, queue);
  else state.admissions.delete(namespace);
  return ends;
}

function admit(context: ApiContext, state: ApiState, queue: AdmissionQueue, { results }: Completed): void {
  const { namespace } = queue;
  const [quota, admissions] = results.map(foundIn);
  const { open: most } = quotaIn(quota);
  if (most === undefined) {
    state.admissions.delete(namespace);
    for (const part of rejectSeparated(queue.waiting)) addToLane(context, state.store, 'submissions', part);
    return;
  }
  queue.isLimited = true;
  const open = results[2]?.kind === 'range' ? results[2].count : undefined;
  if (open === undefined) return count(context, state, queue);
  const room = most - open;
  const batch = firstBatch(queue.waiting, room > 0 ? Math.min(room, batchLimit(context, BATCH_MAX)) : BATCH_MAX);
  const refusal = room > 0 ? null : quotaExceeded(namespace, open, most);
  const continuation = { kind: 'admission', namespace, step: 'admit', size: batch.length, refusal } as const;
  const parts = rejectSeparated(batch).map(({ transaction }) => ({ kind: 'txn', ...transaction }) as const);
  if (refusal !== null) {
    const duplicateChecks = parts.map((part) => ({ ...part, then: [] }));
    return transact(context, state.store, { compare: [], then: duplicateChecks, else: [] }, continuation);
  }
  const key = admissionKey(namespace);
  const lastVersion = (admissions?.version ?? 0) + Math.floor((room - batch.length) / BATCH_MAX);
  const hasRoom: Compare = { key, target: 'version', operator: '<', operand: lastVersion + 1 };
  const compare = [hasRoom, isUnchanged(quotaKey(namespace), quota?.modRevision ?? 0)];
  transact(context, state.store, { compare, then: [...parts, put(key, {})], else: [] }, continuation);
}

function quotaExceeded(namespace: string, open: number, most: number): string {
  return (
    `namespace ${namespace} has ${open} unfinished ${open === 1 ? 'run' : 'runs'}, and its quota allows ${most}: ` +
    'retry when some have finished, cancel runs that you do not need, or ask the operator to raise the quota'
  );
}

/** Returns the next batch: one or more submissions that all write different keys. */
function firstBatch(waiting: readonly QueuedSubmission[], most: number): readonly QueuedSubmission[] {
  const batch: QueuedSubmission[] = [];
  const written = new Set<string>();
  let bytes = 0;
  for (const submission of waiting.slice(0, most)) {
    const puts = submission.transaction.then.filter((operation) => operation.kind === 'put');
    bytes += plainSizeBytes(puts);
    if (batch.length > 0 && (bytes > BATCH_BYTES || puts.some(({ key }) => written.has(key)))) break;
    for (const { key } of puts) written.add(key);
    batch.push(submission);
  }
  return batch;
}

function endBatch(
  queue: AdmissionQueue,
  { size, refusal }: { readonly size: number; readonly refusal: string | null },
  settled: Settled,
): readonly Settled<CreateContinuation>[] {
  if (settled.kind === 'lost' && ++queue.losses < LOSSES_MAX) return [];
  // The runs may exist despite a conflict. An earlier try of this same batch may have committed and lost its response.
  const mayHaveHappened = queue.losses > 0 || (settled.kind === 'failed' && settled.mayHaveHappened);
  queue.losses = 0;
  return queue.waiting.splice(0, size).flatMap(({ continuation }, position): Settled<CreateContinuation>[] => {
    const result = settled.kind === 'done' ? settled.results[position] : undefined;
    if (settled.kind !== 'done' || result?.kind !== 'txn') {
      const error = settled.kind === 'failed' ? settled.error : 'unavailable';
      return [{ kind: 'failed', continuation, error, mayHaveHappened, left: 0 }];
    }
    const end = { continuation, revision: settled.revision, results: result.results, left: 0 };
    if (!result.succeeded) return [{ kind: 'lost', ...end }];
    if (refusal === null) return [{ kind: 'done', position, ...end }];
    return [{ kind: 'lost', ...end, continuation: { ...continuation, refusal } }];
  });
}
