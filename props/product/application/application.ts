// The plain data that describes a generated application and what its users do.
import type { ScheduleOptions, SubmitOptions, TaskOptions } from '../../../tasks/index.js';
import { required } from '../../required.js';
import type { ValueSpec } from './values.js';
import type { Exercise, Feature, Theme } from './themes.js';

/** Faults are injected for this long. */
export const FAULT_MS = 8_000;
/** A proxy that stops stays down for longer than the shorter `requestTimeoutMs` allows for a submission. */
export const PROXY_DOWN_MS = 5_000;
/** Work of this length reports its progress halfway, and logs its end. */
export const LONG_WORK_MS = 2_000;
/** The delay that `RetryLater` and `Snooze` ask for. */
export const POSTPONE_MS = 1_200;
/** Faults cannot use up this many attempts. */
export const MANY_ATTEMPTS = 60;

/**
 * Maps each fault point to how often it fires, in percent. A fault point is a place in an actor that can fail on
 * purpose.
 */
export type FaultPoints = Readonly<Record<string, number>>;

/** The tasks and the deployment that one seed has drawn. Every process gets it as JSON. */
export interface Application {
  readonly theme: Theme;
  readonly features: readonly Feature[];
  /** If set, the product's pages and batches have about this many items. */
  readonly batchSize?: number;
  /** If true, the product's internal timeouts are so short that outages outlast them. */
  readonly hasShortTimeouts: boolean;
  /** These fault points fire until the end of the fault phase. */
  readonly faultPoints: FaultPoints;
  /** Whether there is a PostgreSQL server. It then also holds the effects. */
  readonly hasDatabase: boolean;
  readonly tasks: readonly TaskSpec[];
  /** The nodes that hold data. */
  readonly members: readonly string[];
  /** The nodes that run the application. An embedded application is its own only member. */
  readonly apps: readonly string[];
  /** How a member is configured. With `folder`, it has the default settings and no HTTP API. */
  readonly settings: 'folder' | 'http' | 'config';
  /** Where members keep finished runs and logs. With `absent`, SQLite cannot be loaded. */
  readonly archive: 'absent' | 'sqlite' | 'postgres';
  readonly concurrency: number;
  readonly prefetch: number;
  /** If set, the store is so small that finished runs must leave it. */
  readonly capacityBytes?: number;
  /** If true, the audit waits until the store has dropped all runs because of their age. */
  readonly outlivesHistory: boolean;
  readonly cluster?: ClusterSpec;
}

/** The settings of a seed whose applications connect to the members over HTTP. */
export interface ClusterSpec {
  readonly leaseMs: number;
  /** The nodes that can replace a member. */
  readonly spares: readonly string[];
  /** The application's nodes that only submit runs. */
  readonly producers: readonly string[];
  readonly usesLightClient: boolean;
  readonly requestTimeoutMs: number;
  /** The application's nodes that connect to the members themselves, and not through the proxy. */
  readonly direct: readonly string[];
  /** How the application passes its database to the outbox: as a `pg` pool, or as a query function of either style. */
  readonly driver: 'pool' | 'function' | 'camel-case';
  /**
   * If true, the first rows that `app1` reads from the outbox arrive minutes late, after the store has forgotten their
   * runs.
   */
  readonly delaysRows: boolean;
  readonly proxy: {
    /** If true, the proxy sends a response only when it is complete. */
    readonly buffers: boolean;
    readonly maxBodyBytes: number;
    /** The share of requests that the proxy disturbs during the fault phase. */
    readonly failurePercent: number;
    /** The proxy goes down for a while after it has forwarded this many submissions. 0 means never. */
    readonly stopsAfter: number;
  };
}

