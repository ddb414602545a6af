import { boolean, choice, duration, integer, string } from './field-spec.js';
import { LIMITS, ROLLOUT_LIMITS } from './limits.js';

/*
 * The scalar fields of a task definition. The stored types, the file reader, the validator, the library's options and
 * the JSON Schema are all derived from this table. Fields are stored in the order of their rows, so add new rows last.
 */

export const MISFIRE_POLICIES = ['skip', 'run-once', 'run-all'] as const;
/**
 * What happens to a tick while the previous run is unfinished. `allow` starts a concurrent run. `skip` drops the tick.
 * `queue-one` runs one tick after the previous run ends. `replace` cancels the previous run and starts the new one
 * immediately. `cancel-running` cancels the previous run and starts the new one once it has stopped.
 */
export const OVERLAP_POLICIES = ['allow', 'skip', 'queue-one', 'replace', 'cancel-running'] as const;
/** When a step runs, given its dependencies: all succeeded, at least one did not, always, or none failed. */
export const STEP_CONDITIONS = ['succeeded', 'failed', 'always', 'not-failed'] as const;

export const DEFAULT_PRIORITY = 5;
export const DEFAULT_TIMEOUT_MS = 60_000;
/** A workflow may wait for a person or for the end of an outage, so its default timeout is one day. */
export const DEFAULT_WORKFLOW_TIMEOUT_MS = 86_400_000;
export const DEFAULT_LEASE_MS = 3_000;
export const DEFAULT_MISFIRE_GRACE_MS = 5_000;
/** How long a broadcast waits for a missing worker by default. This is long enough for a node to restart. */
export const DEFAULT_BROADCAST_GRACE_MS = 30_000;
/** Attribute hashes range from 0 to one less than this, so each hash is one percent. */
export const HASHES = 100;

export const DEFAULT_ELEMENTS_AT_ONCE = 10;

/** Maps each alias to the original name of its field. Users can write either name, and the original is stored. */
export const ALIASES: Readonly<Record<string, string>> = Object.freeze({
  concurrency: 'atOnce',
  immediately: 'atOnce',
});

export const bothNamesError = (alias: string): string =>
  `"${ALIASES[alias]}" is the older name of "${alias}", and both are given; keep only "${alias}"`;

const concurrency = (description: string, fallback: number) =>
  integer(description, 1, LIMITS.elementsAtOnce, { default: fallback, fileName: 'concurrency' });

