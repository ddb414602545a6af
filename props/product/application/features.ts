// A seed concentrates on a few features. It draws jobs until they use one, and aims its faults at their steps.
import { reusesKeys, type Job, type Program, type Statement, type TaskSpec, type Work } from './application.js';
import type { ProductObservation } from './observations.js';
import type { Feature } from './themes.js';

interface Focus {
  isUsedBy(job: Job, task: TaskSpec): boolean;
  /** The observations that come in the middle of the feature's work. */
  readonly midpoints: readonly ProductObservation['type'][];
}

function statementsOf({ statements }: Pick<Program, 'statements'>): Statement[] {
  return statements.flatMap((one) => [
    one,
    ...statementsOf({ statements: 'branches' in one ? one.branches : 'body' in one ? [one.body] : [] }),
  ]);
}

function workOf(program: Program): Work[] {
  return [...program.work, ...statementsOf(program).flatMap((one) => ('work' in one ? one.work : []))];
}

function has({ program }: Job, ...kinds: readonly Statement['kind'][]): boolean {
  return statementsOf(program).some(({ kind }) => kinds.includes(kind));
}

export const FOCUS: Readonly<Record<Feature, Focus>> = {
  handlers: {
    isUsedBy: ({ program }, { kind }) =>
      kind !== 'workflow' && program.work.some((one) => one.behaviour !== 'succeeds'),
    midpoints: ['work-started', 'work-ended'],
  },
  bursts: {
    isUsedBy: ({ story }) => story.kind === 'burst' || story.kind === 'shards',
    midpoints: ['submission-in-flight', 'work-ended'],
  },
  keys: {
    isUsedBy: ({ story }, task) => story.kind === 'duplicates' || reusesKeys(task),
    midpoints: ['submission-in-flight'],
  },
  order: {
    isUsedBy: ({ options }) => options.orderKey !== undefined,
    midpoints: ['submission-in-flight', 'work-ended'],
  },
  schedules: { isUsedBy: ({ story }) => story.kind === 'schedule', midpoints: ['change-in-flight', 'work-started'] },
  cancellation: { isUsedBy: ({ story }) => story.kind === 'cancel', midpoints: ['change-in-flight', 'effect'] },
  repairs: {
    isUsedBy: ({ program, story }) => program.repairs > 0 || story.kind === 'repeat',
    midpoints: ['change-in-flight', 'effect'],
  },
  workflows: { isUsedBy: (_job, { kind }) => kind === 'workflow', midpoints: ['work-ended', 'effect'] },
  signals: { isUsedBy: (job) => has(job, 'wait'), midpoints: ['change-in-flight', 'wait-reached', 'signal-read'] },
  children: { isUsedBy: (job) => has(job, 'call', 'submit'), midpoints: ['work-started', 'work-ended'] },
  replays: {
    isUsedBy: (job) => has(job, 'values', 'race', 'try', 'loop', 'continue'),
    midpoints: ['value-seen', 'effect'],
  },
  patches: { isUsedBy: (job) => has(job, 'patch'), midpoints: ['effect'] },
  compensation: {
    isUsedBy: (job) =>
      statementsOf(job.program).some((one) => 'undo' in one) &&
      (job.story.kind === 'cancel' ||
        has(job, 'throw') ||
        workOf(job.program).some(({ behaviour }) => ['rejects', 'lingers', 'broken'].includes(behaviour))),
    midpoints: ['undo-started', 'effect'],
  },
  logs: { isUsedBy: ({ program }) => workOf(program).some(({ lines }) => lines > 0), midpoints: ['work-ended'] },
  'large-values': {
    isUsedBy: ({ program, signals }) =>
      [program.input, ...workOf(program).map(({ result }) => result), ...signals.map(({ payload }) => payload)].some(
        ({ size }) => size > 1_000,
      ),
    midpoints: ['submission-in-flight', 'work-ended'],
  },
};
