import { messages, t, type Infer, type MessageOf } from '../../runtime/schema/schema.js';
import { offerType } from './routing/offer.js';
import { journalCallType, journalReplyType } from './durable/protocol.js';

/** The path of the runner: the worker actor that runs attempts assigned by the dispatcher. */
export const RUNNER_ACTOR = 'runner';

/** The path of the worker actor that claims attempts itself, in a cluster without a dispatcher. */
export const WORKER_ACTOR = 'worker';

/** The path of the actor that holds the sessions of remote workers. */
export const SESSIONS_ACTOR = 'sessions';

/** The path of the actor that advances workflows. */
export const CONDUCTOR_ACTOR = 'conductor';

/** The names of remote workers start with this character, which no node id contains. */
export const REMOTE_PREFIX = '@';

export function isRemoteWorker(name: string): boolean {
  return name.startsWith(REMOTE_PREFIX);
}

export const runnerRequests = messages('runner-request', {
  /** Stops accepting new attempts. Idempotent. Reply: `attempts-left`. */
  drain: {},
  /** Sets the number of slots, unless the runner is draining. Running attempts continue. Reply: `runner-figures`. */
  'offer-slots': { slots: t.int },
  /** Publishes the labels, queues and task types to accept. Running attempts continue. Reply: `runner-figures`. */
  'offer-work': { offer: offerType },
  /** A standalone node has gained peers, so its attempts now depend on the worker's lease. Reply: `runner-figures`. */
  'peers-added': {},
  /** Requests the worker's statistics. Reply: `runner-figures`. */
  'tell-figures': {},
  /** A liveness probe from the dispatcher. The runner sends back `probe-answered`. */
  probe: { probeId: t.string },
  /** Requests the worker's peak slot usage. Reply: `runner-load`. */
  'tell-load': {},
  /** Progress from a running attempt. No reply. */
  progress: { executionId: t.string, token: t.int, value: t.plain, types: t.optional(t.plain) },
  /** Calls from the attempts of durable runs. The runner sends `journal-replies` to the sender as they complete. */
  'journal-calls': { calls: t.array(journalCallType) },
});
export type RunnerRequest = MessageOf<typeof runnerRequests>;

export const journalReplies = messages('journal-reply', { 'journal-replies': { replies: t.array(journalReplyType) } });
export type JournalReplies = MessageOf<typeof journalReplies>;

/** How long attempts waited to start, in cluster time. Each field is a total over the life of the process. */
const delaysType = t.object({
  /** From the attempt's due time to its start. */
  sinceDueMs: t.int,
  /** From the attempt's assignment to its start. */
  sinceGivenMs: t.int,
});
export type Delays = Infer<typeof delaysType>;

export const runnerAnswers = messages('runner-answer', {
  'attempts-left': {
    /** The number of assigned attempts whose outcome is not stored yet. */
    count: t.int,
    /**
     * True once no more attempts can arrive. The store shows zero slots for this worker, and all earlier assignments
     * have been received.
     */
    isClosed: t.bool,
  },
  'runner-figures': { slots: t.int, prefetch: t.int, leaseLeftMs: t.int, delays: delaysType },
  /** The peak number of busy slots since the previous `tell-load`, and the cluster time. */
  'runner-load': { busySlots: t.int, timeMs: t.int },
});
export type RunnerAnswer<Type> = Extract<MessageOf<typeof runnerAnswers>, { type: Type }>;

export const stepHints = messages('step-hint', {
  /** From a worker to the conductor of its own node: a report that writes this workflow event is about to be sent. */
  'step-ending': { executionId: t.string, event: t.plain },
});
export type StepHint = MessageOf<typeof stepHints>;
