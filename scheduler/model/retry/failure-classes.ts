import { LIMITS } from '../limits.js';
import type { Retry } from '../task.js';

/*
 * A failure class is an exit code (`64`), a response status (`404`, `4xx`), or an error's name or code (`TypeError`,
 * `ECONNRESET`). The executor reports the classes of a failure, and the task sets how each class is retried.
 */

/** Failures of this class are never retried, regardless of the task's settings. */
export const PERMANENT_FAILURE = 'PermanentFailure';

/**
 * The syntax of an exit code, status or error name in `retry`. It rejects values that could never match: `4XX`, `40x`,
 * ranges, and the outcomes `timed-out` and `lost`, which are always retried.
 */
export const FAILURE_CLASS = /^(?!(\d(\d[xX]|X[xX]|xX|[xX])|\d+(-|\.\.)\d+|timed-out|lost)$)[\w.-]{1,64}$/;
export const CLASSES_FORM = `a list of up to ${LIMITS.failureClasses} exit codes, statuses or error names, such as [64, 4xx, TypeError]; ranges, "timed-out" and "lost" are not allowed`;

/** The fields of `retry` that list exit codes, statuses or error names. */
export const RETRY_TIMES = ['never', 'later', 'atOnce'] as const;
export type RetryTime = (typeof RETRY_TIMES)[number];

/** When a failure is retried. The most specific match wins, so `later: [429]` overrides `never: [4xx]`. */
export function retryTimeOf(retry: Retry, classes: readonly string[]): RetryTime {
  if (classes.includes(PERMANENT_FAILURE)) return 'never';
  for (const name of classes) {
    const time = RETRY_TIMES.find((one) => retry[one]?.includes(name));
    if (time !== undefined) return time;
  }
  return 'later';
}

export function areClasses(names: readonly string[]): boolean {
  return names.length <= LIMITS.failureClasses && names.every((name) => FAILURE_CLASS.test(name));
}

export function validateClasses(field: string, names: readonly string[]): string | undefined {
  return areClasses(names) ? undefined : `${field}: write ${CLASSES_FORM}`;
}

/** A class in two lists would get only the first list's treatment. */
export function validateDistinctClasses(retry: Pick<Retry, RetryTime>): string | undefined {
  const names = RETRY_TIMES.flatMap((time) => [...new Set([retry[time] ?? []].flat())]);
  const repeated = names.find((name, index) => names.indexOf(name) < index);
  return repeated === undefined ? undefined : `${repeated} is in two of never, later and immediately; keep it in one`;
}
