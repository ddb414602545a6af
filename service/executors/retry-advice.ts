import type { IncomingMessage } from 'node:http';
import { FAILURE_CLASS, LIMITS, PERMANENT_FAILURE, type RetryAdvice } from '../../scheduler/model/index.js';

/** The asctime format, such as `Sun Nov  6 08:49:37 1994`. It is the only HTTP date format in which GMT is implicit. */
const ASCTIME = /^\w{3} \w{3} [ \d]\d \d\d:\d\d:\d\d \d{4}$/;

/** Extracts retry hints. Retry rules match the error's `code`, class and `name`. `retryAfterMs` sets the delay. */
export function adviceOfError(thrown: unknown): RetryAdvice {
  try {
    const { code, name, retryAfterMs } = thrown as Error & { code?: unknown; retryAfterMs?: unknown };
    const inherited = classesOf(thrown);
    const names = [code, ...(inherited.includes(name) ? [] : [name]), ...inherited].map((one) => String(one ?? ''));
    const classes = [...new Set(names)].filter((one) => FAILURE_CLASS.test(one));
    return { ...(classes.length === 0 ? {} : { classes }), ...waitOf(retryAfterMs) };
  } catch {
    // User code can throw any value, including one whose getters throw.
    return {};
  }
}

/**
 * Whether user code has said that it had no effect, by throwing `PermanentFailure`. No other error proves that. Even a
 * refused connection may be the function's second request.
 */
export function deniesEffect(thrown: unknown): boolean {
  try {
    return (thrown as Error).name === PERMANENT_FAILURE || classesOf(thrown).includes(PERMANENT_FAILURE);
  } catch {
    return false;
  }
}

/**
 * Whether a request may still be in progress after this error. Only a client error status proves that it has ended.
 * Any other error may stand for a timeout that the application has caught.
 */
export function mayLeaveRequest(thrown: unknown): boolean {
  if (deniesEffect(thrown)) return false;
  try {
    const status = [thrown as Statuses, (thrown as { response?: Statuses }).response]
      .flatMap((one) => [one?.status, one?.statusCode])
      .find((one) => typeof one === 'number');
    // A body can break off after 200. A server that gives up on another sends 5xx.
    return status === undefined || status < 400 || status >= 499 || TRY_LATER.has(status);
  } catch {
    return true;
  }
}

/** A client that repeats its own requests can get these while an earlier request is still in progress. */
const TRY_LATER: ReadonlySet<number> = new Set([408, 409, 423, 425, 429]);

type Statuses = { readonly status?: unknown; readonly statusCode?: unknown };

/** The class names in a value's prototype chain, most derived first, excluding Object. */
function classesOf(value: unknown, depthLeft = 16): readonly string[] {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null || Object.getPrototypeOf(prototype) === null || depthLeft === 0) return [];
  return [prototype.constructor.name, ...classesOf(prototype, depthLeft - 1)];
}

/** Extracts retry hints. Retry rules match the HTTP status. `retry-after` sets the delay (RFC 9110, section 10.2.3). */
export function adviceOfResponse({
  statusCode,
  headers,
}: Pick<IncomingMessage, 'statusCode' | 'headers'>): RetryAdvice {
  const status = String(statusCode);
  const after = headers['retry-after'] ?? '';
  const waitMs = /^\d+(\.\d+)?$/.test(after) ? Math.ceil(1000 * Number(after)) : timeMsOf(after) - Date.now();
  return { classes: [status, `${status[0]}xx`], ...waitOf(waitMs) };
}

/** Returns NaN if the string is not an HTTP date. */
function timeMsOf(text: string): number {
  if (ASCTIME.test(text)) return Date.parse(`${text} GMT`);
  return text.endsWith('GMT') ? Date.parse(text) : NaN;
}

export function waitOf(waitMs: unknown): RetryAdvice {
  return typeof waitMs === 'number' && waitMs > 0 ? { retryAfterMs: Math.min(waitMs, LIMITS.backoffMs) } : {};
}
