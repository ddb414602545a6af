import { addressOf } from '../../runtime/actor/address.js';
import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import { ProcessMessages } from '../../sim/process/messages.js';

export const SUBMITTER_NODE = 'user';
export const SUBMITTER_ACTOR = 'submitter';
export const SUBMITTER = addressOf(SUBMITTER_NODE, SUBMITTER_ACTOR);

/** Without faults, every worker has started by this time. Submissions and clients wait for it. */
export const READY_MS = 4_000;

export const Submissions = messages('submission', {
  /** `call` holds the encoded arguments of `submit()`. The options have a `key`, so the message can be repeated. */
  'submit-run': {
    id: t.int,
    task: t.string,
    call: t.plain,
    /** The signals and the cancellation. Each becomes a request of its own, `atMs` after the run was accepted. */
    followUps: t.optional(t.array(t.object({ id: t.int, atMs: t.int, call: t.plain }))),
    /** Set only in the request for a signal or a cancellation. `call` then holds the signal, or null to cancel. */
    runId: t.optional(t.string),
  },
});
export type SubmitRun = MessageOf<typeof Submissions>;

export const SubmissionReplies = messages('submission', {
  'run-submitted': { id: t.int, runId: t.string },
  /** `isFinal` is false if another worker, or the same worker later, may accept the submission. */
  'run-not-submitted': { id: t.int, reason: t.string, isFinal: t.bool },
});
export type SubmissionReply = MessageOf<typeof SubmissionReplies>;

const Own = messages('application', { 'start-client': {} });

export const ApplicationMessages = combineMessages('application', ProcessMessages, Submissions, Own);
