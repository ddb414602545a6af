import type { AnyAddress } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import { combineMessages, messages, type MessageOf } from '../../runtime/schema/schema.js';
import type { StoreUsage } from '../coordinator/index.js';
import { storeAnswers, storeRequests } from '../lease/index.js';
import type { Outcome, StoreCommand } from '../store/index.js';
import type { Slot } from './markers.js';
import type { ChangeOptions } from './options.js';
import type { CachedOutcomes } from './outcomes.js';

const timers = messages('etcd-timer', { 'attempt-due': {} });

export const changeMessages = combineMessages('etcd-changes', storeRequests, storeAnswers, timers);
export type ChangeMessage = MessageOf<typeof changeMessages>;
export type ChangeContext = Context<ChangeMessage>;

/** The local address of etcd, and the key prefix of this member's markers. */
export type ChangeParams = {
  readonly server: AnyAddress;
  readonly marksPrefix: string;
  readonly options: ChangeOptions;
};

/**
 * The state of the actor that executes writes on etcd. The state need not be durable, because the actor's clients stop
 * when the node stops, and writes in flight take effect at most once.
 */
export interface Changes extends CachedOutcomes {
  readonly params: ChangeParams;
  /** A name that is unique to this start of the actor. It is used in attempt ids. */
  name: string;
  counter: number;
  /** Unused marker keys. The most recently used key is reused first, so that few keys are created. */
  readonly freeSlots: Slot[];
  slotsMade: number;
  /** The writes in flight, by request id. */
  readonly underWay: Map<string, Change>;
  /** In-flight attempts, by attempt id. */
  readonly attempts: Map<string, Attempt>;
  /** etcd's size according to its last response. */
  size: { readonly isFull?: boolean; readonly usage?: StoreUsage };
  /** When the retry timer fires, or undefined if it is not set. */
  ringsAtMs: number | undefined;
}

export type AskedCommand = Extract<StoreCommand, { requestId: string }>;

export interface Attempt {
  readonly requestId: string;
  readonly kind: 'carry-out' | 'call-off' | 'recall';
  /** True on retries. The transaction then writes its marker key even if the branch that runs is read-only. */
  readonly marksAll: boolean;
}

export interface Change {
  readonly command: AskedCommand;
  /** The marker key. Only a transaction has one. */
  readonly slot: Slot | undefined;
  /**
   * A client can request a lease without choosing an id. This field then holds a generated id, so that retries cannot
   * create a second lease. Otherwise it is ''.
   */
  readonly drawnLeaseId: string;
  asker: AnyAddress;
  askedMs: number;
  /** The kind of the next attempt. */
  next: Attempt['kind'];
  sent: number;
  /** Counts the attempts at this write that may still take effect. */
  open: number;
  nextSendMs: number;
  retryAfterMs: number;
  readonly attemptIds: string[];
  /** An error from etcd. The client gets it only when no attempt at the write can take effect any more. */
  refusal: Outcome | undefined;
  /** The branch that took effect and its revision, if the response was lost. */
  happened: { readonly branch: 'then' | 'else'; readonly revision: number } | undefined;
}

export function newChanges(params: ChangeParams): Changes {
  return {
    params,
    name: '',
    counter: 0,
    freeSlots: [],
    slotsMade: 0,
    underWay: new Map(),
    attempts: new Map(),
    outcomes: new Map(),
    largeOutcomes: new Map(),
    largeOutcomeBytes: 0,
    size: {},
    ringsAtMs: undefined,
  };
}
