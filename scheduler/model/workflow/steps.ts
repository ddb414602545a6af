import { t, type Infer, type InferFields } from '../../../runtime/schema/schema.js';
import { nestedType } from '../limits.js';
import { stepRunId } from '../run/ids.js';

/**
 * - `PENDING`: a step that this one depends on has not ended.
 * - `RUNNING`: the step's run, or a run nested in it, is open.
 * - `SKIPPED`: the step's condition did not hold.
 * - `UNREACHED`: a step that this one depends on did not succeed.
 */
const stepStateType = t.oneOf('PENDING', 'RUNNING', 'SUCCEEDED', 'FAILED', 'CANCELLED', 'SKIPPED', 'UNREACHED');
export type StepState = Infer<typeof stepStateType>;

const endFields = {
  state: stepStateType,
  /** The result, if the step succeeded. A result that is too long to pass on is replaced by `{ notKept }`. */
  result: t.plain,
  resultTypes: t.optional(t.plain),
  /** Why the step did not succeed, or '' if it did. */
  reason: t.string,
  /** The step did not succeed but may have had its side effect. */
  isUncertain: t.optional(t.bool),
  /** The request of an attempt may still be on its way, for example after a timeout. Only a saga's steps have this. */
  isCutOff: t.optional(t.bool),
  /** An attempt did not stop within the grace period, and may outlast the compensation. */
  isStillRunning: t.optional(t.bool),
  /** The step, or one inside it, is past a point of no return, `hasKeptEffects`, or has failed to compensate itself. */
  keepsEffects: t.optional(t.bool),
};

/** The outcome of a step, as later steps see it. */
export const stepEndType = t.object(endFields);
export type StepEnd = Infer<typeof stepEndType>;

/** The state of a step's compensation. */
const undoRunType = t.object({
  executionId: t.string,
  state: stepStateType,
  reason: t.string,
  /** When it ended, if one of its attempts was cut off. */
  cutOffMs: t.optional(t.int),
});

/** The outcomes that a step can read, by step id. */
export type StepOutcomes = ReadonlyMap<string, StepEnd>;

/** Identifies a shard. `index` is from 0 to `count - 1`. */
export const shardType = t.object({ index: t.int, count: t.int });
export type Shard = Infer<typeof shardType>;

const branchFields = {
  ...endFields,
  /** For a sub-workflow, this summarises the compensations of its steps and has no run id. */
  undo: t.optional(undoRunType),
  /** Set for a sub-workflow that has started. */
  deadlineMs: t.optional(t.int),
  /** Why this branch is being cancelled while the workflow continues: its deadline passed, or its worker left. */
  stopping: t.optional(t.oneOf('deadline', 'left')),
};

/** A step or element in the tree of a workflow run. It has `steps` if it is a sub-workflow. */
export type Branch = InferFields<typeof branchFields> & { readonly steps?: readonly StepRun[] };

const elementFields = {
  /** For a broadcast: the node that this element runs on. */
  node: t.optional(t.string),
  /** When the broadcast will stop waiting for the worker on `node`. Set only while that worker is missing. */
  awaitedUntilMs: t.optional(t.int),
};

/** The state of a step for one list element, one shard or one broadcast worker. */
export type ElementRun = Branch & InferFields<typeof elementFields>;

const stepFields = {
  id: t.string,
  /**
   * The id of the step's run, or '' if it has none yet. When a workflow is retried, reused steps keep their old ids.
   */
  executionId: t.string,
  startedMs: t.int,
  endedMs: t.int,
  /** For a step with an `undo` in a retry: the key of an earlier run's attempt, which was not compensated. */
  usedKey: t.optional(t.string),
  /** Set if this step was generated at run time from an earlier step's result. */
  planned: t.optional(
    t.object({
      use: t.string,
      after: t.array(t.string),
      element: t.optional(t.plain),
      elementTypes: t.optional(t.plain),
    }),
  ),
};

/** The state of a step in a workflow run. Times are in cluster time, and 0 means not yet. */
export type StepRun = Branch &
  InferFields<typeof stepFields> & {
    /**
     * The state of each fan-out element, in order. The list is kept as long as any element is running, or may be
     * retried or compensated.
     */
    readonly elements?: readonly ElementRun[];
  };

