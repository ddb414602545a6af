import type { Context } from '../runtime/actor/context.js';
import { observationReader } from '../runtime/actor/observation.js';
import type { AttemptOutcome, RunRecord, RunState, TickOutcome } from './model/run/records.js';
import { withSnoozes } from './model/run/snooze.js';

/**
 * The events that the scheduler emits. Each node's auditor reports every store change that it sees (`tick-recorded`,
 * `execution-changed`, …) once, with the store revision. So a change is reported even if the node that made it crashes.
 */
export type SchedulerObservation =
  | TaskAccepted
  /** `isOverQuota` is set if the namespace has reached its quota of unfinished runs. */
  | {
      readonly type: 'task-rejected';
      readonly submissionId: string;
      readonly reason: string;
      readonly isOverQuota?: true;
    }
  | { readonly type: 'planner-active' | 'planner-inactive'; readonly token: number }
  | { readonly type: 'dispatcher-active' | 'dispatcher-inactive'; readonly token: number }
  /** The dispatcher stored its address at `revision`, in a transaction fenced by its leadership. */
  | { readonly type: 'dispatcher-announced'; readonly token: number; readonly revision: number }
  | { readonly type: 'conductor-active' | 'conductor-inactive'; readonly token: number }
  /** The dispatcher assigned `count` runs to workers at `revision`, in a transaction fenced by its leadership. */
  | ({ readonly type: 'executions-assigned'; readonly count: number } & FencedWrite)
  /**
   * The dispatcher is about to assign an attempt that is subject to a rate limit or a circuit breaker. `sentMs` is the
   * dispatcher's monotonic time. The event's own timestamp is later, because events are recorded after the disk write.
   */
  | ({ readonly type: 'paced-start-sent'; readonly sentMs: number } & AttemptId)
  /**
   * The dispatcher is about to assign a run of this shard to the worker `owner`, one of the eligible workers in
   * `among`.
   */
  | { readonly type: 'shard-routed'; readonly shard: string; readonly owner: string; readonly among: readonly string[] }
  /** The scheduler has failed an attempt itself, so no executor logs the reason. */
  | ({ readonly type: 'attempt-refused'; readonly taskId: string; readonly reason: string } & AttemptId)
  /** The labels, queues and task types that this worker accepts were stored at `revision`. */
  | { readonly type: 'work-offered'; readonly revision: number }
  /** This worker can reach the store but does not respond to the dispatcher's probes. It still gets work. */
  | { readonly type: 'worker-unreachable'; readonly worker: string }
  /** This member holds a remote worker's session from `revision` on. */
  | ({ readonly type: 'session-opened' | 'session-resumed'; readonly revision: number } & SessionEpoch)
  /** This member no longer holds the session at this epoch. It will not report the end of these runs' attempts. */
  | ({ readonly type: 'session-moved' | 'session-ended'; readonly executionIds: readonly string[] } & SessionEpoch)
  /** Runs have been waiting for a handler function that no worker has registered. */
  | { readonly type: 'handler-missing' | 'executor-missing'; readonly name: string }
  /** A request to this node paused or resumed the task at `revision`. */
  | { readonly type: 'task-paused' | 'task-resumed'; readonly name: string; readonly revision: number }
  | BreakerChanged
  | RolloutObservation
  /** The dispatcher stored the list of open circuit breakers. `open` holds their limit keys. */
  | { readonly type: 'breakers-stored'; readonly open: readonly string[] }
  | PlanCommitted
  | { readonly type: 'plan-refused'; readonly token: number; readonly taskId: string }
  /**
   * A run was reclaimed from a lost worker. The event is `execution-taken-back` if the cluster has a dispatcher, and
   * `execution-reaped` (from the planner) if workers claim runs themselves. `state` is FAILED if there will be no
   * retry, and otherwise PENDING. An old journal may lack it.
   */
  | ({ readonly type: 'execution-reaped' | 'execution-taken-back'; readonly state?: RunState } & AttemptId &
      FencedWrite &
      Partial<Loss>)
  /** `dispatcherToken` is the fencing token of the dispatcher that assigned the attempt, if it was recorded. */
  | ({ readonly type: 'attempt-claimed'; readonly dispatcherToken?: number } & AttemptFields)
  /**
   * Before starting the attempt, the worker confirmed in the store that the attempt is still assigned to it. A worker
   * makes this check when it needs to read a checkpoint or has lost its lease.
   */
  | ({ readonly type: 'attempt-confirmed' } & AttemptFields)
  | ({ readonly type: 'attempt-started' } & AttemptFields)
  /** The attempt is about to resume from the progress that an earlier attempt saved. */
  | ({ readonly type: 'attempt-resumed'; readonly fromAttempt: number; readonly sequence: number } & AttemptFields)
  | ({ readonly type: 'progress-stored'; readonly sequence: number; readonly revision: number } & AttemptFields)
  /** The worker aborted the attempt after losing its lease or its ownership of the run. */
  | ({ readonly type: 'attempt-preempted'; readonly reason: string; readonly isLeaseLost?: true } & AttemptFields)
  | AttemptReported
  /**
   * The attempt postponed its run. The run is PENDING as of `revision`, and will restart with the same attempt number.
   */
  | ({ readonly type: 'attempt-snoozed'; readonly revision: number } & AttemptFields)
  /**
   * A cancelled attempt freed its worker slot. Either the attempt stopped, or the wait for it (`abortGraceMs`) timed
   * out.
   */
  | { readonly type: 'hold-released'; readonly executionId: string; readonly token: number }
  /** A run has ended without reading signals with these names. */
  | { readonly type: 'signals-unread'; readonly executionId: string; readonly names: readonly string[] }
  /** The store rejected the attempt's result because the worker no longer owns the run. */
  | ({ readonly type: 'report-refused' } & AttemptFields)
  | { readonly type: 'worker-lease'; readonly leaseId: string; readonly stage: string }
  | ({ readonly type: 'effect-applied' } & AttemptFields)
  | ({ readonly type: 'effect-refused'; readonly reason: 'stale' | 'duplicate' } & AttemptFields)
  | ScheduleChanged
  | TickRecorded
  | TicksAudited
  /**
   * `tick-unaccounted`: the planner has advanced past a scheduled tick without recording its outcome. `tick-unknown`:
   * there is a record for a tick that is not on the schedule.
   */
  | ({ readonly type: 'tick-unaccounted' | 'tick-unknown' } & TickId)
  | ExecutionChanged
  /** The cluster time, in ms since the epoch. Emitted when it jumps by more than network latency can explain. */
  | { readonly type: 'cluster-time'; readonly clusterMs: number }
  /**
   * This member cannot compute the ticks of a schedule that another member accepted. Its time zone data or JavaScript
   * engine may be older.
   */
  | { readonly type: 'schedule-not-understood'; readonly taskId: string; readonly reason: string }
  /** The whole cluster has reached this version and can use its features. A member also emits this when its scheduler starts. */
  | { readonly type: 'version-reached'; readonly version: number }
  /** On etcd: the attempts that are assigned after `baseRevision` have `revisionBase` in their tokens. */
  | { readonly type: 'token-base-read'; readonly revisionBase: number; readonly baseRevision: number }
  /** A migration has scanned the store. It scans again for the `left` records that it could not convert yet. */
  | { readonly type: 'records-migrated'; readonly migration: string; readonly converted: number; readonly left: number }
  /** The upgrade to `version` is waiting for `nodes` (comma-separated), which are down or do not support it yet. */
  | { readonly type: 'version-waits'; readonly version: number; readonly nodes: string }
  /** The store has more than `recordsMax` records, so this node's auditor drops its cache and tries again later. */
  | { readonly type: 'audit-paused'; readonly recordsMax: number }
  /** Retention is about to delete finished runs, and waits for the message `archive-ready`. */
  | {
      readonly type: 'retention-waits';
      /** If set, the runs ended at or before this revision. */
      readonly revision?: number;
    }
  /** The store needs space, so retention removes finished runs, or their values, that no archive has. */
  | { readonly type: 'history-dropped' }
  /** The store keeps `count` dedupe markers, and refuses new keys from `countMax`. */
  | { readonly type: 'dedupe-keys-high'; readonly count: number; readonly countMax: number }
  | { readonly type: 'record-damaged'; readonly key: string };

