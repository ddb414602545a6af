import type { AnyAddress } from '../runtime/actor/address.js';
import type { DeadLetterReason } from '../runtime/actor/dead-letter.js';
import type { ObservedRecord } from '../runtime/actor/observation.js';
import type { AccessLog } from './races/access/access.js';
import type { FirstWrite } from './faults/aiming/first-writes.js';
import type { FaultPlan } from './faults/plan.js';
import type { ArrivalPlan } from './network/arrival-plan.js';
import type { Violation } from './properties/property.js';
import type { Setup } from './setup.js';

export const DEFAULT_MAX_STEPS = 20_000_000;

/** How a run's nodes are distributed over threads. This affects speed and isolation, but never the trace. */
export type Placement =
  | { readonly kind: 'inline' }
  | { readonly kind: 'threads'; readonly threads: number | 'per-node' };

/**
 * What a run records, and its limits. These settings are plain data and can be sent to other threads. Callbacks are in
 * `RunHooks`.
 */
export interface RunSettings {
  /** Include message payloads in the fingerprint. */
  readonly deepFingerprint?: boolean | undefined;
  /** Record the full trace (observations, deliveries and steps), for diagrams and for comparing runs. */
  readonly keepTrace?: boolean | undefined;
  /** Record what actors pass to `Context.narrate`. This does not affect the run. */
  readonly narrate?: boolean | undefined;
  /** @internal Fill in `RunResult.accessLog`. This does not affect the run. */
  readonly keepAccesses?: boolean | undefined;
  /** @internal Counts all accesses as background work, which saves following every promise. */
  readonly omitOwners?: boolean | undefined;
  /** Collect the abstract protocol states that the run reaches. */
  readonly countStates?: boolean | undefined;
  /**
   * Fill in `RunResult.usage`. It lists the names that occurred in the run: nodes, actors and observation types. It
   * also lists the names that the properties look for. If such a name never occurs, the hunt warns about a likely typo.
   */
  readonly trackUsage?: boolean | undefined;
  /** Stop the run after this step, given as `node:step`, such as `n1:17`. */
  readonly untilStep?: string | undefined;
  /** Pause in the debugger just before this step. */
  readonly breakAtStep?: string | undefined;
  /** The run fails if it takes more steps than this. Default 20 million. */
  readonly maxSteps?: number | undefined;
  /** Deep-freeze messages (inline placement only), so that mutating a sent message throws at the offending line. */
  readonly freezeMessages?: boolean | undefined;
}

export interface RunResult {
  readonly seed: number;
  /** 16 hexadecimal digits. */
  readonly fingerprint: string;
  readonly steps: number;
  readonly simulatedMs: number;
  readonly wallMs: number;
  readonly verdict: 'passed' | 'failed';
  readonly violations: readonly Violation[];
  /**
   * Set if the `eventually` properties were skipped because too few nodes had recovered to make progress. The string
   * gives the reason.
   */
  readonly progressNotOwed?: string;
  /** For each `sometimes` property, 1 if its condition occurred in this run and 0 if not. */
  readonly reached: Readonly<Record<string, number>>;
  readonly setup: Setup;
  readonly plan: FaultPlan;
  /** The plan that controlled when messages arrived, if the `RunSpec` had one. */
  readonly arrivals?: ArrivalPlan;
  /** With `countStates`: hashes of the abstract states that the run reached, in ascending order. */
  readonly states?: readonly number[];
  /** Set with `trackUsage`. A hunt uses these opaque strings to warn about misspelt names and unused properties. */
  readonly usage?: readonly string[];
  readonly faults: Readonly<Record<string, number>>;
  /** For a scenario with processes: how many of the faults hit a request, a write or a timer in progress. */
  readonly faultHits?: number;
  /** @internal With `keepTrace`, for a scenario with processes. */
  readonly firstWrites?: readonly FirstWrite[];
  readonly trace?: readonly TraceRecord[];
  /** With `keepTrace`: the replies of each database, by node id. */
  readonly recordings?: Readonly<Record<string, DatabaseRecording>>;
  /** With `narrate`: the records that actors passed to `Context.narrate`, in trace order. */
  readonly narration?: readonly ObservedRecord[];
  /** @internal With `keepAccesses`, if the run has a database. With `narrate` too, it has the application's lines. */
  readonly accessLog?: AccessLog;
  /** Undeliverable messages, in node order. Absent if there were none. They do not affect the fingerprint. */
  readonly deadLetters?: readonly DeadLetterCount[];
  /**
   * The first 20 errors thrown by actor handlers, plus the error that caused a violation. Use them for display only,
   * because error messages vary between JavaScript engines.
   */
  readonly failures?: readonly TurnFailure[];
  /**
   * The nondeterministic calls that were detected, such as `Date.now()`, oldest first within each thread. Only set if
   * the nondeterminism guard is on and the run uses the `threads` placement.
   */
  readonly escapes?: readonly string[];
  /** The call that the first entry of `escapes` reports, such as `Date.now()`. */
  readonly firstEscapedCall?: string;
  /** Classifies the first violation. Runs that fail in the same way have the same group, whatever their seed. */
  readonly failureGroup?: string;
  /** The measurements that the scenario's `gauge` took, by name. */
  readonly figures?: Readonly<Record<string, readonly number[]>>;
  /** The monitors' `exemptionCounts`, by `property: exemption`. */
  readonly exemptions?: Readonly<Record<string, { readonly checked: number; readonly excused: number }>>;
  /** The id of the thread that ran each node, as reported by that thread. */
  readonly threadsOfNodes?: Readonly<Record<string, number>>;
}