export const stepRunType = nestedType<StepRun>((steps) => {
  const branch = { ...branchFields, steps: t.optional(steps) };
  return t.object({
    ...branch,
    ...stepFields,
    elements: t.optional(t.array(t.object({ ...branch, ...elementFields }))),
  });
});

export const WAITING = Object.freeze({ state: 'PENDING', result: null, reason: '' });
export const ENDED_BEFORE = 'the workflow ended before this step finished';

export function notStarted(id: string): StepRun {
  return { id, executionId: '', startedMs: 0, endedMs: 0, ...WAITING };
}

export function isOpen({ state }: StepEnd): boolean {
  return state === 'PENDING' || state === 'RUNNING';
}

/** Whether a step has succeeded, or its outcome is unknown. It then needs its compensation. */
export function isDone({ state, isUncertain }: StepEnd): boolean {
  return state === 'SUCCEEDED' || isUncertain === true;
}

export function hasFailed({ state }: Pick<StepEnd, 'state'>): boolean {
  return state === 'FAILED' || state === 'CANCELLED';
}

/** The branches that have failed. Those that have only stopped early count if there are no others. */
export function failuresAmong<B extends Branch>(branches: readonly B[]): readonly B[] {
  const failed = branches.filter(hasFailed);
  const causes = failed.filter(({ reason }) => !reason.endsWith(ENDED_BEFORE));
  return causes.length > 0 ? causes : failed;
}

/** Describes the failed steps, if any. One failed step fails the workflow, regardless of later steps. */
export function findFailure(steps: readonly StepRun[]): string | undefined {
  const [first, ...others] = failuresAmong(steps);
  if (first === undefined) return undefined;
  return `step ${first.id}: ${first.reason}${others.length === 0 ? '' : `, and ${others.length} more`}`;
}

const REASON_LENGTH = 500;

/** Truncates a reason. A surrogate pair that is split by the cut is replaced, because it could not be stored. */
export function shortened(reason: string, length = REASON_LENGTH): string {
  return reason.slice(0, length).toWellFormed();
}

/**
 * Returns the run ids of a workflow's unfinished steps, at any depth. It can be limited to branches that are being
 * cancelled.
 */
export function openRunsOf(
  runId: string,
  steps: readonly StepRun[],
  which: 'all' | 'stopping' = 'all',
): readonly string[] {
  const open: string[] = [];
  const add = ({ stopping, steps: below }: Branch, id: string): void => {
    const wanted = stopping === undefined ? which : 'all';
    if (below !== undefined) open.push(...openRunsOf(id, below, wanted));
    else if (wanted === 'all') open.push(id);
  };
  for (const step of steps) {
    step.elements?.forEach((element, index) => {
      if (element.state === 'RUNNING') add(element, elementRunId(runId, step.id, index));
    });
    if (step.state === 'RUNNING' && step.elements === undefined) add(step, stepRunId(runId, step.id));
  }
  return open;
}

/** Element numbers in ids start at 1. */
export function elementRunId(runId: string, stepId: string, index: number): string {
  return stepRunId(runId, `${stepId}+${index + 1}`);
}

export function succeededOrSkipped({ state }: StepRun): boolean {
  return state === 'SUCCEEDED' || state === 'SKIPPED';
}

/** The fields that a step's schema strips from one input. A path starts at a `StoredValue`. */
export const strippedFieldsType = t.object({ inputId: t.string, paths: t.array(t.array(t.string)) });
export type StrippedFields = Infer<typeof strippedFieldsType>;

/** What a schema has added to an input. Only the library reads `value`. `inputId` names the schema and the input. */
export const defaultsFields = { inputId: t.string, value: t.plain, types: t.optional(t.plain) };
/** `runId` is the step or notification that drew the defaults. */
export const drawnDefaultsType = t.object({ ...defaultsFields, runId: t.string });
export type DrawnDefaults = Infer<typeof drawnDefaultsType>;

/**
 * The defaults for a workflow's next step: the first that were reported for each input. Steps that start concurrently
 * each draw their own, so a compensation gets those of the step that it reverses (`reversedId`).
 */
export function defaultsFor(all: readonly DrawnDefaults[], reversedId?: string): readonly DrawnDefaults[] {
  const byInput = Map.groupBy(all, ({ inputId }) => inputId);
  return [...byInput.values()].flatMap((drawn) => drawn.find(({ runId }) => runId === reversedId) ?? drawn.slice(0, 1));
}
