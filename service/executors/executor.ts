import { setImmediate } from '../../runtime/node/real-time.js';
import { PERMANENT_FAILURE, type AttemptResult, type WorkInput } from '../../scheduler/model/index.js';
import { withoutSecrets } from '../process/error-secrets.js';
import type { Beat } from './progress.js';
import type { AttemptOutput } from './run-logger.js';

/** Runs attempts of one kind of task, such as shell commands or functions. */
export interface Executor {
  /** Starts an attempt. Calls `done` once, asynchronously, unless the attempt is cancelled first. */
  run(input: WorkInput, done: (result: AttemptResult) => void, beat: Beat, output?: AttemptOutput): RunningWork;
}

export interface RunningWork {
  /** True while the work waits for its thread, and so cannot have had an effect. */
  isUnstarted?: boolean;
  /** Stops the work on a best-effort basis. The caller no longer waits for `done`. */
  cancel(): void;
  /** Kills the work immediately, because this process is about to exit. */
  kill(): void;
  /** Called on timeout. Stops the work like `cancel`, then calls `done` with the reason and the output so far. */
  expire(reason: string): void;
  /** After `cancel`, resolves when the work stops or its grace period ends. Absent if `cancel` acts immediately. */
  stopped?(): Promise<unknown>;
  /** Resolves when the work has finished. Only for functions, which cannot be killed and may outlast `stopped()`. */
  settled?(): Promise<unknown>;
}

/** Fails an attempt without starting its work, so the attempt definitely has no effect. */
export function rejectWork(error: string, done: (result: AttemptResult) => void): RunningWork {
  setImmediate(() => done({ ok: false, error, mayHaveHappened: false }));
  return { cancel: () => undefined, kill: () => undefined, expire: () => undefined };
}

/** Like `rejectWork`, for a failure that no retry on any node could fix. */
export function rejectWorkPermanently(error: string, done: (result: AttemptResult) => void): RunningWork {
  return rejectWork(error, (result) => done(result.ok ? result : { ...result, classes: [PERMANENT_FAILURE] }));
}

/** Headers that identify the attempt and let the server deduplicate retries. */
export function attemptHeaders(input: WorkInput): Readonly<Record<string, string>> {
  return {
    'idempotency-key': input.idempotencyKey ?? input.executionId,
    'orrery-task': input.taskId,
    'orrery-execution': input.executionId,
    'orrery-attempt': String(input.attempt),
    'orrery-fencing-token': String(input.fencingToken),
    ...(input.shard && {
      'orrery-shard-index': String(input.shard.index),
      'orrery-shard-count': String(input.shard.count),
    }),
  };
}

const REASON_LENGTH = 300;
const OUTPUT_LENGTH = 4_000;
const CUT = '[earlier output truncated]\n';

/**
 * Formats the detail of a failed attempt: the reason on the first line, then the tail of the output. The output is
 * omitted if the reason already ends with it. The detail is logged and stored, so credentials are removed.
 */
export function formatFailure(reason: string, output: string): string {
  const line = withoutSecrets(reason)
    .trim()
    .replace(/\s*\n\s*/g, ' ')
    .slice(0, REASON_LENGTH);
  const written = withoutSecrets(output).trimEnd();
  if (line.endsWith(written)) return line.toWellFormed();
  const end = written.length <= OUTPUT_LENGTH ? written : `${CUT}${written.slice(-OUTPUT_LENGTH)}`;
  return `${line}\n${end}`.toWellFormed();
}

export function overdueReason({ timeoutMs }: WorkInput): string {
  return `took longer than ${timeoutMs} ms`;
}
