import { t, type Infer } from '../../runtime/schema/schema.js';
import {
  compareType,
  coordinatorErrorType,
  operationResultType,
  operationType,
  type CoordinatorError,
  type OperationResult,
} from '../coordinator/index.js';

/**
 * The commands that change a store, as stored in its log. A command with an empty `requestId` is never deduplicated. A
 * keep-alive is not a command, because lease deadlines are tracked outside the store. The server that tracks them
 * issues `lease-expire` when a deadline passes.
 */
export const storeCommandType = t.variants({
  txn: {
    requestId: t.string,
    compare: t.array(compareType),
    then: t.array(operationType),
    else: t.array(operationType),
  },
  /** If `leaseId` is absent or '', the store generates one. */
  'lease-grant': { requestId: t.string, ttlMs: t.int, leaseId: t.optional(t.string) },
  'lease-revoke': { requestId: t.string, leaseId: t.string },
  'lease-expire': { leaseId: t.string },
  /** Moves the store's revision up to `revision`, without an event. Only the store issues it; see `skipToClock`. */
  'skip-revisions': { revision: t.int },
  /** Discards the history before `revision`. Reads and watches at earlier revisions then fail with `compacted`. */
  compact: { requestId: t.string, revision: t.int },
});
export type StoreCommand = Infer<typeof storeCommandType>;
export type Transaction = Extract<StoreCommand, { kind: 'txn' }>;

/**
 * The outcome of a command. A failed command changed nothing.
 *
 * Do not reword the `detail` of a failure. Raft hashes outcomes into its `stateHash`, so replicas that run different
 * releases must produce the same strings.
 */
export const outcomeType = t.variants({
  /** `revision` is the transaction's new revision, or the store's current one if it changed nothing. */
  'txn-done': { succeeded: t.bool, revision: t.int, results: t.array(operationResultType) },
  'lease-granted': { leaseId: t.string, ttlMs: t.int },
  'lease-ended': { leaseId: t.string },
  compacted: { revision: t.int },
  failed: { error: coordinatorErrorType, detail: t.string },
});
export type Outcome = Infer<typeof outcomeType>;

export function failed(error: CoordinatorError, detail: string): Extract<Outcome, { kind: 'failed' }> {
  return { kind: 'failed', error, detail };
}

/** The usual results of writes. They are shared, because a transaction can have hundreds of them. */
export const PUT_RESULT: OperationResult = Object.freeze({ kind: 'put' });
export const DELETED_ONE: OperationResult = Object.freeze({ kind: 'delete', deleted: 1 });
