import type { SchedulerAnswer } from '../../scheduler/requests/index.js';

export interface RequestFailure {
  readonly ok: false;
  readonly error: string;
  /** True if the request may have taken effect despite the failure. */
  readonly mayHaveHappened: boolean;
  /** Set if sending the request again, or to another member, would not help. */
  readonly refusal?: 'unauthorized' | 'forbidden' | 'invalid' | undefined;
}

export type SchedulerReply = { readonly ok: true; readonly result: SchedulerAnswer } | RequestFailure;
