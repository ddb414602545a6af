import { observationReader } from '../../runtime/actor/observation.js';
import type { Attempt } from '../../scheduler/index.js';
import type { RunState } from '../../scheduler/model/index.js';

/** The stored record of a run that has ended. Times are cluster time. */
export type ExecutionEnded = {
  readonly type: 'execution-ended';
  readonly executionId: string;
  readonly state: RunState;
  readonly taskId: string;
  readonly undo: 'UNDONE' | 'UNDO_FAILED' | null;
  readonly dueMs: number;
  readonly endedMs: number;
  readonly timeoutMs: number;
  readonly isWorkflow: boolean;
  readonly attempts: readonly Attempt[];
};

/** Observations about a user's tasks, emitted by the test actors around the simulated cluster. */
export type TaskObservation =
  | ExecutionEnded
  | { readonly type: 'definition-accepted'; readonly executionId: string }
  | { readonly type: 'definition-refused'; readonly taskId: string; readonly reason: string }
  /** `hadEffect` says whether the attempt performed its simulated side effect. */
  | { readonly type: 'work-ended'; readonly executionId: string; readonly attempt: number; readonly hadEffect: boolean }
  /** Emitted every second once the cluster has recovered from its faults. */
  | { readonly type: 'calm-second' };

export const taskObservation = observationReader<TaskObservation>();
