import { MANUAL } from '../../runtime/cron/crontab.js';
import type { TickRules } from '../../runtime/ports.js';
import { t, type Infer, type InferFields } from '../../runtime/schema/schema.js';
import { conditionType } from './workflow/condition.js';
import { commandFields } from './executors/command-options.js';
import { grpcCallFields, httpRequestFields, scriptFields } from './executors/executor-fields.js';
import { fieldValues, storedTypes, type FieldValues } from './field-spec.js';
import { FIELDS } from './fields.js';
import { nestedType } from './limits.js';
import { rollBackRuleType, shareFields } from './rollout.js';
import { routeType } from './routing/route.js';
import { startLimitType } from './start-limit.js';
import { dedupedRunId, submittedRunId } from './run/ids.js';
import { hashedKey } from './user-key.js';

/** The policies for local times that a daylight saving change skips or repeats. */
export const SKIPPED_TIMES = ['skip', 'before', 'after'] as const;
export const REPEATED_TIMES = ['first', 'second', 'both'] as const;

/** The stored form of `TickRules`, which documents the fields. */
export const tickRulesType = t.object({
  startMs: t.optional(t.int),
  endMs: t.optional(t.int),
  skippedTimes: t.optional(t.oneOf(...SKIPPED_TIMES)),
  repeatedTimes: t.optional(t.oneOf(...REPEATED_TIMES)),
  onlyDays: t.optional(t.array(t.string)),
  exceptDays: t.optional(t.array(t.string)),
  isDisabled: t.optional(t.bool),
});

export const scheduleType = t.variants({
  now: {},
  delay: storedTypes(FIELDS.delay),
  cron: {
    /** One or more expressions joined by `|`: cron, `@daily`, `@every 15m` or `@at 2026-12-24T18:00`. Or `@manual`. */
    expression: t.string,
    ...storedTypes(FIELDS.cron),
    rules: t.optional(tickRulesType),
  },
});
export type Schedule = Infer<typeof scheduleType>;
export type CronSchedule = Extract<Schedule, { kind: 'cron' }>;

/** Returns why a schedule never runs its task by itself, or undefined for an ordinary schedule. */
export function idleReasonOf(schedule: Schedule): 'disabled' | 'manual' | undefined {
  if (schedule.kind !== 'cron') return undefined;
  if (schedule.rules?.isDisabled === true) return 'disabled';
  return schedule.expression === MANUAL ? 'manual' : undefined;
}

/** The three-letter names that are real zones in the IANA database. */
const IANA_ABBREVIATIONS = /^(UTC|UCT|GMT|CET|EET|MET|WET|EST|MST|HST|PRC|ROC|ROK)$/i;

/** Rejects the abbreviations that Node guesses at: it reads BST as Bangladesh. A stored schedule is not checked. */
export function validateZoneName(timeZone: string): string | undefined {
  if (!/^[a-z]{3}$/i.test(timeZone) || IANA_ABBREVIATIONS.test(timeZone)) return undefined;
  return `the time zone ${timeZone} is ambiguous; use an IANA name, such as Europe/London or America/Chicago`;
}

/** Do not reorder the fields in this function: the order affects the stored bytes and the definition's hash. */
export function cronSchedule(
  expression: string,
  given: FieldValues<typeof FIELDS.cron>,
  rules: TickRules,
): CronSchedule {
  const { timeZone, misfire, misfireGraceMs, overlap, ...optional } = given;
  const required = { kind: 'cron', expression, timeZone, misfire, misfireGraceMs, overlap } as const;
  return { ...required, ...(Object.keys(rules).length > 0 && { rules }), ...optional };
}

const workFields = {
  /** Calls the function registered as `name` on the worker. See `values/value-types.ts` for `inputTypes`. */
  function: { name: t.string, input: t.plain, inputTypes: t.optional(t.plain) },
  /** Runs a command in the worker's shell. */
  shell: { command: t.string, ...commandFields },
  http: httpRequestFields,
  script: scriptFields,
  grpc: grpcCallFields,
};

