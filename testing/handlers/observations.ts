import { observationReader } from '../../runtime/actor/observation.js';
import type { Attempt } from '../../scheduler/index.js';
import type { StoredValue, RunState } from '../../scheduler/model/index.js';

/** The stored record of a run or a workflow step that has ended. */
export type RunEnded = {
  readonly type: 'run-ended';
  readonly runId: string;
  readonly task: string;
  readonly state: RunState;
  readonly input?: StoredValue;
  readonly result?: StoredValue;
  readonly undo?: 'UNDONE' | 'UNDO_FAILED';
  readonly attempts: readonly Attempt[];
};

type HandlerCall = { readonly runId: string; readonly attempt: number };

/** The observations that a simulation of handlers adds to those of the scheduler and of the user's programs. */
export type HandlerObservation =
  | RunEnded
  | { readonly type: 'scheduler-started' }
  | ({ readonly type: 'handler-started'; readonly task: string } & HandlerCall)
  | ({ readonly type: 'handler-returned' | 'handler-threw' } & HandlerCall)
  /** A worker took a step while a handler was running. This is the trigger of every fault. */
  | { readonly type: 'handler-step' }
  | { readonly type: 'submission-accepted'; readonly runId: string }
  | { readonly type: 'submission-rejected'; readonly task: string; readonly reason: string }
  /** Emitted periodically, so that properties can notice that nothing happens any more. */
  | { readonly type: 'time-passed' };

export const handlerObservation = observationReader<HandlerObservation>();
