import { isSubmissionKey, KEY_FORM } from '../../model/limits.js';
import { debounceOrderKey, type TaskDefinition } from '../../model/task.js';

/** A validation error. `field` is the stored name of the field. */
export interface FlowError {
  readonly field: keyof TaskDefinition;
  readonly reason: string;
}

const ONLY_NOW = 'applies only to a submission that is due immediately; remove it, or remove the delay or the schedule';

/** Validates the fields for fairness, order and debounce. The reasons suit both a definitions file and the library. */
export function validateFlow(task: TaskDefinition): FlowError | undefined {
  const { schedule, fairnessKey, fairnessWeight, orderKey, debounceMs, debounceMaxWaitMs } = task;
  if (fairnessKey !== undefined && !isSubmissionKey(fairnessKey))
    return { field: 'fairnessKey', reason: `use ${KEY_FORM}` };
  if (fairnessWeight !== undefined && fairnessKey === undefined)
    return { field: 'fairnessWeight', reason: 'is the weight of a fairness key, but there is none; add "fairnessKey"' };
  if (orderKey !== undefined && !isSubmissionKey(orderKey)) return { field: 'orderKey', reason: `use ${KEY_FORM}` };
  if (orderKey !== undefined && schedule.kind !== 'now') return { field: 'orderKey', reason: ONLY_NOW };
  if (debounceMs !== undefined) {
    const reason = validateDebounce(task);
    return reason === undefined ? undefined : { field: 'debounceMs', reason };
  }
  if (debounceMaxWaitMs === undefined) return undefined;
  return {
    field: 'debounceMaxWaitMs',
    reason: 'caps the wait of a debounced task; add a debounce period or remove it',
  };
}

function validateDebounce(task: TaskDefinition): string | undefined {
  const { schedule, orderKey, dedupeForMs, dedupeWhileOpen } = task;
  if (schedule.kind !== 'now') return ONLY_NOW;
  if (orderKey !== undefined && orderKey !== debounceOrderKey(task))
    return 'cannot be combined with "orderKey"; the debounced runs of a key already run one at a time, in order';
  if (dedupeForMs === undefined && dedupeWhileOpen !== true) return undefined;
  return 'holds the key until the run starts, so no other option may say how long the key is held; remove one of them';
}
