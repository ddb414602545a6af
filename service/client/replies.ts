import type { SchedulerAnswer, SchedulerRequest } from '../../scheduler/requests/index.js';

/** The timeout of a request. The scheduler times out sooner, so callers get its more specific error. */
export const REQUEST_TIMEOUT_MS = 20_000;

export interface RequestFailure {
  readonly ok: false;
  readonly error: string;
  /** True if the request may have taken effect despite the failure. */
  readonly mayHaveHappened: boolean;
  /** Set if sending the request again, or to another member, would not help. */
  readonly refusal?: 'unauthorized' | 'forbidden' | 'invalid' | undefined;
}

export type SchedulerReply = { readonly ok: true; readonly result: SchedulerAnswer } | RequestFailure;

export type AskScheduler = (request: SchedulerRequest) => Promise<SchedulerReply>;
export type AnswerOf<Type> = Extract<SchedulerAnswer, { type: Type }>;

export function failure(error: string, mayHaveHappened = false): RequestFailure {
  return { ok: false, error, mayHaveHappened };
}

export function resultOf<Type extends SchedulerAnswer['type']>(
  reply: SchedulerReply,
  type: Type,
): AnswerOf<Type> | undefined {
  return reply.ok && reply.result.type === type ? (reply.result as AnswerOf<Type>) : undefined;
}
