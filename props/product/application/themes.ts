// The features, themes and exercises that a seed can be dealt (`deal.ts`).
import type { OperatingExercise } from './operating-exercises.js';

/** The parts of the library that a seed's jobs can concentrate on. */
export const FEATURES = [
  'handlers',
  'bursts',
  'keys',
  'order',
  'schedules',
  'cancellation',
  'repairs',
  'workflows',
  'signals',
  'children',
  'replays',
  'patches',
  'compensation',
  'logs',
  'large-values',
] as const;
export type Feature = (typeof FEATURES)[number];

/** A theme is the kind of disturbance that happens while the jobs run. It decides which nodes the seed needs. */
export const EMBEDDED_THEMES = [
  'crashes',
  'deploys',
  'pauses',
  'restart',
  'restore',
  'small-store',
  'retention',
] as const;
export const CLUSTER_THEMES = [
  'proxy',
  'outbox',
  'deploys',
  'restart',
  'restore',
  'small-store',
  'shared-archive',
  'failover',
  'membership',
] as const;
export type Theme = (typeof EMBEDDED_THEMES | typeof CLUSTER_THEMES)[number];

/** Scripts with exact expectations. They run last, when nothing else disturbs the scheduler. */
export const LIBRARY_EXERCISES = [
  'backoff',
  'failureClasses',
  'timeouts',
  'batches',
  'logs',
  'rollouts',
  'overlaps',
  'scheduleChanges',
  'sagas',
  'durableSteps',
  'durableChildren',
  'stepRetries',
  'unsafeRetries',
  'childRetries',
  'durableCompensations',
  'childOutcomes',
  'signalTiming',
  'signalRouting',
  'workflowRetries',
  'stoppedWorkflows',
  'workflowBranches',
  'checkpoints',
  'interruptedBatches',
  'notifications',
  'debouncing',
  'submittedValues',
  'calendars',
  'stoppedSchedules',
  'scheduledRuns',
  'stepFailures',
  'inheritedOptions',
  'threads',
  'queuedTicks',
] as const;
/** These run while the store delays requests, so that one write comes between another's read and write. */
export const RACE_EXERCISES = [
  'racingKeys',
  'racingQuota',
  'racingCancels',
  'racingSignals',
  'racingSchedules',
] as const;
/** These use `interruptions.ts`, so only embedded seeds run them. */
export const INTERRUPTED_EXERCISES = [
  'deploys',
  'closedWork',
  'crashedWork',
  'missedTicks',
  'failingLeaders',
  'failingAppends',
  'resentCalls',
  'ignoredAborts',
  'longRuns',
  'failingCancellations',
] as const;
export type Exercise =
  | (typeof LIBRARY_EXERCISES | typeof RACE_EXERCISES | typeof INTERRUPTED_EXERCISES)[number]
  | OperatingExercise;
