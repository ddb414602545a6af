import type { Crash } from '../rollouts/choice.js';
import { coordinatorAnswers } from '../../protocols/coordinator/index.js';
import { storeTimers } from '../../protocols/recipes/client/client.js';
import type { Context } from '../../runtime/actor/context.js';
import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import { timeUpdates } from '../clock/cluster-time-user.js';
import type { LostAttempt } from '../observations.js';
import type { Reading } from '../store/pages.js';
import { slotRequests } from './reservation/protocol.js';

const dispatcherTimers = messages('dispatcher', {
  'dispatch-now': {},
  'answer-slot-questions': {},
  'resign-now': {},
  'take-back-now': {},
  'campaign-now': {},
  'read-ahead': {},
  'write-leader-record': {},
  'store-breakers': {},
  'watch-queues': {},
  'poll-room': {},
  'release-limit': { limitKey: t.string },
  'read-queue': { queue: t.string },
});

export const dispatcherMessages = combineMessages(
  'dispatcher',
  dispatcherTimers,
  slotRequests,
  timeUpdates,
  storeTimers,
  coordinatorAnswers,
);
export type DispatcherMessage = MessageOf<typeof dispatcherMessages>;
export type DispatcherContext = Context<DispatcherMessage>;

/** The data that the dispatcher attaches to a store request and gets back with the result. */
export type Continuation =
  | AssignContinuation
  | ReclaimContinuation
  | QueueContinuation
  | OutcomeContinuation
  | RoomContinuation
  | { readonly kind: 'read-ahead'; readonly reading: Reading }
  | { readonly kind: 'store-breakers'; readonly open: readonly string[] }
  | { readonly kind: 'read-breakers' | 'write-leader-record' }
  | { readonly kind: 'expire-rate' | 'refile' };

/** `queue` is the queue that the run was taken from, or '' for none. */
export type AssignContinuation = {
  readonly kind: 'assign' | 'set-aside';
  readonly executionId: string;
  readonly queue: string;
};

/** `lost` describes the attempt of a missing worker. It is absent if that attempt was already cancelled. */
export type ReclaimContinuation = {
  readonly kind: 'reclaim';
  readonly key: string;
  readonly lost?: LostAttempt;
  /** `id` names the worker's session and the version. */
  readonly crash?: { readonly id: string; readonly message: Crash };
};

export type RoomContinuation = { readonly kind: 'room'; readonly step: 'measure' | 'write' | 'search' };

export type QueueContinuation =
  /** One page of a scan over all queues. The scan is abandoned if the watch `watchId` ends. */
  | { readonly kind: 'read-queues'; readonly from: string; readonly watchId: string }
  /** A page of the one queue that contains the key `from`. */
  | { readonly kind: 'read-queue'; readonly from: string };

export type OutcomeContinuation = {
  readonly kind: 'read-outcome';
  readonly executionId: string;
  readonly attempt: number;
  /** How often the run had snoozed before this attempt started. */
  readonly snoozes?: number;
  readonly limitKey: string;
  readonly triesLeft: number;
};