/** A task's retry policy. All its numbers are integers, so that every platform computes the same retry time. */
export const retryType = t.object({
  ...storedTypes(FIELDS.retry),
  /** Failures that are never retried: exit codes (`64`), statuses (`404`, `4xx`), or error names or codes. */
  never: t.optional(t.array(t.string)),
  /** Failures that are retried after the backoff. This is also the default for failures that are in no list. */
  later: t.optional(t.array(t.string)),
  /** Failures that are retried immediately. */
  atOnce: t.optional(t.array(t.string)),
});
export type Retry = Infer<typeof retryType>;

/** How the task behaves in the simulator, which does not run real commands. */
export const simulateType = t.object(storedTypes(FIELDS.simulate));
export type Simulate = Infer<typeof simulateType>;

const workOfStep = {
  executor: t.variants(workFields),
  retry: retryType,
  ...storedTypes(FIELDS.work),
  simulate: simulateType,
};

const stepFields = {
  id: t.string,
  /** The ids of the steps that must end before this one starts. */
  after: t.array(t.string),
  ...storedTypes(FIELDS.step),
  ...workOfStep,
  /**
   * Runs the step once per list element. The list is either `list` or the result of `step`. `path` selects a part of
   * that result.
   */
  forEach: t.optional(
    t.object({ step: t.string, path: t.optional(t.string), list: t.array(t.plain), ...storedTypes(FIELDS.forEach) }),
  ),
  /** The compensation, which runs if the workflow does not succeed. */
  undo: t.optional(t.object(workOfStep)),
  /** The step has `undo: 'impossible'`, and so is a point of no return. */
  isFinal: t.optional(t.bool),
  if: t.optional(conditionType),
  /** The id of an earlier step. Its result says which nested steps to run, how often, and in which order. */
  plannedBy: t.optional(t.string),
  /** Runs the step once for each shard, on the worker that owns the shard. */
  shards: t.optional(t.object(storedTypes(FIELDS.shards))),
  /** Runs the step once on each worker. A worker that is gone for `graceMs` is skipped. */
  broadcast: t.optional(t.object(storedTypes(FIELDS.broadcast))),
  /** Restricts the workers that may run this step, in addition to the workflow's own `route`. */
  route: t.optional(routeType),
};

/** The fields that tasks, steps and compensations share. */
export type Work = InferFields<typeof workOfStep>;
/** Like `Work`, but it may be a workflow. */
export type AnyWork = Pick<TaskDefinition, keyof Work>;

/** Any executor except a workflow. These are the executors that run on a worker. */
export type WorkExecutor = Infer<typeof workOfStep.executor>;

/** A step of a workflow. It can itself be a workflow. */
export type Step = Omit<InferFields<typeof stepFields>, 'executor'> & {
  readonly executor: WorkExecutor | { readonly kind: 'workflow'; readonly steps: readonly Step[] };
};
export const stepType = nestedType<Step>((steps) =>
  t.object({ ...stepFields, executor: t.variants({ ...workFields, workflow: { steps } }) }),
);

/** What a task runs: a function, command, HTTP request, script, gRPC call or workflow. */
export const executorType = t.variants({
  ...workFields,
  /** `isFanOut` marks a sharded or broadcast task, which is stored as a workflow with one step. */
  workflow: { steps: t.array(stepType), isFanOut: t.optional(t.bool) },
});
export type Executor = Infer<typeof executorType>;

/** New versions of a task. Each handles a share of the task's runs. The task's own executor is the stable version. */
const rolloutType = t.object({
  /** Tasks with the same rollout name share their statistics and are rolled back together. */
  name: t.string,
  stable: t.string,
  /** If a version calls a function and its input is null, the function receives the task's input. */
  versions: t.array(
    t.object({ name: t.string, executor: t.variants(workFields), simulate: t.optional(simulateType), ...shareFields }),
  ),
  rollBack: t.nullable(rollBackRuleType),
});
export type Rollout = Infer<typeof rolloutType>;
export type Version = Rollout['versions'][number];

