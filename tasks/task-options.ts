import { assert } from '../runtime/assert.js';
import type { CronSchedule, Retry, Route, Schedule, StartLimit, TaskDefinition } from '../scheduler/index.js';
import {
  ALIASES,
  bothNamesError,
  cronSchedule,
  validateZoneName,
  DEFAULT_RETRY,
  DEFAULT_SIMULATE,
  FIELDS,
  fieldValues,
  functionCall,
  inNamespace,
  isNamespace,
  LIMITS,
  NAMESPACE_FORM,
  NOTIFICATION_RETRY,
  storedKey,
  validateClasses,
  validateDistinctClasses,
  validateFields,
  validateSharedKey,
  validateUserKey,
  withLimit,
  type FieldSpec,
  type Notification,
  type StoredValue,
} from '../scheduler/model/index.js';
import { readCrontabLine, type CrontabLine } from '../runtime/cron/crontab.js';
import { withoutUndefined } from '../service/client/without-undefined.js';
import { TaskRejected } from './errors.js';
import { FAILURE_OPTIONS, notificationFrom, type FailureOptions } from './reporting/failure-options.js';
import { t } from '../runtime/schema/schema.js';
import type { TickRules } from '../runtime/ports.js';
import { requireConditions, rolloutOf, type RolloutOptions } from './versions.js';
import { isDate } from '../service/values/kinds.js';
import type { DatabaseClient } from './outbox/drivers.js';
import { validateOptionNames } from '../runtime/parsing/did-you-mean.js';

/** A cluster-wide concurrency limit or rate limit for runs. */
export type LimitOptions = Omit<StartLimit, 'key'> & {
  /** Runs with the same key share the limit. Any string of up to 1 KiB. Default: the name of the task. */
  readonly key?: string;
  /** The maximum number of concurrent runs in the cluster, 1 to 100,000. `atOnce` is an older name for this option. */
  readonly concurrency?: number;
};

/** When and how often a failed attempt is retried. Omitted fields have the values in `DEFAULT_RETRY`. */
export type RetryOptions = Partial<Retry> & {
  /** Exit codes, statuses or error names that are retried without a delay. Also accepted as `atOnce`. */
  readonly immediately?: readonly string[];
};

/** The options of a task. They apply to all of its runs. */
export interface TaskOptions {
  /** When and how often a failed attempt is retried. Default: 5 attempts, with a backoff from 500 ms to 30 s. */
  readonly retry?: RetryOptions;
  /** New versions of the handler that get a share of the runs. */
  readonly rollout?: RolloutOptions;
  /** Frees a submission's `key` for reuse after this many milliseconds. By default, `history.dedupeKeyDays` applies. */
  readonly dedupeForMs?: number;
  /** Frees a submission's `key` for reuse as soon as its run has succeeded, failed or been cancelled. */
  readonly dedupeWhileOpen?: boolean;
  /** Name-value pairs that a `rollout` uses to pick the handler version. At most 16, each up to 256 characters. */
  readonly attributes?: Readonly<Record<string, string>>;
  /** An attempt that takes longer than this many milliseconds is aborted and fails. Default 60,000. */
  readonly timeoutMs?: number;
  /**
   * An attempt fails if it calls neither `progress` nor `heartbeat` for this many ms. At least 100. Default: no check.
   */
  readonly heartbeatMs?: number;
  /**
   * If a worker does not renew its lease for this many milliseconds, its attempt is lost and retried. Default 3,000.
   */
  readonly leaseMs?: number;
  /**
   * Debounces the submissions with the same `key`, or all submissions without one. The run is due once none has arrived
   * for this many milliseconds, and gets the last input. 1 ms to 366 days. Default: no debounce.
   */
  readonly debounceMs?: number;
  /** A debounced run is due at most this many milliseconds after its first submission. Default: no maximum. */
  readonly debounceMaxWaitMs?: number;
  /**
   * While runs wait for slots or for a limit, the fairness keys of a namespace take turns. Any string of up to 1 KiB.
   * The runs without a key count as one more key.
   */
  readonly fairnessKey?: string;
  /** Fairness keys get starts in proportion to their weights. 1 to 1,000, default 1. */
  readonly fairnessWeight?: number;
  /**
   * Runs with the same order key run one at a time, in the order of submission. A run that waits for a retry holds back
   * the later runs. Any string of up to 1 KiB, shared by all tasks of a namespace.
   */
  readonly orderKey?: string;
  /** Among due runs, a higher priority starts first. 1 to 9, default 5. */
  readonly priority?: number;
  /**
   * Limits all runs with the same `key`, such as a customer or a host, across the cluster. At most `concurrency` runs
   * execute at a time, and at most `starts` runs start in any `perMs` milliseconds. A circuit `breaker` stops runs from
   * starting after repeated failures.
   */
  readonly limit?: LimitOptions;
  /**
   * Selects the workers that can run the task, by `labels`, `queue`, `node` or ownership of a `shard` key. Default: any
   * worker on the `default` queue that has the handler. A run waits until there is such a worker.
   */
  readonly route?: Route;
  /** Reports each run that fails on its last attempt, including after a timeout or the loss of its worker. */
  readonly onFailure?: FailureOptions;
}