export const FIELDS = {
  about: {
    description: string('A description of the task, for people to read.', LIMITS.descriptionLength, { default: '' }),
  },
  task: {
    dedupeForMs: duration('How long the dedupe key is held.', 1, LIMITS.delayMs),
    dedupeWhileOpen: boolean('Releases the dedupe key when its run ends.', { implied: false }),
    priority: integer('Due runs with a higher priority start first.', 1, LIMITS.priority, {
      implied: DEFAULT_PRIORITY,
    }),
    fairnessWeight: integer('Fairness keys get starts in proportion to their weights.', 1, LIMITS.weight, {
      implied: 1,
    }),
    debounceMs: duration(
      'Runs the last submission with a key once none has followed for this long.',
      1,
      LIMITS.delayMs,
    ),
    debounceMaxWaitMs: duration(
      'A debounced run is due at most this long after its first submission.',
      1,
      LIMITS.delayMs,
      {
        atLeast: 'debounceMs',
      },
    ),
  },
  /** Shared by tasks, steps and compensations. */
  work: {
    timeoutMs: duration('An attempt that takes longer fails.', 1, LIMITS.timeoutMs, { default: DEFAULT_TIMEOUT_MS }),
    heartbeatMs: duration('An attempt fails if it sends no heartbeat for this long.', 100, LIMITS.timeoutMs),
    leaseMs: duration('A worker loses the run if it is unreachable for this long.', LIMITS.leaseMsMin, LIMITS.leaseMs, {
      default: DEFAULT_LEASE_MS,
    }),
  },
  /** For a workflow, these fields override the fields of the same name in `work`. */
  workflow: {
    timeoutMs: duration('The deadline of the whole workflow.', 1, LIMITS.workflowTimeoutMs, {
      default: DEFAULT_WORKFLOW_TIMEOUT_MS,
    }),
  },
  retry: {
    maxAttempts: integer('The number of attempts, including the first.', 1, LIMITS.maxAttempts, { default: 5 }),
    initialMs: duration('The delay before the first retry.', 1, LIMITS.backoffMs, { default: 500 }),
    maxMs: duration('The longest delay.', 1, LIMITS.backoffMs, { default: 30_000, atLeast: 'initialMs' }),
    multiplier: integer('Each delay is the previous one times this factor.', 1, LIMITS.multiplier, { default: 2 }),
    jitterPercent: integer('Shortens each delay at random by up to this percentage.', 0, 100, { default: 20 }),
  },
  simulate: {
    minDurationMs: duration('The shortest time that the work takes.', 0, LIMITS.simulatedDurationMs, {
      default: 50,
      fileName: 'duration',
    }),
    maxDurationMs: duration('The longest time that the work takes.', 0, LIMITS.simulatedDurationMs, {
      default: 500,
      atLeast: 'minDurationMs',
    }),
    exitCode: integer('Any code other than 0 fails the attempt.', 0, LIMITS.exitCode, { default: 0 }),
    failFirst: integer('This many attempts fail first, regardless of exitCode.', 0, LIMITS.maxAttempts, { default: 0 }),
    effect: boolean('Whether the work sends an effect to the simulated sink.', { default: true }),
  },
  delay: { delayMs: duration('Runs once, this long after submission.', 0, LIMITS.delayMs, { default: 0 }) },
  cron: {
    timeZone: string('An IANA name, such as Europe/Berlin.', 64, { default: 'UTC' }),
    misfire: choice('Whether missed ticks are skipped, run as one, or all run.', MISFIRE_POLICIES, {
      default: 'run-once',
    }),
    misfireGraceMs: duration('A tick that is later than this counts as missed.', 0, LIMITS.misfireGraceMs, {
      default: DEFAULT_MISFIRE_GRACE_MS,
    }),
    overlap: choice('What happens to a tick while the previous run is open.', OVERLAP_POLICIES, { default: 'skip' }),
    jitterMs: duration('Delays each run by a random time up to this long.', 0, LIMITS.jitterMs, { implied: 0 }),
    misfireWindowMs: duration('Missed ticks older than this never run.', 1, LIMITS.misfireGraceMs),
  },
  step: { when: choice('The outcome required of the steps in "after".', STEP_CONDITIONS, { default: 'succeeded' }) },
  forEach: { atOnce: concurrency('How many elements run concurrently.', DEFAULT_ELEMENTS_AT_ONCE) },
  shards: {
    count: integer('The number of shards.', 1, LIMITS.elements, { default: 1 }),
    atOnce: concurrency('How many shards run concurrently.', LIMITS.elementsAtOnce),
  },
  broadcast: {
    atOnce: concurrency('How many workers run concurrently.', LIMITS.elementsAtOnce),
    graceMs: duration('A worker that is gone for this long is skipped.', 0, LIMITS.timeoutMs, {
      default: DEFAULT_BROADCAST_GRACE_MS,
    }),
  },
  limit: {
    atOnce: integer('The maximum number of concurrent runs in the cluster.', 1, LIMITS.atOnce, {
      fileName: 'concurrency',
    }),
    starts: integer('The maximum number of starts in each period.', 1, LIMITS.starts),
    perMs: duration('The period for "starts".', LIMITS.perMsMin, LIMITS.perMs),
  },
  breaker: {
    failures: integer('This many failures in a row open the breaker.', 1, LIMITS.breakerFailures, { default: 5 }),
    pauseMs: duration(
      'The time between attempts while the breaker is open.',
      LIMITS.breakerPauseMsMin,
      LIMITS.breakerPauseMs,
      { default: 30_000 },
    ),
  },
  retryBudget: {
    percent: integer('Retries allowed, as a percentage of first attempts.', 0, 1_000, { default: 20 }),
    // The minimum is 1. Only first attempts refill the budget, so with 0 the last retries could wait forever.
    floor: integer('Additional retries allowed in each period.', 1, LIMITS.starts, { default: 10 }),
    perMs: duration('The period of the budget.', LIMITS.perMsMin, LIMITS.perMs, { default: 60_000 }),
  },
  version: { weight: integer('The percentage of runs that this version gets.', 0, HASHES) },
  hash: {
    from: integer('The lowest hash that matches.', 0, HASHES - 1, { default: 0 }),
    to: integer('The highest hash that matches.', 0, HASHES - 1, { default: 0 }),
  },
  rollBack: {
    window: integer('How many recent attempts of each version are compared.', 1, ROLLOUT_LIMITS.window, {
      default: 20,
    }),
    failures: integer('Rolls back at this many more failures than the stable version.', 1, ROLLOUT_LIMITS.window, {
      default: 5,
    }),
    slow: integer('Rolls back at this many more slow attempts than the stable version.', 1, ROLLOUT_LIMITS.window, {
      default: 5,
    }),
    slowerThanMs: duration('An attempt that takes longer counts as slow.', 1, LIMITS.timeoutMs),
  },
};