/** The work that reports a failed run. It becomes a run of its own. */
const notificationType = t.object({ ...workOfStep, route: t.optional(routeType) });
export type Notification = Infer<typeof notificationType>;

const furtherOptions = {
  /** Values that a rollout uses to choose a version. */
  attributes: t.optional(t.record(t.string)),
  rollout: t.optional(rolloutType),
  /** While runs wait for slots, the fairness keys of a namespace take turns. */
  fairnessKey: t.optional(t.string),
  /** The runs of a namespace with the same order key run one at a time, in order. */
  orderKey: t.optional(t.string),
  limit: t.optional(startLimitType),
  /** The task's limit, if `limit` is that of the submission. Both apply. */
  outerLimit: t.optional(startLimitType),
  route: t.optional(routeType),
  onFailure: t.optional(notificationType),
};

/** The fields of a definition that a handler can be registered with. */
export const optionFields = {
  retry: t.optional(retryType),
  timeoutMs: t.optional(t.int),
  heartbeatMs: t.optional(t.int),
  leaseMs: t.optional(t.int),
  ...storedTypes(FIELDS.task),
  ...furtherOptions,
};

export const taskDefinitionType = t.object({
  id: t.string,
  ...storedTypes(FIELDS.about),
  schedule: scheduleType,
  executor: executorType,
  retry: retryType,
  ...storedTypes(FIELDS.work),
  /** Submissions of this task with the same key share one run. '' for no key. */
  dedupeKey: t.string,
  ...storedTypes(FIELDS.task),
  simulate: simulateType,
  ...furtherOptions,
  /** The task's function is a durable function. If this is absent, the first attempt sets it. */
  durable: t.optional(t.bool),
});
export type TaskDefinition = Infer<typeof taskDefinitionType>;

export const DEFAULT_RETRY: Retry = Object.freeze(fieldValues(FIELDS.retry));
export const DEFAULT_SIMULATE: Simulate = Object.freeze(fieldValues(FIELDS.simulate));

/** Retries a notification for about two hours, so that it outlasts an outage of its receiver. */
export const NOTIFICATION_RETRY: Retry = Object.freeze({
  ...DEFAULT_RETRY,
  maxAttempts: 22,
  initialMs: 1_000,
  maxMs: 600_000,
});

/** Whether successive runs can reuse the task's dedupe key. If not, the key is part of the run id. */
export function hasReusableKey({ dedupeForMs, dedupeWhileOpen, debounceMs }: TaskDefinition): boolean {
  return dedupeForMs !== undefined || debounceMs !== undefined || dedupeWhileOpen === true;
}

/** Starts the order key that the debounced runs of one task and key share. */
export const DEBOUNCE_ORDER = 'debounce:';

export function debounceOrderKey({ id, dedupeKey }: TaskDefinition): string {
  return DEBOUNCE_ORDER + hashedKey(dedupedRunId(id, dedupeKey));
}

/** Returns `{ heartbeatMs }`, or `{}` if it is undefined, because stored data cannot contain undefined fields. */
export function heartbeatOf({ heartbeatMs }: { readonly heartbeatMs?: number | undefined }): Pick<Step, 'heartbeatMs'> {
  return heartbeatMs === undefined ? {} : { heartbeatMs };
}

/**
 * Returns the run id for a one-off task. The id comes from the dedupe key if that key never expires, and otherwise from
 * the submission id.
 */
export function runIdOfSubmission(task: TaskDefinition, submissionId: string): string {
  return task.dedupeKey === '' || hasReusableKey(task)
    ? submittedRunId(task.id, submissionId)
    : dedupedRunId(task.id, task.dedupeKey);
}

/** Whether a schedule's next run must wait until the work of this task's run has stopped. */
export function forbidsOverlap({ schedule }: Pick<TaskDefinition, 'schedule'>): boolean {
  return schedule.kind === 'cron' && schedule.overlap !== 'allow' && schedule.overlap !== 'replace';
}