/** The options of one run. The submission's limit has its own field, because it applies in addition to the task's. */
type RunOptions = TaskOptions & { readonly submissionLimit?: LimitOptions };

/** The options of one submission. */
export interface SubmitOptions {
  /** Delays the run by this many milliseconds. Default 0. */
  readonly delayMs?: number;
  /** Runs at this time, as an alternative to `delayMs`. A time in the past means now. */
  readonly at?: Date;
  /**
   * A deduplication key: any non-empty string of up to 1 KiB. Submissions of one task with the same key share one run, even after
   * that run has ended. See `dedupeWhileOpen` and `dedupeForMs`.
   */
  readonly key?: string;
  /** Name-value pairs that a `rollout` uses to pick the handler version. Merged with the task's attributes. */
  readonly attributes?: Readonly<Record<string, string>>;
  /** Overrides the task's priority for this run. */
  readonly priority?: number;
  /** Overrides the task's fairness key for this run, for example with the id of a customer. */
  readonly fairnessKey?: string;
  /** Overrides the task's fairness weight for this run. */
  readonly fairnessWeight?: number;
  /** Overrides the task's order key for this run, for example with the id of an account. Excludes `delayMs` and `at`. */
  readonly orderKey?: string;
  /** A limit for this run, for example for its customer. The task's limit applies too. */
  readonly limit?: LimitOptions;
  /**
   * The tenant that owns the run. The run's key, limit and shard are scoped to this tenant, and the tenant's quota
   * applies.
   */
  readonly namespace?: string;
  /** Each field overrides the same field of the task's route. */
  readonly route?: Route;
  /**
   * An open PostgreSQL transaction, or its query function. The run is written to the outbox table in that
   * transaction, and a relay submits it after the commit. See `Scheduler.relay`.
   */
  readonly transaction?: DatabaseClient;
}

/** The options of `Task.submitMany`. They apply to each input. */
export interface SubmitManyOptions<Input> extends Omit<SubmitOptions, 'key'> {
  /** Returns the deduplication key of an input. With keys, a batch is safe to repeat after any error. */
  readonly keyOf?: (input: Input, index: number) => string;
}

/** Defines when a schedule is due. Also says how to handle late or overlapping ticks (a tick is one due time). */
export interface ScheduleOptions {
  /**
   * A cron expression with optional seconds (`0 30 3 * * *`), a macro such as `@daily`, `@every 15m`, or `@at
   * 2026-12-24T18:00`. With an array, the schedule is due whenever any entry is due. `@manual` is never due: start
   * its runs with `scheduler.schedules.run(id)`.
   */
  readonly cron?: string | readonly string[];
  /** An alternative to `cron`: the five time fields of a crontab line, interpreted as cron does. */
  readonly crontab?: string;
  /** If false, the schedule is stored but is never due. Default true. */
  readonly enabled?: boolean;
  /** The IANA time zone of the expression. Default `UTC`. */
  readonly timeZone?: string;
  /** Whether missed ticks are skipped, combined into one run, or all run. Default `run-once`. */
  readonly misfire?: CronSchedule['misfire'];
  /** A tick that is more than this many milliseconds late counts as missed. Default 5,000. */
  readonly misfireGraceMs?: number;
  /** Missed ticks older than this many milliseconds never run, regardless of `misfire`. Default: no limit. */
  readonly misfireWindowMs?: number;
  /** What to do when the schedule is due while its previous run is still waiting or running. Default `skip`. */
  readonly overlap?: CronSchedule['overlap'];
  /** The schedule is never due before this time. `@every` intervals are counted from this time. */
  readonly start?: Date;
  /** The schedule is never due after this time. */
  readonly end?: Date;
  /** Delays each run by a random time of at most this many milliseconds, but never past the next scheduled time. */
  readonly jitterMs?: number;
  /** Runs only on these days: `MON-FRI`, `12-25`, `2026-04-03` or `2026-12-24..2027-01-02`. */
  readonly only?: readonly string[];
  /** Does not run on these days. The format is the same as for `only`. */
  readonly except?: readonly string[];
  /**
   * How to handle a local time that does not exist because of daylight saving. If the expression names specific hours,
   * the default is `after`: the task runs after the clock change.
   */
  readonly skippedTimes?: TickRules['skippedTimes'];
  /**
   * How to handle a local time that occurs twice because of daylight saving. If the expression names specific hours,
   * the default is `first`: the task runs only the first time.
   */
  readonly repeatedTimes?: TickRules['repeatedTimes'];
}