/** The replies of a database server in one run. */
export interface DatabaseRecording {
  /** For example `PostgreSQL 15.18`. */
  readonly server: string;
  /** Compressed and opaque. */
  readonly replies: string;
}

/** Why the runtime or the transport dropped a message. Messages dropped by an injected fault are not counted. */
export type LossReason = DeadLetterReason | 'unknown-peer' | 'too-large';

/** Counts the undeliverable messages that share a destination, type and reason. */
export interface DeadLetterCount {
  readonly to: AnyAddress;
  /** The type of the messages. */
  readonly type: string;
  readonly reason: LossReason;
  readonly count: number;
  /**
   * The sender of the first message that was counted here. `step` (`node:step`) and `atMs` say when that message was
   * dropped.
   */
  readonly from: AnyAddress;
  readonly step: string;
  readonly atMs: number;
  /** More about why the first of these messages was undeliverable, for display. Empty if `reason` says it all. */
  readonly detail: string;
}

/**
 * An error thrown by an actor's handler. The error message varies between JavaScript engines, so it is not part of the
 * fingerprint.
 */
export interface TurnFailure {
  readonly node: string;
  /** The actor's path, or '' if the runtime itself threw. */
  readonly actor: string;
  readonly step: number;
  readonly atUs: number;
  /** True if an assertion failed. This fails the run even if the scenario tolerates actor failures. */
  readonly isAssertion: boolean;
  /**
   * Set if no handler threw, and one of the simulator's built-in checks failed instead. The value is the name of that
   * check, such as `recovers-what-was-durable`.
   */
  readonly property?: string;
  /** If a process failed: the user's `file:line`. */
  readonly place?: string;
  /** The error with its stack. */
  readonly text: string;
}

/** One trace record. A trace is ordered by time, then node, then step. */
export type TraceRecord =
  | { readonly kind: 'observation'; readonly record: ObservedRecord }
  | {
      readonly kind: 'delivery';
      readonly node: string;
      readonly step: number;
      readonly atUs: number;
      readonly from: string;
      readonly to: string;
      readonly type: string;
      readonly causeStep: number;
      readonly sentAtUs: number;
      /** The sending node's number for the message. A duplicate has the number of its original. */
      readonly sequence?: number;
    }
  | {
      /**
       * The network dropped a message: at the sender, or at the receiver if the connection broke while the message was
       * in flight.
       */
      readonly kind: 'lost';
      readonly node: string;
      readonly step: number;
      readonly atUs: number;
      readonly from: string;
      readonly to: string;
      readonly type: string;
      readonly causeStep: number;
      readonly sentAtUs: number;
      /** The name of the planned fault that dropped the message. */
      readonly by: string;
    }
  | {
      readonly kind: 'step';
      readonly node: string;
      readonly step: number;
      readonly atUs: number;
      readonly what: string;
    }
  | {
      readonly kind: 'fault';
      readonly atUs: number;
      readonly name: string;
      readonly fault: string;
      readonly what: 'do' | 'undo';
      /** Set if an event triggered this fault. Names the node where the event happened. */
      readonly triggeredBy?: string;
    };
