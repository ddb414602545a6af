import type { NodeId } from '../../../runtime/actor/address.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { AppliedCommand, Observation } from '../../../runtime/actor/observation.js';
import type { PlannedFault } from '../../faults/plan.js';
import type { DiskOperation } from '../capture/disk-log.js';
import type { Cause } from '../../races/access/cause.js';
import type { StateRead } from '../state/state-reads.js';
import type { StateChange } from '../state/state-changes.js';
import type { Subjects } from '../../properties/subjects.js';
import type { Sent, Turn } from '../capture/turn.js';
import type { LostTimer, ProcessStep } from '../process/process-steps.js';

export interface Story {
  /** The nodes, ids and numbers that the violation is about. */
  readonly subjects: Subjects;
  /** In time order. */
  readonly events: readonly StoryEvent[];
  /** For an end-of-run violation: the parts of the final states that the property read, most suspicious first. */
  readonly heldAtEnd?: readonly Holding[];
  /** Only a run with a database has one. */
  readonly cause?: Cause;
}

/** The value at one path of an actor's state. */
export interface Holding {
  readonly actor: string;
  readonly path: string;
  readonly value: unknown;
}

/** A call that a handler made on its context, such as `storage.put` or `setTimer`. */
export interface ContextCall {
  readonly method: string;
  readonly args: readonly unknown[];
}

/** A value that a handler got from its context rather than from its state or its message. */
export interface ContextInput {
  /** The call as it was written, such as `nowMs()` or `random(backoff).between(0, 9)`. */
  readonly call: string;
  readonly value: unknown;
}

export type StoryEvent = TurnEvent | NodeEvent | FaultEvent | LossEvent;

export interface TurnEvent {
  readonly kind: 'turn';
  readonly atUs: number;
  readonly turn: Turn;
  readonly observations: readonly Observation[];
  /** The handler's changes to the actor's state, if they were recorded. */
  readonly changes?: readonly StateChange[];
  /** The property was violated here. */
  readonly isViolation: boolean;
  /** A comparison with the same actor on another node. Set for the step that violated the property, or that made replicas differ. */
  readonly twin?: Twin;
  /** True if this event is a direct cause of the violation, in which case it is shown in full. */
  readonly isKey?: boolean;
  /** The observations from this event that are needed to make the property fail. */
  readonly evidence?: readonly Observation[];
  /** If `isKey` is set: the parts of the actor's state that the handler read. */
  readonly reads?: readonly StateRead[];
  /** The inputs that the handler got from its context: clock readings, random numbers, and fault points that fired. */
  readonly inputs?: readonly ContextInput[];
  /** The handler's storage writes, timers and `startWork` calls, in call order. */
  readonly calls?: readonly ContextCall[];
  /** The types of the messages that the handler sent with `beforeDurable`. */
  readonly sentEarly?: readonly string[];
  /** The messages from this handler that were lost because the receiving node was down. */
  readonly sentToDownNodes?: readonly Sent[];
  /** The arguments of a signal, such as the ask that timed out. */
  readonly signalled?: readonly unknown[];
  /** For a restart: the differences between the actor's last state and its state after starting. */
  readonly sinceLastIncarnation?: readonly StateChange[];
  /** For a liveness violation: how often the actor handled a similar input near the end of the run. */
  readonly repeats?: number;
  /** What this event means for an operation that is not linearizable, or for a request that is stuck. */
  readonly note?: string;
  /** Set if the event stands for these commands of a user's state machine, and not for the rest of its turn. */
  readonly commands?: readonly AppliedCommand[];
  /** Set if the actor is a process. The details that only actors have are then absent. */
  readonly process?: ProcessDetails;
}

/** A step of a process, and how it relates to other steps. */
export interface ProcessDetails extends ProcessStep {
  /** The HTTP request that started the work which this step continues. */
  readonly request?: string;
  /** Set if the step belongs to work that overlaps with an earlier run of the same code. */
  readonly overlaps?: {
    /** The steps at which the earlier run and this one started. */
    readonly first: StepAddress;
    readonly second: StepAddress;
    /** Where the earlier run was waiting when this one started. */
    readonly waiting?: { readonly step: StepAddress; readonly place: string };
    /** The lines at which the earlier run got the same value. */
    readonly sameValues: readonly { readonly step: StepAddress; readonly place: string; readonly value: string }[];
  };
}

/**
 * Used when a violation involves two nodes, such as two leaders in one term. It compares the violating actor's state
 * with the state of its counterpart on the other node. The counterpart emitted the same kind of observation at `step`.
 */
export interface Twin {
  readonly step: StepAddress;
  /** The differences between the two states. `before` is the other actor's value, and `after` is this actor's value. */
  readonly differences: readonly StateChange[];
}

/** A placeholder observation type for a property that failed while the node was recovering. */
export const RECOVERING = 'node-recovering';

/** An event that affects a whole node, such as a start, crash or halt. */
export interface NodeEvent {
  readonly kind: 'node';
  readonly atUs: number;
  readonly node: NodeId;
  /** The node's last step before the event. */
  readonly step: StepAddress;
  readonly observation: Observation;
  readonly isViolation: boolean;
  /**
   * If the failure involves storage: the node's most recent disk operations, going back at most to its previous start,
   * crash or halt.
   */
  readonly disk?: readonly DiskOperation[];
  /** If the failure involves storage and this event is a crash: the changes that had not been synced. */
  readonly unsynced?: readonly DiskOperation[];
  /** The timeouts of the user's code that this crash destroyed. */
  readonly lostTimers?: readonly LostTimer[];
  /** For a violation of linearizability: the write that this crash lost. */
  readonly note?: string;
}

export interface FaultEvent {
  readonly kind: 'fault';
  /** When the fault started. */
  readonly atUs: number;
  readonly name: string;
  readonly fault: string;
  readonly planned: PlannedFault | undefined;
  /** For a triggered fault: the node that triggered it. */
  readonly triggeredBy?: NodeId;
}

/** All messages of one type that a fault dropped on one link. */
export interface LossEvent {
  readonly kind: 'loss';
  readonly atUs: number;
  /** The step that sent the first dropped message. */
  readonly step: string;
  readonly from: string;
  readonly to: string;
  readonly type: string;
  readonly by: string;
  readonly count: number;
  /** The messages are TCP segments of any type. */
  readonly isTcp?: true;
  readonly message: Sent['message'] | undefined;
}