// The valid option names, for `requireKnown`. Only the keys matter, and `satisfies` keeps them complete.
const SUBMIT_OPTIONS = {
  delayMs: true,
  at: true,
  key: true,
  attributes: true,
  priority: true,
  fairnessKey: true,
  fairnessWeight: true,
  orderKey: true,
  limit: true,
  route: true,
  namespace: true,
  transaction: true,
} satisfies Record<keyof SubmitOptions, true>;
export const TASK_OPTIONS = {
  retry: true,
  ...FIELDS.work,
  ...FIELDS.task,
  fairnessKey: true,
  orderKey: true,
  limit: true,
  rollout: true,
  attributes: true,
  route: true,
  onFailure: true,
} satisfies Record<keyof TaskOptions, unknown>;
const RETRY_OPTIONS = { ...FIELDS.retry, never: true, later: true, immediately: true, atOnce: true };
const SCHEDULE_OPTIONS = {
  cron: true,
  crontab: true,
  enabled: true,
  ...FIELDS.cron,
  start: true,
  end: true,
  only: true,
  except: true,
  skippedTimes: true,
  repeatedTimes: true,
} satisfies Record<keyof ScheduleOptions, unknown>;

/** Throws `TaskRejected` for an unknown option, which untyped code would otherwise pass without noticing. */
export function requireKnown(options: object, known: object, name = 'options'): void {
  if (typeof options !== 'object' || (options as unknown) === null) {
    throw new TaskRejected(
      `${name}: expected an object, got ${String(options)}; the options are ${Object.keys(known).join(', ')}`,
    );
  }
  const unknown = validateOptionNames(options, Object.keys(known));
  if (unknown !== undefined) throw new TaskRejected(unknown);
}

/** Removes undefined fields and resolves `retry.immediately`. Throws `TaskRejected` for an unknown option. */
export function checkedOptions<Options extends TaskOptions>(given: Options, known: object = TASK_OPTIONS): Options {
  const options = withoutUndefined(given);
  requireKnown(options, known);
  requireKnown(options.retry ?? {}, RETRY_OPTIONS, 'retry');
  requireConditions(given.rollout);
  if (options.onFailure !== undefined) notificationOf(options.onFailure);
  if (options.retry === undefined) return options;
  const validate = (value: unknown, name: string): string | undefined =>
    t.array(t.string).check(value, name) ?? validateClasses(name, value as readonly string[]);
  const retry = withStoredName(options.retry, 'immediately', 'retry.immediately', validate);
  const error = validateDistinctClasses(retry);
  if (error !== undefined) throw new TaskRejected(`retry: ${error}`);
  return { ...options, retry };
}

/** Renames `concurrency` to its stored name, `atOnce`. Throws `TaskRejected` if it is invalid or both are given. */
export function withConcurrency<Options extends object>(options: Options, row: FieldSpec, prefix = ''): Options {
  const validate = (value: unknown, name: string): string | undefined =>
    row.type.check(value, name) ?? validateFields({ [name]: row }, { [name]: value });
  return withStoredName(options, 'concurrency', `${prefix}concurrency`, validate);
}

/**
 * Renames the option `alias` to its stored name. Both `concurrency` and `retry.immediately` are stored as `atOnce`. The
 * value is validated first, so that errors use the name that the user wrote (`path`).
 */
function withStoredName<Options extends object>(
  options: Options,
  alias: string,
  path: string,
  validate: (value: unknown, path: string) => string | undefined,
): Options {
  const value: unknown = Reflect.get(options, alias);
  if (value === undefined) return options;
  const stored = ALIASES[alias];
  assert(stored !== undefined, 'the option has a stored name');
  const error =
    Reflect.get(options, stored) === undefined ? validate(value, path) : `${path}: ${bothNamesError(alias)}`;
  if (error !== undefined) throw new TaskRejected(error);
  const entries = Object.entries(options).filter(([name]) => name !== stored);
  return Object.fromEntries(entries.map(([name, one]) => [name === alias ? stored : name, one])) as Options;
}

