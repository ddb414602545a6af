import type { Plain } from '../../runtime/schema/data.js';
import { randomStream } from '../../runtime/random.js';
import { PERMANENT_FAILURE } from '../model/retry/failure-classes.js';
import type { TaskDefinition } from '../model/task.js';
import { namedWorkOf, workNameOf, type NamedWork } from '../model/work-names.js';
import { reasonOf } from '../model/run/run.js';
import { attemptsSpent } from '../model/run/hand-over.js';
import type { RunRecord } from '../model/run/records.js';

/** The expected outcome of an attempt, unless it times out first. */
export interface ExpectedAttempt {
  readonly durationMs: number;
  readonly outcome: 'succeeded' | 'failed' | 'timed-out';
  readonly reason: string;
  readonly classes: readonly string[];
  readonly result: Plain;
}

/** A user's override for a task or step: it succeeds after this long, regardless of its history. */
export interface StatedWork {
  readonly durationMs: number;
  /** Overrides the results of the recorded runs. */
  readonly result?: Plain;
}

/** Predicts the duration and outcome of attempts from recorded runs. */
export class RecordedWork {
  /** Steps for which the user gave a duration but no result. Only steps whose result affects later steps are listed. */
  readonly unanswered: string[] = [];
  readonly #named: ReadonlyMap<string, NamedWork>;
  /** By task or step name, the attempts of each recorded run. */
  readonly #courses = new Map<string, (readonly ExpectedAttempt[])[]>();

  constructor(
    tasks: readonly TaskDefinition[],
    history: readonly RunRecord[],
    stated: ReadonlyMap<string, StatedWork> = new Map(),
  ) {
    this.#named = new Map(tasks.flatMap(namedWorkOf).map((work) => [work.name, work]));
    for (const run of history.toSorted((a, b) => (a.executionId < b.executionId ? -1 : 1))) {
      const name = workNameOf(run.task.id, this.#named);
      const course = courseOf(run);
      if (course.length === 0) continue;
      if (!this.#courses.has(name)) this.#courses.set(name, []);
      this.#courses.get(name)!.push(course);
    }
    for (const [name, { durationMs, result: said }] of stated) {
      const recorded = (this.#courses.get(name) ?? []).flat().filter(({ outcome }) => outcome === 'succeeded');
      const known = said === undefined ? recorded.map(({ result }) => result) : [said];
      if (known.length === 0 && this.#named.get(name)?.decides === true) this.unanswered.push(name);
      const success = { durationMs, outcome: 'succeeded', reason: '', classes: [] } as const;
      this.#courses.set(
        name,
        (known.length === 0 ? [null] : known).map((result) => [{ ...success, result }]),
      );
    }
  }

  /** Names of the tasks and steps that have no recorded runs and fall back on their `simulate` block. */
  get unrecorded(): readonly string[] {
    return [...this.#named.keys()].filter((name) => !this.#courses.has(name));
  }

  /**
   * Predicts an attempt by replaying a recorded run. The run id selects the recording, so two forecasts differ only if
   * their inputs differ.
   */
  attemptOf({ executionId, task, attempt }: RunRecord): ExpectedAttempt {
    const name = workNameOf(task.id, this.#named);
    const draw = (low: number, high: number): number =>
      low === high ? low : randomStream(executionId).between(low, high);
    const courses = this.#courses.get(name);
    if (courses !== undefined) {
      const course = courses[draw(0, courses.length - 1)]!;
      return course[Math.min(attempt, course.length) - 1]!;
    }
    const { minDurationMs, maxDurationMs, exitCode, failFirst } = task.simulate;
    return {
      durationMs: draw(minDurationMs, maxDurationMs),
      outcome: exitCode !== 0 || attempt <= failFirst ? 'failed' : 'succeeded',
      reason: '',
      classes: [String(Math.max(1, exitCode))],
      result: this.#named.get(name)?.sampleResult ?? null,
    };
  }
}

/**
 * Returns the attempts of a recorded run, for replay. Attempts that were cancelled or lost their worker are left out.
 */
function courseOf(run: RunRecord): readonly ExpectedAttempt[] {
  const { state, history, task, result } = run;
  if ((state !== 'SUCCEEDED' && state !== 'FAILED') || task.executor.kind === 'workflow') return [];
  const wasGivenUp = state === 'FAILED' && attemptsSpent(run) < task.retry.maxAttempts;
  return history.flatMap((attempt) => {
    const { outcome, startedMs, endedMs } = attempt;
    if (outcome === 'lost' || outcome === 'cancelled' || outcome === 'handed-over') return [];
    const classes = wasGivenUp && attempt === history.at(-1) ? [PERMANENT_FAILURE] : [];
    return [{ durationMs: Math.max(0, endedMs - startedMs), outcome, reason: reasonOf(attempt), classes, result }];
  });
}
