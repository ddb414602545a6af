import type { WorkInput } from '../../scheduler/worker/work-input.js';
import { LogSampler } from '../node/log-sampler.js';
import type { Log } from '../node/log.js';

/** The first line names the error, and the end has what was written last: `orrery task show` has more of it. */
const FIRST_LINE_LENGTH = 300;
const REASON_LENGTH = 1_000;
const TOLD_IN_10_S = 10;

/** Tells of attempts that failed on this node. */
export class FailureLog {
  readonly #sampler = new LogSampler(TOLD_IN_10_S, (_kind, count) =>
    this.log('warn', 'more-attempts-failed', { count, remedy: 'orrery task list --state failed' }),
  );

  constructor(private readonly log: Log) {}

  attemptFailed({ taskId, executionId, attempt }: WorkInput, reason: string): void {
    if (!this.#sampler.passes('attempt-failed')) return;
    this.log('warn', 'attempt-failed', {
      task: taskId,
      execution: executionId,
      attempt,
      reason: withinLength(reason),
    });
  }

  /** Tells what is left. */
  close(): void {
    this.#sampler.flush();
  }
}

function withinLength(reason: string): string {
  if (reason.length <= REASON_LENGTH) return reason;
  const [firstLine = ''] = reason.split('\n', 1);
  const first = firstLine.slice(0, FIRST_LINE_LENGTH);
  return `${first}\n…\n${reason.slice(first.length).slice(first.length - REASON_LENGTH)}`;
}