/** Merges retry options. Unless `maxMs` is given, it is raised to at least `initialMs`. */
export function retryOver(inherited: Retry, own: Partial<Retry> = {}): Retry {
  return { ...inherited, maxMs: Math.max(inherited.maxMs, own.initialMs ?? 0), ...own };
}

/**
 * Builds the task definition that the scheduler stores, for a submission or a schedule.
 * @param id The task's name, or the schedule's id.
 * @param handler The name of the function that a worker calls.
 * @param key The submission's deduplication key.
 */
export function definitionOf(
  id: string,
  handler: string,
  input: StoredValue,
  schedule: Schedule,
  options: RunOptions,
  key?: string,
): TaskDefinition {
  const { retry, rollout, attributes, fairnessKey, orderKey, route, onFailure } = options;
  const { dedupeForMs, dedupeWhileOpen, ...others } = fieldValues(FIELDS.task, options);
  const dedupeKey = key === undefined ? '' : nonEmptyKeyOf('key', key);
  // Do not reorder the fields: their order affects the stored bytes. The dedupe options apply only to a submission with
  // a key.
  return {
    id,
    description: '',
    schedule,
    executor: functionCall(handler, input),
    retry: retryOver(DEFAULT_RETRY, retry),
    ...fieldValues(FIELDS.work, options),
    dedupeKey,
    simulate: DEFAULT_SIMULATE,
    ...(dedupeForMs !== undefined && dedupeKey !== '' && { dedupeForMs }),
    ...(dedupeWhileOpen !== undefined && dedupeKey !== '' && { dedupeWhileOpen }),
    ...(rollout && { rollout: rolloutOf(handler, rollout) }),
    ...(attributes && { attributes }),
    ...others,
    ...(fairnessKey !== undefined && { fairnessKey: nonEmptyKeyOf('fairnessKey', fairnessKey) }),
    ...(orderKey !== undefined && { orderKey: nonEmptyKeyOf('orderKey', orderKey) }),
    ...limitsOf(handler, options),
    ...(route !== undefined && { route }),
    ...(onFailure !== undefined && { onFailure: notificationOf(onFailure) }),
  };
}

function notificationOf(options: FailureOptions): Notification {
  requireKnown(options, FAILURE_OPTIONS, 'onFailure');
  const { retry } = checkedOptions({ ...(options.retry && { retry: options.retry }) });
  return notificationFrom(options, retry === undefined ? NOTIFICATION_RETRY : retryOver(DEFAULT_RETRY, retry));
}

/** If the submission and the task have limits with different keys, they become `limit` and `outerLimit`. */
function limitsOf(name: string, { limit, submissionLimit }: RunOptions): Pick<TaskDefinition, 'limit' | 'outerLimit'> {
  const own = submissionLimit === undefined ? {} : { limit: limitOf(name, submissionLimit) };
  return limit === undefined ? own : withLimit(own, limitOf(name, limit));
}

function limitOf(name: string, limit: LimitOptions): StartLimit {
  // Pass a value of the wrong type through unchanged, so that the scheduler's validation reports it.
  if (typeof limit !== 'object' || (limit as unknown) === null) return limit as StartLimit;
  if (limit.key === '') throw new TaskRejected('limit.key: is empty; give a key, or omit it to use the task name');
  const key = keyOf('limit.key', limit.key ?? name);
  const error = validateSharedKey(name, limit.key ?? name);
  if (error !== undefined) throw new TaskRejected(`limit.key: ${error}`);
  return { ...withConcurrency(limit, FIELDS.limit.atOnce, 'limit.'), key };
}

/** Like `keyOf`, for a key that cannot be empty. */
function nonEmptyKeyOf(option: string, key: unknown): string {
  if (key === '') throw new TaskRejected(`${option}: is empty; give a key, or omit the option`);
  return keyOf(option, key);
}

/** Validates a key that the application has chosen, and returns its stored form. `option` names it in errors. */
export function keyOf(option: string, key: unknown): string {
  if (typeof key !== 'string')
    throw new TaskRejected(`${option}: expected a string, got ${key === null ? 'null' : typeof key}`);
  const error = validateUserKey(key);
  if (error !== undefined) throw new TaskRejected(`${option}: ${error}`);
  return storedKey(key);
}

