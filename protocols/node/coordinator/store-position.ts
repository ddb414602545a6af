import { COORDINATOR_ACTOR, requestIdAfter, UNKNOWN_POSITION } from '../../coordinator/index.js';
import type { RunningNode } from '../../../runtime/node/running-node.js';
import { withoutEffect, type AttemptOptions } from '../../../runtime/node/requests/retry.js';
import { isLateRefusal } from '../write-once.js';
import { askOnce, hasRemoteStore, newRequestId } from './requests.js';

/** The field with the store's position in the state of a lease, Raft or gossip coordinator, in that order. */
interface CoordinatorState {
  readonly storePosition?: number | null;
  readonly applied?: number;
  readonly replica?: { readonly revision: number };
}

/** A remote store's position is used for this long. With an old one, the store would refuse a write as late. */
const FRESH_MS = 100;

/** Makes request ids with the store's position, so that the store can refuse a late retry. See `isLate`. */
export class StorePosition {
  readonly #isRemote: boolean;
  #refreshedMs = -Infinity;

  constructor(private readonly node: RunningNode) {
    this.#isRemote = hasRemoteStore(node);
  }

  /** Call this after each reply to a write, because the reply has brought the position. */
  markFresh(): void {
    this.#refreshedMs = performance.now();
  }

  /** Returns a promise only if it must ask a remote store first. */
  newRequestId(attempt: AttemptOptions): string | Promise<string> {
    const isStale = this.#isRemote && performance.now() - this.#refreshedMs > FRESH_MS;
    return isStale ? this.#refresh(attempt).then(() => this.#idFromState()) : this.#idFromState();
  }

  /**
   * Brings this node's replica up to date with a linearizable read. The replica can then answer or refuse a retry itself,
   * which a Raft leader of release 0.5.0 might apply again. Returns what is left of the attempt.
   */
  async catchUp(attempt: AttemptOptions): Promise<AttemptOptions> {
    if (this.#isRemote) return attempt;
    const deadlineMs = performance.now() + attempt.timeoutMs;
    await askOnce(this.node, { type: 'read', operations: [] }, attempt).catch(withoutEffect);
    return { ...attempt, timeoutMs: Math.max(0, Math.ceil(deadlineMs - performance.now())) };
  }

  /** A lease store of release 0.5.0 reports no position. Use 0 then, so that an upgraded store refuses the id once it has forgotten any request. */
  #idFromState(): string {
    const position = this.node.stateOf(
      COORDINATOR_ACTOR,
      ({ storePosition, applied, replica }: CoordinatorState) => storePosition ?? applied ?? replica?.revision,
    );
    return requestIdAfter(position ?? 0, newRequestId());
  }

  /** Sends an empty transaction that the store refuses with its position, without writing to its disk. */
  async #refresh(attempt: AttemptOptions): Promise<void> {
    const requestId = requestIdAfter(UNKNOWN_POSITION, newRequestId());
    await askOnce(this.node, { type: 'txn', requestId, compare: [], then: [], else: [] }, attempt).catch(
      (error: unknown) => (isLateRefusal(error) ? undefined : withoutEffect(error)),
    );
    this.markFresh();
  }
}