type AttemptId = { readonly executionId: string; readonly attempt: number };
type SessionEpoch = { readonly session: string; readonly epoch: number };
type TickId = { readonly taskId: string; readonly generation: number; readonly nominalMs: number };
/** A write at `revision` by the leader whose fencing token is `token`. */
type FencedWrite = { readonly token: number; readonly revision: number };
type OfVersion = { readonly rollout: string; readonly version: string; readonly revision: number };

export type RolloutObservation =
  /** A worker starts an attempt with this version of the task. The attempt was assigned at `revision`. */
  | (OfVersion & { readonly type: 'version-started' } & AttemptId)
  /** These outcome counts for one version of a task were stored at `revision`. */
  | (OfVersion & {
      readonly type: 'version-counted';
      readonly attempts: number;
      readonly failures: number;
      readonly isRolledBack: boolean;
    })
  | (OfVersion & { readonly type: 'version-rolled-back'; readonly reason: string })
  | (OfVersion & { readonly type: 'version-resumed' });

/** Identifies an attempt. `token` is its fencing token. */
export type AttemptFields = {
  readonly executionId: string;
  readonly attempt: number;
  readonly token: number;
  /** The session and its epoch, if a member emits the event for a remote worker. */
  readonly worker?: string;
  readonly epoch?: number;
};