/** The task's options, overridden by those of one submission. */
export function optionsOfSubmission(ofTask: TaskOptions, submission: SubmitOptions): RunOptions {
  const { attributes, fairnessKey, fairnessWeight, orderKey, priority = ofTask.priority, limit } = submission;
  return {
    ...ofTask,
    ...(attributes && { attributes: { ...ofTask.attributes, ...withoutUndefined(attributes) } }),
    ...(priority === undefined ? {} : { priority }),
    ...(fairnessKey !== undefined && { fairnessKey }),
    ...(fairnessWeight !== undefined && { fairnessWeight }),
    ...(orderKey !== undefined && { orderKey }),
    ...(limit === undefined ? {} : { submissionLimit: withoutUndefined(limit) }),
  };
}

/** Applies a submission's route and namespace to a task. */
export function routedAs(task: TaskDefinition, { route, namespace }: SubmitOptions): TaskDefinition {
  if (namespace !== undefined && !(typeof namespace === 'string' && isNamespace(namespace)))
    throw new TaskRejected(`namespace: use ${NAMESPACE_FORM}`);
  return inNamespace(
    route === undefined ? task : { ...task, route: { ...task.route, ...withoutUndefined(route) } },
    namespace,
  );
}

/** Returns the schedule of a submitted run: now, or after the delay that `delayMs` or `at` gives. */
export function scheduleOfSubmission(options: SubmitOptions, nowMs: number): Schedule {
  requireKnown(options, SUBMIT_OPTIONS);
  const { delayMs, at } = options;
  const atMs = at === undefined ? nowMs : timeMsOf('at', at);
  if (at !== undefined && delayMs !== undefined)
    throw new TaskRejected('at: cannot be combined with delayMs; remove one of them');
  const waitMs = Math.round(delayMs ?? atMs - nowMs);
  if (!Number.isFinite(waitMs)) throw new TaskRejected(`delayMs: expected a number of milliseconds, got ${delayMs}`);
  if (delayMs === undefined && waitMs > LIMITS.delayMs) {
    throw new TaskRejected('at: is more than 366 days ahead; use a schedule, such as @at 2030-01-01T08:00');
  }
  return waitMs > 0 ? { kind: 'delay', delayMs: waitMs } : { kind: 'now' };
}

/** Converts the options of `Task.schedule` to the stored form. Throws `TaskRejected`. */
export function cronOf(options: ScheduleOptions): CronSchedule {
  requireKnown(options, SCHEDULE_OPTIONS);
  const line = lineOf(options);
  const schedule = cronSchedule(line.cron, fieldValues(FIELDS.cron, options), { ...line.rules, ...rulesOf(options) });
  const error = validateZoneName(schedule.timeZone);
  if (error !== undefined) throw new TaskRejected(`timeZone: ${error}`);
  return schedule;
}

/** Reads whichever of `cron` and `crontab` is given. Several expressions are stored as one, joined by ` | `. */
function lineOf({ cron, crontab }: ScheduleOptions): CrontabLine {
  if (crontab === undefined) {
    if (cron === undefined) throw new TaskRejected('cron: is missing; give an expression');
    return { cron: [cron].flat().join(' | '), rules: {} };
  }
  if (cron !== undefined) throw new TaskRejected('crontab: cannot be combined with cron; remove one of them');
  const line = typeof crontab === 'string' ? readCrontabLine(crontab) : undefined;
  if (line === undefined)
    throw new TaskRejected('crontab: must be the five time fields of a crontab line, without the command');
  return line;
}

function rulesOf({
  start,
  end,
  only,
  except,
  skippedTimes,
  repeatedTimes,
  enabled = true,
}: ScheduleOptions): TickRules {
  if (typeof enabled !== 'boolean') throw new TaskRejected(`enabled: expected true or false, got ${String(enabled)}`);
  return {
    ...(start === undefined ? {} : { startMs: timeMsOf('start', start) }),
    ...(end === undefined ? {} : { endMs: timeMsOf('end', end) }),
    ...(only === undefined ? {} : { onlyDays: [only].flat() }),
    ...(except === undefined ? {} : { exceptDays: [except].flat() }),
    ...(skippedTimes === undefined ? {} : { skippedTimes }),
    ...(repeatedTimes === undefined ? {} : { repeatedTimes }),
    ...(enabled ? {} : { isDisabled: true }),
  };
}

export function timeMsOf(option: string, time: unknown): number {
  if (isDate(time) && Number.isFinite(time.getTime())) return time.getTime();
  const got = typeof time === 'string' ? `the string ${JSON.stringify(time)}` : String(time);
  throw new TaskRejected(`${option}: expected a valid Date, got ${got}`);
}
