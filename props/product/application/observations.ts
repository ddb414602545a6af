// The observations that the application and its users report. The properties see nothing from inside the scheduler.
import { observe } from '../../../sim/process/observe.js';
import { describe } from './values.js';
import type { Release, Work } from './application.js';
import type { Log } from '../../../service/log/log.js';

/** A process exits with this code when it wants to be started again. */
export const RESTART_CODE = 75;

/** A side effect of the work `path`, with its idempotency key and its fencing token. */
export type Effect = { readonly path: string; readonly key: string; readonly token: number };

export type ProductObservation =
  /** `id` identifies one call of a handler or step. `run` is the path of the run that makes the call. */
  | ({
      type: 'work-started';
      id: string;
      run: string;
      task: string;
      attempt: number;
      lines: number;
      lineLength: number;
      hasUndo: boolean;
      behaviour: Work['behaviour'];
    } & Effect)
  | { type: 'work-ended'; id: string; outcome: 'returned' | 'threw' | 'postponed' | 'aborted' }
  /** A request to a service that ignores repeated idempotency keys. With a database, only the rows in PostgreSQL count. */
  | ({ type: 'effect' } & Effect)
  /** A durable function saw a value that must be the same in every replay. */
  | { type: 'value-seen'; path: string; value: string; isInput: boolean }
  /** A durable function started a sleep or wait of `ms`, or that time ran out. Only a timed-out wait has `signal`. */
  | { type: 'wait-reached' | 'wait-elapsed'; path: string; ms: number; signal?: string }
  | { type: 'signal-read'; path: string; signal: string }
  /** The operator starts to restart the hosts with this release. */
  | { type: 'deploy-started'; release: Release }
  /** A durable function's task ran as a plain handler, in the release `plain`. */
  | { type: 'plain-handler-called'; path: string }
  | { type: 'event-emitted'; event: string; runId: string; attempt: number; result: string }
  /** An `onFailure` notification arrived, with the idempotency key `key`. */
  | { type: 'alerted'; runId: string; key: string }
  | { type: 'logged'; level: string; message: string; runId: string; fields: string }
  | { type: 'mismatch' | 'uncaught' | 'exercise-failed'; message: string }
  /** These only trigger faults. */
  | { type: 'submission-in-flight' | 'change-in-flight' | 'procedure-in-flight' | 'undo-started' }
  /** A call of the library has ended. */
  | { type: 'called'; call: string; path: string; tookMs: number; failure: typeof NO_FAILURE | Failure; value: unknown }
  /** A relay's query, which took `tookMs`, has returned the rows of these runs. */
  | { type: 'rows-read'; runIds: readonly string[]; tookMs: number }
  | {
      type: 'phase';
      phase: 'hosts-up' | 'backup' | 'restored' | 'archive-deleted' | 'proxy-down' | 'audit' | 'audited';
    }
  /** Relates the wall clock, in which the scheduler records times, to the time of the simulation. */
  | { type: 'clock-read'; wallMs: number }
  /** Ends the simulation. `unfinished` is empty unless the user gave up waiting. */
  | { type: 'user-finished'; unfinished: readonly string[] };

/**
 * How a call failed. `rejected` and `unavailable` promise that it had no effect, and `unknown` does not. `unexpected`
 * is an undocumented error. `not-durable` is the rejection of a signal with that code.
 */
export type Failure = 'rejected' | 'not-durable' | 'unavailable' | 'unknown' | 'unexpected';

/** The `failure` of a call that succeeded. Replies and observations are JSON, which has no undefined. */
export const NO_FAILURE = '';

export const report: (observation: ProductObservation) => void = observe;

export const reportLog: Log = (level, message, fields = {}) =>
  report({ type: 'logged', level, message, runId: String(fields['execution'] ?? ''), fields: JSON.stringify(fields) });

/** Reports a `mismatch` unless the two values are equal. That violates the property `values-arrive-intact`. */
export function compare(subject: string, actual: unknown, expected: unknown): void {
  const got = describe(actual);
  const wanted = describe(expected);
  if (got !== wanted) report({ type: 'mismatch', message: `${subject} is ${got}, but should be ${wanted}` });
}