/** The task of a lost attempt, and why the attempt was lost. Journals written by released versions have neither. */
type Loss = { readonly taskId: string; readonly reason: string };

/** An attempt whose worker was lost, and the resulting state of its run. */
export type LostAttempt = AttemptId & Loss & { readonly state: RunState };

/** @param after The run after its last attempt was recorded as lost. */
export function lostAttemptOf(after: RunRecord): LostAttempt {
  const { executionId, attempt, state, task, history } = after;
  return { executionId, attempt, state, taskId: task.id, reason: history.at(-1)?.detail ?? '' };
}

/** The dispatcher opened or closed the circuit breaker of a limit. `openedMs` is from its monotonic clock. */
export type BreakerChanged =
  | { readonly type: 'breaker-opened'; readonly limitKey: string; readonly openedMs: number }
  | { readonly type: 'breaker-closed'; readonly limitKey: string };

export type TaskAccepted = {
  readonly type: 'task-accepted';
  readonly submissionId: string;
  readonly taskId: string;
  /** The run's id, or '' if the submission registered a schedule. */
  readonly executionId: string;
  readonly isDuplicate: boolean;
};

/** The planner committed a batch of ticks at `revision`, in a transaction fenced by its leadership. */
export type PlanCommitted = {
  readonly type: 'plan-committed';
  readonly token: number;
  readonly revision: number;
  readonly taskId: string;
  readonly tickCount: number;
  /** How many of the ticks were already due when this planner became leader. */
  readonly caughtUp: number;
};

/** The worker's report of an attempt's outcome was stored at `revision`. */
/** `taskId` and `reason` are set only if the outcome is `lost`. */
export type AttemptReported = AttemptFields &
  Partial<Loss> & {
    readonly type: 'attempt-reported';
    readonly revision: number;
    readonly outcome: AttemptOutcome;
    readonly state: RunState;
  };

export type ScheduleChanged = {
  readonly type: 'schedule-changed';
  readonly taskId: string;
  readonly generation: number;
  readonly startMs: number;
  readonly throughMs: number;
  readonly revision: number;
};

/** A tick's outcome was stored. `version` counts the writes to the record, and must never exceed 1. */
export type TickRecorded = {
  readonly type: 'tick-recorded';
  readonly taskId: string;
  readonly nominalMs: number;
  readonly generation: number;
  readonly outcome: TickOutcome;
  readonly executionId: string;
  readonly plannerToken: number;
  readonly version: number;
  readonly revision: number;
};

/** The auditor compared the recorded ticks with the schedule, up to `throughMs`. */
export type TicksAudited = {
  readonly type: 'ticks-audited';
  readonly taskId: string;
  readonly generation: number;
  readonly throughMs: number;
  readonly unaccounted: number;
};

/** A run entered `state` at `revision`. `token` is the fencing token of the running attempt, or 0 if there is none. */
export type ExecutionChanged = {
  readonly type: 'execution-changed';
  /** How many attempts were handed over to another worker and do not count against `maxAttempts`. Absent if 0. */
  readonly handOvers?: number;
  /** How many times the run has snoozed. Absent if 0. */
  readonly snoozes?: number;
  /** Set if the dispatcher only moved the waiting run to another queue, so that it does not block other runs. */
  readonly isSetAside?: boolean;
  /** Set if a durable run resumes at the highest priority. */
  readonly isUrgent?: boolean;
  /** The session of the worker that is running the attempt. Absent unless the run is RUNNING. */
  readonly session?: string;
  /**
   * The run's creation time. It is set only after a clock correction: the cluster time was too far ahead when the run
   * was created, so the dispatcher has made the run due earlier.
   */
  readonly createdMs?: number;
  readonly executionId: string;
  readonly taskId: string;
  readonly state: RunState;
  readonly attempt: number;
  readonly token: number;
  readonly revision: number;
  /** The number of writes to the run's record while the run is unfinished. */
  readonly version: number;
  /** How the last attempt ended, '' if none has. */
  readonly outcome: AttemptOutcome | '';
  readonly nominalMs: number;
  readonly generation: number;
  readonly notBeforeMs: number;
};

/** Reads scheduler observations, narrowed by their `type`. */
export const schedulerObservation = observationReader<SchedulerObservation>();

/** Like `context.observe`, but checks the event's fields at compile time. */
export function observe(context: Pick<Context<never>, 'observe'>, observation: SchedulerObservation): void {
  context.observe(observation);
}

export function attemptClaimed(run: RunRecord, token: number): SchedulerObservation {
  const { executionId, attempt, claim } = run;
  const dispatcherToken = claim?.dispatcherToken;
  const event: SchedulerObservation =
    dispatcherToken === undefined
      ? { type: 'attempt-claimed', executionId, attempt, token }
      : { type: 'attempt-claimed', executionId, attempt, token, dispatcherToken };
  return withSnoozes(event, run);
}
