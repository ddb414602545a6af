import { actor, type Actor } from '../../../runtime/actor/actor.js';
import { addressOf, type AnyAddress } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { combineMessages, messages, type MessageOf } from '../../../runtime/schema/schema.js';
import {
  COORDINATOR_ACTOR,
  coordinatorAnswers,
  type CoordinatorRequest,
} from '../../../protocols/coordinator/index.js';
import { LEASE_STORE_ACTOR, storeAnswers, type StoreRequest } from '../../../protocols/lease/index.js';

export const LEASE_KEEPER = 'keeper';

const understood = combineMessages(
  'lease-keeper',
  messages('lease-keeper', { begin: {}, keep: {} }),
  coordinatorAnswers,
  storeAnswers,
);
type KeeperMessage = MessageOf<typeof understood>;
type KeeperContext = Context<KeeperMessage>;

export type LeaseKeeperParams = {
  readonly ttlMs: number;
  /** The delay between a response and the next keep-alive. */
  readonly everyMs: number;
  /** The retry interval for a keep-alive that got no response. */
  readonly hastyMs: number;
  /** After this many keep-alives, the lease is left to expire and a new one is requested. */
  readonly keepAlives: number;
};
type Params = LeaseKeeperParams & { readonly stores: readonly string[] };

interface KeeperState {
  readonly params: Params;
  /** The current lease, or '' if there is none yet. */
  leaseId: string;
  kept: number;
  /** The number of keep-alives sent since the last response. */
  tries: number;
  attempt: number;
  /** The server that responded last, or '' if no primary is known. */
  leading: AnyAddress | '';
}

const GRANT_MS = 2000;
/** The primary normally responds faster than this. After this timeout, assume that it has lost leadership. */
const PRIMARY_TIMEOUT_MS = 40;
/** After this many fast retries, the client assumes that it is partitioned and backs off. */
const FAST_RETRIES_MAX = 150;
const LAZY_TIMES = 20;

/**
 * A client that talks directly to the servers of a replicated store, as a gateway would. It requests a lease and sends
 * keep-alives to the primary. If no server responds, the client retries on all servers every few milliseconds, so that
 * a new primary gets a keep-alive as soon as it is elected. The client emits `keeper-told-gone` when a server reports
 * that the lease is gone.
 */
export const leaseKeeper: Actor<KeeperState, KeeperMessage, Params> = actor(understood, {
  init: (params: Params): KeeperState => ({ params, leaseId: '', kept: 0, tries: 0, attempt: 0, leading: '' }),
  start: (context, state) => requestLease(context, state),
  on: {
    begin: (context, state) => requestLease(context, state),
    keep: (context, state) => keep(context, state),
    'lease-granted'(context, state, { leaseId }) {
      state.leaseId = leaseId;
      keep(context, state);
    },
    failed: (context) => later(context, 'begin', GRANT_MS),
    'store-kept'(context, state, { leaseId }) {
      state.leading = context.sender;
      // Ignore duplicate responses caused by retries.
      if (leaseId !== state.leaseId || state.tries === 0) return;
      state.tries = 0;
      state.kept += 1;
      later(context, state.kept < state.params.keepAlives ? 'keep' : 'begin', state.params.everyMs);
    },
    'store-elsewhere'(context, state) {
      if (state.leading !== context.sender) return;
      state.leading = '';
      if (state.tries > 0) keep(context, state);
    },
    'store-lease-gone'(context, state, { leaseId }) {
      context.observe({ type: 'keeper-told-gone', leaseId });
      if (leaseId === state.leaseId) requestLease(context, state);
    },
  },
  signals: {
    askTimedOut: (context, state) => requestLease(context, state),
  },
});

function requestLease(context: KeeperContext, state: KeeperState): void {
  Object.assign(state, { leaseId: '', kept: 0, tries: 0 });
  context.cancelTimer(TIMER);
  const { ttlMs } = state.params;
  const request: CoordinatorRequest = { type: 'lease-grant', requestId: `keeper ${context.uniqueId()}`, ttlMs };
  context.ask(addressOf(context.node, COORDINATOR_ACTOR), request, { timeoutMs: GRANT_MS });
}

/** Sends a keep-alive to the known primary, or to all servers if none is known. */
function keep(context: KeeperContext, state: KeeperState): void {
  const { params, leaseId } = state;
  if (state.tries > 0) state.leading = '';
  state.tries += 1;
  state.attempt += 1;
  const message: StoreRequest = { type: 'store-keep-alive', leaseId, attempt: state.attempt };
  const asked = state.leading === '' ? params.stores.map(storeOf) : [state.leading];
  for (const store of asked) context.send(store, message);
  const hurryMs = state.tries > FAST_RETRIES_MAX ? params.hastyMs * LAZY_TIMES : params.hastyMs;
  later(context, 'keep', state.leading === '' ? hurryMs : PRIMARY_TIMEOUT_MS);
}

function storeOf(node: string): AnyAddress {
  return addressOf(node, LEASE_STORE_ACTOR);
}

const TIMER = 'next';

function later(context: KeeperContext, type: 'begin' | 'keep', delayMs: number): void {
  context.setTimer(TIMER, delayMs, { type });
}

/** Returns the lease id of a `keeper-told-gone` observation, or undefined for any other record. */
export function keeperLeaseGone({ actor: path, observation }: ObservedRecord): string | undefined {
  if (path !== LEASE_KEEPER || observation.type !== 'keeper-told-gone') return undefined;
  return String(observation['leaseId']);
}
