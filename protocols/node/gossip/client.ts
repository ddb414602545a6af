import { getOrInsert } from '../../../runtime/collections/lists.js';
import { RequestError, type RequestOptions } from '../../../runtime/node/request-error.js';
import { checkOptions, REQUEST_OPTIONS } from '../../../runtime/node/requests/options.js';
import { abortingOnClose, LinkedController, unlessAborted } from '../../../runtime/node/requests/signals.js';
import type { RunningNode } from '../../../runtime/node/running-node.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { MEMBERSHIP_ACTOR } from '../../gossip/membership/sending.js';
import { viewOf, type MembershipState } from '../../gossip/membership/state.js';

/** One member, as this node sees it. A seed is `unknown` until there is news of it, or it is declared `dead`. */
export type MemberStatus = {
  readonly node: string;
  readonly status: 'unknown' | 'alive' | 'suspect' | 'dead' | 'left';
};

/** The result of `membershipClient`. */
export interface MembershipClient {
  /** Returns the members, including this node, sorted by id. Throws a `RequestError` once the node has stopped. */
  members(): readonly MemberStatus[];
  /**
   * Yields the members immediately, and again whenever they differ. A slow loop gets only the latest list. The loop ends
   * when the node stops, and throws a `RequestError` if the signal aborts.
   */
  changes(options?: Pick<RequestOptions, 'signal'>): AsyncIterableIterator<readonly MemberStatus[]>;
  /** Announces that this node leaves, so that the others need not detect a failure. Call it before `node.stop()`. */
  leave(options?: RequestOptions): Promise<void>;
}

/** One for each node, because the actor never forgets a subscriber. */
const clients = new WeakMap<RunningNode, MembershipClient>();

/** Returns the client for the gossip member that runs on `node`. Throws TypeError if there is none. */
export function membershipClient(node: RunningNode): MembershipClient {
  if (!node.signal.aborted && node.stateOf(MEMBERSHIP_ACTOR, () => true) !== true)
    throw new TypeError(`node ${node.node} has no gossip member; add membershipSpec({ node, seeds }) to its actors`);
  return getOrInsert(clients, node, () => new Client(node));
}

class Client implements MembershipClient {
  readonly #node: RunningNode;
  /** The loops that wait for the next view. */
  readonly #waiting = new Set<() => void>();

  constructor(node: RunningNode) {
    this.#node = node;
    node.connect(() => this.#waiting.forEach((wake) => wake())).ask(MEMBERSHIP_ACTOR, { type: 'subscribe' });
  }

  readonly members: MembershipClient['members'] = () => {
    const { signal } = this.#node;
    if (signal.aborted) throw new RequestError('stopped', (signal.reason as Error).message, false);
    return this.#node.stateOf(MEMBERSHIP_ACTOR, statusesOf) ?? [];
  };

  readonly changes: MembershipClient['changes'] = (options = {}) => {
    checkOptions('changes', options, ['signal']);
    const closed = new AbortController();
    return abortingOnClose(this.#changes(options.signal, closed.signal), closed);
  };

  readonly leave: MembershipClient['leave'] = async (options = {}) => {
    checkOptions('leave', options, REQUEST_OPTIONS);
    const named = { ...options, what: 'leave()' };
    await this.#node.ask(MEMBERSHIP_ACTOR, { type: 'leave' }, named);
  };

  async *#changes(signal: AbortSignal | undefined, closed: AbortSignal): AsyncGenerator<readonly MemberStatus[], void> {
    const ended = new LinkedController(this.#node.signal, signal, closed);
    try {
      for (let last: readonly MemberStatus[] = []; !ended.signal.aborted;) {
        const current = this.members();
        if (plainEqual(current, last)) await this.#nextView(ended.signal);
        else yield structuredClone((last = current));
      }
    } finally {
      ended.unlink();
    }
    if (signal?.aborted === true)
      throw new RequestError('aborted', 'changes() was aborted', false, { cause: signal.reason });
  }

  /** Resolves early if the signal aborts. */
  async #nextView(signal: AbortSignal): Promise<void> {
    let wake = (): void => undefined;
    const woken = new Promise<void>((resolve) => this.#waiting.add((wake = resolve)));
    await unlessAborted(woken, signal).catch(() => undefined);
    this.#waiting.delete(wake);
  }
}

function statusesOf(state: MembershipState): readonly MemberStatus[] {
  return viewOf(state).members.map(({ node, status, incarnation }) => {
    // SWIM presumes that a seed is alive, so that it gets probed. A member that has started has an incarnation above 0.
    const isPresumed = incarnation === 0 && status !== 'dead';
    return { node, status: isPresumed ? 'unknown' : status };
  });
}
