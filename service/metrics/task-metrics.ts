import type { AttemptOutcome } from '../../scheduler/index.js';
import { taskIdOf } from '../../scheduler/model/index.js';
import type { ScrapedMetrics } from './scraped-metrics.js';

/** The label of all tasks beyond the cap. It is not a valid task id. */
const OTHER = '(other)';

type Tally = { succeeded: number; failed: number; seconds: number };

/** Counts this node's attempts by task. A step counts under its workflow. The first `maxTasks` tasks get a label. */
export class TaskMetrics {
  readonly #tallies = new Map<string, Tally>();

  constructor(
    metrics: ScrapedMetrics,
    private readonly maxTasks: number,
  ) {
    const counter = (name: string, help: string, field: keyof Tally): void => {
      const read = () => Object.fromEntries([...this.#tallies].map(([task, tally]) => [task, tally[field]]));
      metrics.counter(name, help, read, 'task');
    };
    counter('orrery_task_attempts_succeeded_total', 'Attempts that succeeded on this node, by task.', 'succeeded');
    counter('orrery_task_attempts_failed_total', 'Attempts that failed, timed out or were lost, by task.', 'failed');
    counter('orrery_task_success_seconds_total', 'Total duration of the attempts that succeeded, by task.', 'seconds');
  }

  count(runId: string, outcome: AttemptOutcome, seconds: number): void {
    const tally = this.#tallyOf(taskIdOf(runId));
    if (outcome === 'succeeded') {
      tally.succeeded++;
      tally.seconds += seconds;
    } else if (outcome !== 'cancelled' && outcome !== 'handed-over') tally.failed++;
  }

  #tallyOf(task: string): Tally {
    const known = this.#tallies.get(task);
    if (known !== undefined) return known;
    if (task !== OTHER && this.#tallies.size >= this.maxTasks) return this.#tallyOf(OTHER);
    const tally = { succeeded: 0, failed: 0, seconds: 0 };
    this.#tallies.set(task, tally);
    return tally;
  }
}