/** One generated task. Only a workflow has `steps`. `programs/host/tasks.ts` registers it. */
export interface TaskSpec {
  readonly name: string;
  readonly kind: 'handler' | 'batch' | 'thread' | 'workflow' | 'durable';
  readonly options: TaskOptions;
  /** A schema that accepts the input as it is, adds a random id, or also adds a class instance. */
  readonly schema?: 'plain' | 'random' | 'instance';
  readonly hasRollout?: boolean;
  readonly steps?: readonly WorkflowStep[];
}

/** The ways to add a step to a workflow (`programs/host/workflow.ts`). `taken` and `skipped` have a condition. */
export const STEP_KINDS = [
  'step',
  'taken',
  'skipped',
  'join',
  'always',
  'on-failure',
  'each',
  'sharded',
  'nested',
  'each-nested',
  'planned',
] as const;

export interface WorkflowStep {
  readonly id: string;
  readonly kind: (typeof STEP_KINDS)[number];
  /** The id of the step that it follows. Every workflow starts with a step named `list`. */
  readonly after: string;
  readonly hasUndo: boolean;
}

/** Describes one handler, step or compensation. If it succeeds, it has one side effect. */
export interface Work {
  readonly ms: number;
  /** How many lines the work logs. Each is padded to `lineLength` characters. */
  readonly lines: number;
  readonly lineLength: number;
  readonly result: ValueSpec;
  /**
   * `flaky`, `postpones`, `hangs` and `snoozes` succeed when they are tried again. `rejects` fails permanently,
   * `throws` fails in every attempt, `lingers` times out after its effect, and `broken` fails until the user has
   * repaired the job.
   */
  readonly behaviour:
    | 'succeeds'
    | 'flaky'
    | 'postpones'
    | 'hangs'
    | 'snoozes'
    | 'rejects'
    | 'throws'
    | 'lingers'
    | 'broken';
}

/** A statement of a durable function. `programs/host/durable.ts` runs each kind. */
export type Statement =
  | { readonly kind: 'step'; readonly work: Work; readonly undo?: Work }
  | { readonly kind: 'call'; readonly child: Program; readonly undo?: Work; readonly isOrdered?: boolean }
  | { readonly kind: 'submit'; readonly child: Program }
  | { readonly kind: 'sleep'; readonly ms: number; readonly isAbsolute: boolean }
  | { readonly kind: 'wait'; readonly signal: string; readonly timeoutMs?: number }
  | { readonly kind: 'all' | 'race'; readonly branches: readonly Statement[] }
  /** With `isLate`, the function sleeps before it awaits the body. */
  | { readonly kind: 'try'; readonly body: Statement; readonly isLate: boolean }
  | { readonly kind: 'patch'; readonly work: Work }
  | { readonly kind: 'loop'; readonly count: number }
  /** These read the time and random values, time out, misuse the API, continue as new, or fail the run. */
  | { readonly kind: 'values' | 'overdue' | 'misuse' | 'continue' | 'continue-oversized' | 'throw' };

/** Describes what a run does. The run gets it as a part of its input. */
export interface Program {
  readonly task: string;
  readonly input: ValueSpec;
  /** One element for a handler, and one for each step of a workflow. */
  readonly work: readonly Work[];
  readonly statements: readonly Statement[];
  /** How many repairs, each followed by a retry, it takes until broken work succeeds. */
  readonly repairs: number;
}

