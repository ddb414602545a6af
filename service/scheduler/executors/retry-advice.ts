import type { IncomingMessage } from 'node:http';
import { FAILURE_CLASS } from '../../../scheduler/definitions/failure-classes.js';
import { LIMITS } from '../../../scheduler/definitions/limits.js';
import type { RetryAdvice } from '../../../scheduler/store/retry.js';

/** What an error says by its `code`, its class, its `name` and its `retryAfterMs`. */
export function adviceOfError(thrown: unknown): RetryAdvice {
  try {
    const { code, name, retryAfterMs } = thrown as Error & { code?: unknown; retryAfterMs?: unknown };
    const inherited = classesOf(thrown);
    const names = [code, ...(inherited.includes(name) ? [] : [name]), ...inherited].map((one) => String(one ?? ''));
    const classes = [...new Set(names)].filter((one) => FAILURE_CLASS.test(one));
    return { ...(classes.length === 0 ? {} : { classes }), ...waitOf(retryAfterMs) };
  } catch {
    // Users throw anything, also what throws again when it is looked at.
    return {};
  }
}

/** Its own first, and without Object. */
function classesOf(value: unknown, depthLeft = 16): readonly string[] {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null || Object.getPrototypeOf(prototype) === null || depthLeft === 0) return [];
  return [prototype.constructor.name, ...classesOf(prototype, depthLeft - 1)];
}

/** What an answer says by its status and by `retry-after`, which holds seconds or a date (RFC 9110, section 10.2.3). */
export function adviceOfAnswer({ statusCode, headers }: Pick<IncomingMessage, 'statusCode' | 'headers'>): RetryAdvice {
  const status = String(statusCode);
  const after = headers['retry-after'] ?? '';
  const waitMs = /^\d+$/.test(after) ? 1000 * Number(after) : after.endsWith('GMT') && Date.parse(after) - Date.now();
  return { classes: [status, `${status[0]}xx`], ...waitOf(waitMs) };
}

export function waitOf(waitMs: unknown): RetryAdvice {
  return typeof waitMs === 'number' && waitMs > 0 ? { retryAfterMs: Math.min(waitMs, LIMITS.backoffMs) } : {};
}
