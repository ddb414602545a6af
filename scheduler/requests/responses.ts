import type { Settled } from '../../protocols/recipes/client/client.js';
import type { Context, ReplyTo } from '../../runtime/actor/context.js';
import { t } from '../../runtime/schema/schema.js';
import { observe } from '../observations.js';
import type { SchedulerAnswer } from './messages.js';
import type { SubmittedMany } from './batch.js';

/** Where to send the response. It is passed along with store requests and forwarded requests. */
export type Caller = { readonly replyTo: ReplyTo; readonly inBatch?: InBatch; load?: Load };
export type Submitter = Caller & { readonly submissionId: string };

/** A submission's place in a `submit-many` request. All of the request's submissions share one `responses` object. */
export type InBatch = {
  readonly index: number;
  readonly responses: {
    missing: number;
    /** The handler's options have changed how the runs get their ids, so the client cannot derive them. */
    readonly hasOtherIds: boolean;
    readonly others: SubmittedMany['others'][number][];
  };
};

/** A submission's share of the bytes that are on their way to the store. The response releases it. */
export type Load = { bytes: number; readonly inFlight: { bytes: number } };

export function releaseLoad({ load }: Caller): void {
  if (load === undefined) return;
  load.inFlight.bytes -= load.bytes;
  load.bytes = 0;
}

/** The API actor adds this field when it forwards a request to another local actor. */
export const forwardedFields = { replyTo: t.object({ to: t.string, toIncarnation: t.int, questionId: t.int }) };

type Responder = Pick<Context<never>, 'answer' | 'observe'>;
type Failure = Pick<Extract<Settled, { kind: 'failed' }>, 'error' | 'mayHaveHappened' | 'detail'>;

export function callerOf(context: Pick<Context<never>, 'replyTo'>): Caller {
  return { replyTo: context.replyTo() };
}

/** If `caller` is a store request that was made for a submission, the response ends that submission. */
export function respond(
  context: Responder,
  caller: Caller & { readonly submission?: Caller },
  answer: SchedulerAnswer,
): void {
  if (caller.submission !== undefined) return respond(context, caller.submission, answer);
  const { replyTo, inBatch } = caller;
  releaseLoad(caller);
  if (inBatch === undefined) return context.answer(replyTo, answer);
  const { index, responses } = inBatch;
  if (answer.type !== 'accepted' || answer.isDuplicate || responses.hasOtherIds)
    responses.others.push({ index, answer });
  if (--responses.missing > 0) return;
  const response: SubmittedMany = { type: 'submitted-many', others: responses.others };
  context.answer(replyTo, response);
}

/** Rejects a request that is not a submission. The caller does not retry. */
export function reject(context: Responder, caller: Caller, reason: string): void {
  respond(context, caller, { type: 'rejected', submissionId: '', reason });
}

export function rejectSubmission(
  context: Responder,
  caller: Submitter,
  reason: string,
  marks: { readonly isOverQuota?: true } = {},
): void {
  const { submissionId } = caller;
  observe(context, { type: 'task-rejected', submissionId: submissionId.slice(0, 128), reason, ...marks });
  respond(context, caller, { type: 'rejected', submissionId, reason });
}

/** Reports a failed store request. A submission that the store refused is rejected, because a retry would not help. */
export function fail(context: Responder, caller: Caller | Submitter, failure: Failure): void {
  const { error, mayHaveHappened, detail } = failure;
  if (detail !== undefined && 'submissionId' in caller) {
    return rejectSubmission(context, caller, `the cluster's store refused this task: ${detail}`);
  }
  respond(context, caller, { type: 'scheduler-failed', error, mayHaveHappened });
}

/** Responds that the request had no effect. Clients retry after a short delay. */
export function askToRetry(context: Responder, caller: Caller): void {
  fail(context, caller, { error: 'unavailable', mayHaveHappened: false });
}