/** A program, and what a user does with it. Each of its runs, steps and children has a `Path`. */
export interface Job {
  readonly kind: 'job';
  readonly id: string;
  readonly program: Program;
  readonly options: Omit<SubmitOptions, 'transaction' | 'at'>;
  /**
   * How it is submitted: with the registered task, with `defineTask`, with `at` in place of `delayMs`, or through the
   * outbox, in a transaction that commits or rolls back.
   */
  readonly via: 'task' | 'definition' | 'date' | 'commit' | 'rollback';
  /** The user sends these in order, and waits `afterMs` before each. */
  readonly signals: readonly { readonly name: string; readonly afterMs: number; readonly payload: ValueSpec }[];
  /** If true, the user streams the run's log while it waits for the result. */
  readonly followsLog: boolean;
  /** If true, the user starts the job only when the scheduler has recovered from all faults and restarts. */
  readonly awaitsCalm?: boolean;
  /**
   * What the user does with the job (`programs/user/jobs.ts`):
   * - `await` only waits for the result, and `repeat` then retries the run with another input.
   * - `repair` fixes the `broken` work and retries the run. `repair-undo` does that for a broken compensation.
   * - `duplicates` submits `count` times with one key, and `burst` submits `count` runs in one `submitMany`.
   * - `shards` submits one run with `count` shards.
   */
  readonly story:
    | { readonly kind: 'await' | 'repeat' | 'repair' | 'repair-undo' }
    /** Without `afterMs`, the user cancels as soon as waiting for the result fails, as it does in a crash. */
    | { readonly kind: 'cancel'; readonly afterMs?: number; readonly force: boolean }
    | { readonly kind: 'duplicates' | 'burst' | 'shards'; readonly count: number }
    | {
        readonly kind: 'schedule';
        readonly ticks: number;
        readonly options: Pick<ScheduleOptions, 'overlap' | 'misfire' | 'jitterMs'>;
      };
}

/**
 * A version of the application's code. In `plain`, the durable functions are still plain handlers. `patched` replaces a
 * step of `original`.
 */
export type Release = 'plain' | 'original' | 'patched';

/** What happens to a member's SQLite archive while the member is down. */
export type ArchiveFate = 'kept' | 'deleted' | 'damaged';

/** One action of the operator while the jobs run. `programs/user/operator.ts` carries it out. */
export type Operation =
  | { readonly kind: 'deploy'; readonly release: Release; readonly graceMs: number }
  | { readonly kind: 'pause'; readonly task: string; readonly forMs: number }
  /** Sends signals, with these gaps, to a durable run that collects them like items in a shopping cart. */
  | { readonly kind: 'cart'; readonly gapsMs: readonly number[]; readonly isPaused: boolean }
  | { readonly kind: 'restart'; readonly member: string; readonly downMs: number; readonly archive: ArchiveFate }
  | { readonly kind: 'restore'; readonly cancelsFirst: boolean }
  | { readonly kind: 'replace'; readonly stopsFirst: boolean; readonly viaLearner: boolean }
  | { readonly kind: 'hand-over'; readonly to: string }
  | { readonly kind: 'exercise'; readonly exercise: Exercise }
  | { readonly kind: 'archive-lock'; readonly forMs: number }
  | { readonly kind: 'archive-outage'; readonly forMs: number; readonly restarted: readonly string[] }
  | { readonly kind: 'probe'; readonly probe: Probe };

/** A probe is a short script that uses one part of the library during the faults. */
export const PROBES = ['invalid-calls', 'absent-input', 'quota', 'services', 'schedules', 'broadcast'] as const;
export type Probe = (typeof PROBES)[number] | 'rejected-rows' | 'malformed-requests';

export function taskOf({ tasks }: Application, { task }: Pick<Program, 'task'>): TaskSpec {
  return required(
    tasks.find(({ name }) => name === task),
    `the task ${task}`,
  );
}

/** Whether a lost attempt or two can fail the task's runs. */
export function hasFewAttempts({ options }: TaskSpec): boolean {
  return (options.retry?.maxAttempts ?? MANY_ATTEMPTS) < MANY_ATTEMPTS;
}

/** Whether a submission's key can start a second run, because it expires or is debounced. */
export function reusesKeys({ options }: TaskSpec): boolean {
  return (options.debounceMs ?? options.dedupeForMs ?? options.dedupeWhileOpen) !== undefined;
}

/** Work can be delayed or interrupted for this long after a fault or a restart. */
export function recoveryMsOf({ cluster }: Application): number {
  return 2 * (cluster?.leaseMs ?? 500);
}
