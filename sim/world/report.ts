import type { Envelope } from '../../runtime/actor/envelope.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { PlacedActivity } from '../faults/aiming/activity.js';
import type { PlacedRecord } from '../trace/trace-recorder.js';
import type { Command } from '../faults/command.js';
import type { Sighting } from '../faults/message-watches.js';
import type { TurnFailure } from '../run.js';
import type { AssertingCallback, ConnectionProblems, PendingWork } from './host/machine.js';
import type { StepOf } from './inputs/step-address.js';

/** A message in transit to a node in another thread. */
export interface Arrival {
  readonly to: number;
  readonly arrivalUs: number;
  readonly order: number;
  readonly sentAtUs: number;
  readonly envelope: Envelope;
}

export interface PlacedObservation {
  readonly atUs: number;
  readonly nodeIndex: number;
  readonly record: ObservedRecord;
}

export interface Halt {
  readonly nodeIndex: number;
  readonly step: number;
  readonly atUs: number;
  readonly reason: string;
}

/** The names that the nodes of one thread used during a run. A name may be listed more than once. */
export interface UsedNames {
  /** Top-level actors that are alive at the end. */
  readonly actors: readonly string[];
  readonly messages: readonly string[];
  readonly faultPoints: readonly string[];
  /** See `Machine.abandonedAwaits`. */
  readonly abandonedAwaits: readonly string[];
  /** See `Machine.unawaitedErrors`. */
  readonly unawaitedErrors: readonly string[];
  readonly assertingCallbacks: readonly AssertingCallback[];
  readonly connectionProblems: readonly ConnectionProblems[];
  /** See `Machine.probes`. */
  readonly probes: readonly string[];
}

export interface LastStep {
  readonly nodeIndex: number;
  readonly step: number;
  readonly atUs: number;
}

/** The next window of virtual time to run, and the commands to execute at its start. */
export interface WindowPlan {
  readonly window: number;
  readonly commands: readonly Command[];
  /**
   * A thread may simulate further time slices after `window` without reporting back, as long as its nodes produce no
   * output. It must stop before the slice `limitWindow`.
   */
  readonly limitWindow: number;
  /** The run fails if it takes more than this many further steps. */
  readonly stepsLeft: number;
  /** Stop the run after this step. The current window of virtual time is finished first. */
  readonly untilStep: StepOf | undefined;
}

/**
 * What one thread's nodes did since the previous report. A thread keeps simulating time slices (windows) until its
 * nodes produce output, so all observations and outgoing messages here come from the last window.
 */
export interface WindowReport {
  /** The last window of virtual time that the thread ran. */
  readonly window: number;
  /** The window of virtual time that holds the next known event of this thread's nodes, or Infinity. */
  readonly nextWindow: number;
  /** Steps taken since the last report. */
  readonly steps: number;
  readonly lastStep: LastStep | undefined;
  readonly observations: readonly PlacedObservation[];
  /** The records that actors passed to `Context.narrate`. */
  readonly narrations: readonly PlacedObservation[];
  readonly trace: readonly PlacedRecord[];
  readonly halts: readonly Halt[];
  readonly failures: readonly TurnFailure[];
  /** Messages that trigger faults. */
  readonly sightings: readonly Sighting[];
  readonly activities: readonly PlacedActivity[];
  /** The response to `list-timers`. */
  readonly pending: readonly PendingWork[] | undefined;
  /** Messages for nodes in other threads. */
  readonly departures: readonly Arrival[];
  /** Whether one of these nodes has taken `untilStep`. */
  readonly isUntilStepReached: boolean;
}
