import { jsonLength, LIMITS, type Amendment, type AttemptResult } from '../../../scheduler/model/index.js';
import { thrownDetail, thrownText } from '../../process/user-code.js';
import { encodeValue } from '../../values/encode.js';
import { formatFailure } from '../executor.js';
import { adviceOfError, deniesEffect, mayLeaveRequest } from '../retry-advice.js';
import { resultOfSnooze } from './snooze.js';

type Failure = Extract<AttemptResult, { ok: false }>;

/** Thrown by a function that decides its own result: a durable function, or a function in a worker thread. */
export class ClassifiedFailure extends Error {
  readonly #result: Failure;

  constructor(result: Failure) {
    super(result.error.split('\n', 1)[0]);
    this.#result = result;
  }

  /** Returns the failure if `thrown` is a ClassifiedFailure. Unlike `instanceof`, this cannot trigger a proxy trap. */
  static resultIn(thrown: unknown): Failure | undefined {
    return typeof thrown === 'object' && thrown !== null && #result in thrown ? thrown.#result : undefined;
  }
}

/** Throw this instead of calling a handler. The run gets the amendment, and starts again without using an attempt. */
export function amending(amendment: Amendment): ClassifiedFailure {
  return new ClassifiedFailure({ ok: false, error: 'amended', mayHaveHappened: false, snoozeMs: 0, amendment });
}

export function failure(reason: string, detail = ''): Failure {
  return { ok: false, error: formatFailure(reason, detail), mayHaveHappened: true };
}

export function resultOfError(thrown: unknown): AttemptResult {
  return (
    ClassifiedFailure.resultIn(thrown) ??
    resultOfSnooze(thrown) ?? {
      ...failure(thrownText(thrown), thrownDetail(thrown)),
      mayHaveHappened: !deniesEffect(thrown),
      ...(mayLeaveRequest(thrown) && { isCutOff: true }),
      ...adviceOfError(thrown),
    }
  );
}

/** The result for a function whose thread crashed. The function's side effects may have happened. */
export function resultOfCrash(reason: string): Failure {
  return failure(`ended by a thread crash: ${reason}`);
}

/**
 * Encodes a copy of a function's return value. The function has already done its work, so a value that cannot be stored
 * does not fail the attempt. It is replaced by `{ notKept: reason }`.
 */
export function resultOfReturnValue(returned: unknown, isOpaque = false): AttemptResult {
  const snooze = resultOfSnooze(returned);
  if (snooze !== undefined) return snooze;
  try {
    return { ok: true, ...encodeValue(returned, 'result', LIMITS.storedDepth, { isOpaque }) };
  } catch (error) {
    return notKept(thrownText(error));
  }
}

/** Applies the limit of gossip. */
export function withinShortLimit(result: AttemptResult): AttemptResult {
  if (!result.ok) return result;
  const length = jsonLength(result.value) + (result.types === undefined ? 0 : jsonLength(result.types));
  if (length <= LIMITS.shortValueLength) return result;
  return notKept(`the result has ${length} characters of JSON; at most ${LIMITS.shortValueLength} can be stored`);
}

function notKept(reason: string): AttemptResult {
  return { ok: true, value: { notKept: formatFailure(reason, '') } };
}
