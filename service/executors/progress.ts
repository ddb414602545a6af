import type { Plain } from '../../runtime/schema/data.js';
import { jsonLength, LIMITS, type StoredValue, type ValueTypes } from '../../scheduler/model/index.js';
import { encodeValue, ValueTooLarge } from '../values/encode.js';

/** The limit on a progress value, in JSON characters. It is small because progress is replicated every second. */
export const MAX_PROGRESS_LENGTH = 4_096;

/** Records a heartbeat. If a value is passed, also records it as the attempt's progress. */
export type Beat = (progress?: Plain, types?: ValueTypes) => void;

/** Lets a long-running handler report progress and resume from the progress of an earlier attempt. */
export interface ProgressContext<Checkpoint = Plain> {
  /**
   * Reports progress, and also counts as a heartbeat. Call it as often as you like: the latest value is stored about
   * once a second and when the attempt ends. Throws a TypeError if the value cannot be stored, and a RangeError if it
   * exceeds 4,096 characters of JSON.
   */
  progress(this: void, value: unknown): void;
  /** Signals that the handler is still alive, for a task with a heartbeat timeout. Nothing is stored. */
  readonly heartbeat: () => void;
  /**
   * The last progress value stored by an earlier attempt, or undefined if there is none. The earlier attempt may have
   * got further than this value says.
   */
  readonly checkpoint: Checkpoint | undefined;
}

/** Validates a progress value and returns an encoded copy. See `ProgressContext.progress` for the errors. */
export function encodeProgress(given: unknown): StoredValue {
  try {
    const stored = encodeValue(given, 'progress', LIMITS.storedDepth);
    const length = jsonLength(stored.value) + (stored.types === undefined ? 0 : jsonLength(stored.types));
    if (length <= MAX_PROGRESS_LENGTH) return stored;
    throw tooLong(String(length));
  } catch (error) {
    throw error instanceof ValueTooLarge ? tooLong('too many') : error;
  }
}

function tooLong(length: string): RangeError {
  return new RangeError(
    `progress has ${length} characters of JSON, but the limit is ${MAX_PROGRESS_LENGTH}; store the data elsewhere and report a reference to it`,
  );
}
