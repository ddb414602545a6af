// A seed concentrates on a few features. It draws jobs until they use one, and aims its faults at their steps.
import { reusesKeys, type Job, type Program, type Statement, type TaskSpec, type Work } from './application.js';
import type { ProductObservation } from './observations.js';
import type { Feature } from './themes.js';
import type { ValueSpec } from './values.js';

interface Focus {
  isUsedBy(job: Job, task: TaskSpec): boolean;
  /** The observations that come in the middle of the feature's work, where a fault does the most harm. */
  readonly faultTriggers: readonly ProductObservation['type'][];
}

/** All statements, including the nested ones. */
function statementsOf({ statements }: Pick<Program, 'statements'>): Statement[] {
  return statements.flatMap((statement) => [statement, ...statementsOf({ statements: nestedIn(statement) })]);
}

function nestedIn(statement: Statement): readonly Statement[] {
  if ('branches' in statement) return statement.branches;
  return 'body' in statement ? [statement.body] : [];
}

function workOf(program: Program): Work[] {
  return [...program.work, ...statementsOf(program).flatMap((one) => ('work' in one ? one.work : []))];
}

function hasStatement({ program }: Job, ...kinds: readonly Statement['kind'][]): boolean {
  return statementsOf(program).some(({ kind }) => kinds.includes(kind));
}

function endsUnsuccessfully(job: Job): boolean {
  if (job.story.kind === 'cancel' || hasStatement(job, 'throw')) return true;
  return workOf(job.program).some(({ behaviour }) => ['rejects', 'lingers', 'broken'].includes(behaviour));
}

function valuesOf({ program, signals }: Job): ValueSpec[] {
  return [program.input, ...workOf(program).map(({ result }) => result), ...signals.map(({ payload }) => payload)];
}

/** For each feature: how to recognise a job that uses it, and when to inject faults. */
export const FOCUS: Readonly<Record<Feature, Focus>> = {
  handlers: {
    isUsedBy: ({ program }, { kind }) =>
      kind !== 'workflow' && program.work.some((one) => one.behaviour !== 'succeeds'),
    faultTriggers: ['work-started', 'work-ended'],
  },
  bursts: {
    isUsedBy: ({ story }) => story.kind === 'burst' || story.kind === 'shards',
    faultTriggers: ['submission-in-flight', 'work-ended'],
  },
  keys: {
    isUsedBy: ({ story }, task) => story.kind === 'duplicates' || reusesKeys(task),
    faultTriggers: ['submission-in-flight'],
  },
  order: {
    isUsedBy: ({ options }) => options.orderKey !== undefined,
    faultTriggers: ['submission-in-flight', 'work-ended'],
  },
  schedules: {
    isUsedBy: ({ story }) => story.kind === 'schedule',
    faultTriggers: ['change-in-flight', 'work-started'],
  },
  cancellation: { isUsedBy: ({ story }) => story.kind === 'cancel', faultTriggers: ['change-in-flight', 'effect'] },
  repairs: {
    isUsedBy: ({ program, story }) => program.repairs > 0 || story.kind === 'repeat',
    faultTriggers: ['change-in-flight', 'effect'],
  },
  workflows: { isUsedBy: (_job, { kind }) => kind === 'workflow', faultTriggers: ['work-ended', 'effect'] },
  signals: {
    isUsedBy: (job) => hasStatement(job, 'wait'),
    faultTriggers: ['change-in-flight', 'wait-reached', 'signal-read'],
  },
  children: { isUsedBy: (job) => hasStatement(job, 'call', 'submit'), faultTriggers: ['work-started', 'work-ended'] },
  replays: {
    isUsedBy: (job) => hasStatement(job, 'values', 'race', 'try', 'loop', 'continue'),
    faultTriggers: ['value-seen', 'effect'],
  },
  patches: { isUsedBy: (job) => hasStatement(job, 'patch'), faultTriggers: ['effect'] },
  compensation: {
    isUsedBy: (job) => statementsOf(job.program).some((one) => 'undo' in one) && endsUnsuccessfully(job),
    faultTriggers: ['undo-started', 'effect'],
  },
  logs: { isUsedBy: ({ program }) => workOf(program).some(({ lines }) => lines > 0), faultTriggers: ['work-ended'] },
  'large-values': {
    isUsedBy: (job) => valuesOf(job).some(({ size }) => size > 1_000),
    faultTriggers: ['submission-in-flight', 'work-ended'],
  },
};
