import { t, type Type } from '../../runtime/schema/schema.js';

/** Limits on task definitions and other external input. */
export const LIMITS = Object.freeze({
  tasksPerFile: 10_000,
  fileBytes: 4 * 1024 * 1024,
  faultsReported: 100,
  idLength: 64,
  descriptionLength: 1_000,
  dedupeKeyLength: 128,
  submissionIdLength: 128,
  functionNameLength: 128,
  commandLength: 16_384,
  /** The size of a task's input, at two bytes per character. It leaves room in the record for history and result. */
  inputBytes: 900_000,
  /** The size of a function's result, a durable step's result and a signal. They are measured like an input. */
  valueBytes: 900_000,
  /** The JSON length of a result on gossip, and of a signal that does not count as long. */
  shortValueLength: 65_536,
  stepsPerWorkflow: 100,
  /** The nesting depth of workflows, including the outermost one. */
  workflowDepth: 4,
  /** Comparisons in one step's condition. */
  comparisons: 20,
  /** The total size of a workflow's steps. The rest of the record is left for the run's state. */
  stepsBytes: 400_000,
  /**
   * The maximum JSON length of a step's result, as passed to later steps. A string this long fits in an environment
   * variable.
   */
  stepResultLength: 32_768,
  /** Elements in a `forEach` list, or shards of one task. */
  elements: 1_000,
  elementsAtOnce: 100,
  urlLength: 2_048,
  headers: 50,
  headerLength: 4_096,
  bodyLength: 65_536,
  jsonDepth: 64,
  inputDepth: 16,
  /**
   * The nesting depth of a definition, result or progress value. A message allows 64 levels, and the message and record
   * around the value need the rest.
   */
  storedDepth: 44,
  /** The highest priority. The lowest is 1. */
  priority: 9,
  /** The highest weight of a namespace or a fairness key. The lowest is 1. */
  weight: 1_000,
  atOnce: 100_000,
  starts: 100_000,
  perMsMin: 1_000,
  perMs: 86_400_000,
  breakerFailures: 1_000,
  breakerPauseMsMin: 100,
  breakerPauseMs: 3_600_000,
  maxAttempts: 100,
  /** Entries in each list of failure classes in `retry`. */
  failureClasses: 50,
  multiplier: 10,
  exitCode: 255,
  delayMs: 366 * 86_400_000,
  backoffMs: 86_400_000,
  timeoutMs: 7 * 86_400_000,
  workflowTimeoutMs: 366 * 86_400_000,
  leaseMsMin: 500,
  leaseMs: 3_600_000,
  misfireGraceMs: 366 * 86_400_000,
  expressionLength: 256,
  /** Entries in a list of expressions, times or days. */
  listLength: 400,
  /** Days and date ranges in a schedule's `only` or `except`. */
  daysNamed: 400,
  intervalMsMin: 1_000,
  intervalMs: 366 * 86_400_000,
  jitterMs: 86_400_000,
  simulatedDurationMs: 86_400_000,
});

export const ROLLOUT_LIMITS = Object.freeze({
  versions: 8,
  /** The number of attributes of a task, or in the `when` filter of a rollout version. */
  attributes: 16,
  attributeLength: 256,
  /** The maximum number of values per attribute in the `when` filter of a rollout version. */
  values: 100,
  /** The number of recent attempts that a rollout remembers for each version. */
  window: 200,
});

export const ID = /^[A-Za-z0-9][A-Za-z0-9._-]*$/;
export const KEY = /^[A-Za-z0-9][A-Za-z0-9._:-]*$/;

/** Whether a string is a valid task id. Ids become part of store keys, so they cannot contain key separators. */
export function isTaskId(text: string): boolean {
  return text.length <= LIMITS.idLength && ID.test(text);
}

/** Whether a string is valid as a stored dedupe key or a submission id. */
export function isSubmissionKey(text: string): boolean {
  return text.length <= LIMITS.dedupeKeyLength && KEY.test(text);
}

export const ID_FORM = `up to ${LIMITS.idLength} letters, digits, ".", "_" and "-", beginning with a letter or digit`;
export const KEY_FORM = `up to ${LIMITS.dedupeKeyLength} letters, digits, ".", "_", ":" and "-", beginning with a letter or digit`;

const tooDeep: Type<never> = Object.freeze({
  describes: 'nothing',
  check: (_value: unknown, path: string) => `${path}: ${TOO_DEEP}`,
});

export const TOO_DEEP = `workflows can be nested at most ${LIMITS.workflowDepth} levels deep, including the outermost; move these steps up a level`;

/** Builds the type of a recursive step, unrolled to the maximum nesting depth. */
export function nestedType<T>(typeAround: (inner: Type<readonly T[]>) => Type<T>): Type<T> {
  let type = typeAround(tooDeep);
  for (let depth = 1; depth < LIMITS.workflowDepth; depth++) type = typeAround(t.array(type));
  return type;
}

/** The share of the store's capacity at which each kind of work stops, or needs the reserve. */
export const LEVELS = Object.freeze({
  /** Starting a durable run or a workflow, or adding a child or a step to those that a run has open. */
  start: 0.75,
  /** The next step or child of a run that has started. */
  step: 0.85,
  /** Submissions, schedules, ticks and large signals. */
  intake: 1,
  /** A plain task normally frees its space. So a store that submissions have filled drains at full speed. */
  task: 1 + 1 / 16,
  /** Small signals to a run that has not read its earlier ones. */
  signal: 1.25,
  /** The same for a signal with hardly any payload, such as an approval that would let the run finish. */
  tinySignal: 2,
});
