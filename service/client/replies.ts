import type { SchedulerAnswer } from '../../scheduler/requests/index.js';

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
