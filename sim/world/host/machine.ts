import type { ActorSpec, AnyActorDefinition } from '../../../runtime/actor/actor.js';
import type { ActorNode } from '../../../runtime/actor/actor-node.js';
import type { AnyAddress, NodeId } from '../../../runtime/actor/address.js';
import type { Envelope } from '../../../runtime/actor/envelope.js';
import type { Observation, ObservedRecord } from '../../../runtime/actor/observation.js';
import type { NodePorts, Random } from '../../../runtime/ports.js';
import type { Message } from '../../../runtime/schema/data.js';
import type { AccessLog } from '../../races/access/access.js';
import type { CrashKind, DiskFaults } from '../../disk/index.js';
import type { Activity } from '../../faults/aiming/activity.js';
import type { ProcessPlan } from '../../faults/plan.js';
import type { ConnectionFault, DatabaseFault } from '../../faults/world-control.js';
import { isProcessDefinition, type DatabaseKind, type ProcessDefinition } from '../../process-nodes.js';
import type { DatabaseRecording } from '../../run.js';
import type { NodePlan, WorkItem } from '../../setup.js';

/**
 * The operating system of a node that runs a Node.js process (see `sim/process`). It holds what an actor's state
 * cannot: the process's heap, and the files that survive a crash. One machine lasts for the whole run.
 */
export interface Machine {
  /** Set if the node runs a database server instead of a process. */
  readonly database?: Database;
  /** The APIs and addons that cannot be simulated, and that the node's processes tried and did without. */
  readonly probes?: ReadonlySet<string>;
  /** Called when the node goes down. */
  crash(kind: CrashKind): void;
  /** Called when the node's disk is erased. The node is down. */
  wipeDisk(): void;
  /** Describes what the process is waiting for. */
  waits(): readonly string[];
  /** What the run may have to wait for before it ends. */
  pendingWork(): PendingWork;
  /** The awaits that were unfinished when the process ran out of work and exited, as `node at file:line`. */
  abandonedAwaits(): readonly string[];
  /** The errors in work that a test's client did not await, unless they failed the seed. One for each line. */
  unawaitedErrors(): readonly string[];
  assertingCallbacks(): readonly AssertingCallback[];
  connectionProblems(): ConnectionProblems;
  /** Called when a fault resets the node's connections to these nodes. */
  resetConnections(peers: readonly NodeId[]): void;
  controlConnection(fault: ConnectionFault): void;
  /** Called when the run has ended. Releases everything that would keep the heap reachable. */
  dispose(): void;
}

/** A refused connection to a port of the process's own node. */
export interface LocalhostAttempt {
  readonly node: NodeId;
  readonly port: number;
  /** The environment variables that hold this address. */
  readonly variables: Readonly<Record<string, 'url' | 'host' | 'port'>>;
  /** The database that the port or the variables suggest. */
  readonly kind: DatabaseKind | undefined;
}

/** Signs that a failed run was set up wrongly. */
export interface ConnectionProblems {
  readonly node: NodeId;
  readonly localhostAttempts: readonly LocalhostAttempt[];
  /** Why the node has accepted no connection, although another node tried. */
  readonly unserved: string | undefined;
  /** Set if another node tried a port on which this one does not listen, even if other connections succeeded. */
  readonly wrongPort: string | undefined;
  /** The wrong addresses that peers have for the node of `startNode`. The kernel has delivered their messages anyway. */
  readonly wrongAddresses: readonly string[];
}

/** A database (see `sim/database`) at the end of a run. */
export interface FinalDatabase {
  query(statement: string, parameters: readonly unknown[]): unknown;
  /** Says how to connect, if the run suggests that the application has the wrong address or login. */
  advice(attempts: readonly LocalhostAttempt[]): string | undefined;
  /** Only a traced run has one. */
  recording(): DatabaseRecording | undefined;
  facts(): DatabaseFacts;
  /** Builds the accesses to all databases from the records since the last call. A run always asks the same database. */
  accessLog(records: readonly ObservedRecord[], databases: ReadonlyMap<NodeId, DatabaseFacts>): AccessLog;
}

/** What is needed to analyse the statements that a database has run. */
export interface DatabaseFacts {
  /** Undefined for Redis, and if the server could not be asked. */
  readonly catalog: unknown;
  /** The server's wall clock minus the time of the run. */
  readonly wallAheadUs: number;
}

export interface Database extends FinalDatabase {
  /** Set if the run has no result, because it left its recording and there is no server. */
  readonly refusal: Error | undefined;
  inject(fault: DatabaseFault): void;
  /** Starts a search for jobs that are waiting, or due after this time of the run. `pendingWork` has the result. */
  searchForJobs(afterUs: number): void;
  /** Stops the server when the run has ended. */
  release(): void;
}

export interface PendingWork {
  readonly node: NodeId;
  readonly timers: readonly PendingTimer[];
  /** When the node last ran code that is not in a package, in the time of the run. */
  readonly ownCodeUs: number;
  /** In the time of the run: when a connection last waited for the node to listen, or an unawaited check continues. */
  readonly startingUs?: number;
  /** Set if a database's latest search for jobs has found one, has failed or has not finished. */
  readonly mayHoldJobs?: boolean;
}

export interface PendingTimer {
  /** For example `setTimeout(60000) on api`. */
  readonly name: string;
  /** The name with a rounded delay. Undefined for the timeout of a socket or signal, which is never periodic work. */
  readonly period: string | undefined;
  /** When the round of periodic work that set this timer started. `-Infinity` if the timer may be a retry's backoff. */
  readonly roundStartUs: number;
  /** In the time of the run. */
  readonly dueUs: number;
  /** Whether it keeps its process running, and no similar timer has fired. */
  readonly isNew: boolean;
  /** Whether a similar timer has fired. */
  readonly hasFired: boolean;
  /** Whether similar timers have fired so often that the run does not wait for this one. */
  readonly isRoutine: boolean;
  /** Whether it repeats the user's code in a server so slowly that it may be a sweep, which acts only in a later round. */
  readonly maySweep: boolean;
}

/** The services that the simulator provides to a machine. */
export interface MachineHost {
  readonly seed: number;
  readonly node: NodeId;
  /** Whether the node has the role `client`. */
  readonly isClient: boolean;
  /** All nodes of the run, in the order of the setup. */
  readonly nodes: readonly NodeId[];
  /** Like `nodeOf`, but returns the string from `nodes` if there is one. V8 finds that in a map much faster than a new string. */
  nodeOf(address: AnyAddress): NodeId;
  readonly nodePlans: readonly NodePlan[];
  /** The requests to all nodes. */
  readonly workload: readonly WorkItem[];
  readonly processPlan: ProcessPlan;
  /** The length of a window. Faults start at its multiples. */
  readonly lookAheadUs: number;
  readonly isTraced: boolean;
  /** Whether the narration is only wanted for `RunSettings.keepAccesses`, and so needs no lines or output. */
  readonly narratesOnlyAccesses: boolean;
  /** Whether the run keeps its accesses, or has a database and is narrated. */
  narratesAccesses(): boolean;
  /** See `RunSettings.omitOwners`. */
  readonly omitsOwners: boolean;
  /** This node's entry in `RunSpec.recordings`. */
  readonly recording: DatabaseRecording | undefined;
  databaseAt(node: NodeId): DatabaseKind | undefined;
  /** The time of the run after a delay on the node's clock. */
  timeAfterUs(delayUs: number): number;
  /** Reports something at which a fault can be aimed. */
  report(activity: Activity, atUs: number): void;
  /** Set by the first `bindTo` on this node. */
  machine: Machine | undefined;
  step(): number;
  /** See `RunHooks.machineRandom`. */
  readonly replaceRandom: ((name: string, own: Random) => Random) | undefined;
  diskFaults(): DiskFaults;
  /** Sends a message without an actor, which also works while the node is down. */
  send(to: AnyAddress, message: Message): void;
  /** Records a detail for explanations outside of any turn, which also works while the node is down. */
  narrate(observation: Observation): void;
  /** Adds bytes that the process wrote to the fingerprint. `subject` names their destination. */
  recordOutput(subject: string, bytes: Uint8Array): void;
  /**
   * Fails the run with a violation of the given built-in property. The first line of `text` becomes its message.
   * @param place The user's `file:line`.
   */
  fail(property: string, text: string, place?: string): void;
  /** Turns off the nondeterminism guard for the rest of the current turn. */
  suspendGuard(): void;
  /** Set by `bindTo`, unless the node runs a database. */
  embedding?: Embedding;
  /** Set by a tool that watches the turns of actors, so that it also sees the actors that a process starts. */
  watchActor?: (spec: ActorSpec) => ActorSpec;
  /** The node's actor runtime. Call it only while the node is up. */
  actors(): ActorNode;
  /** Delivers a message to an actor of this node, outside of any turn. A crash drops it. */
  deliver(envelope: Envelope): void;
  /** Calls the node's actor runtime after a delay, outside of any turn. A crash drops the call. */
  callActors(delayUs: number, call: (actors: ActorNode) => void): void;
  /** Crashes the node and starts it again immediately. Call it only from `callActors`. */
  reboot(): void;
  /** Counts a message as a dead letter, like one that exceeds the scenario's `maxFrameBytes`. */
  dropTooLarge(envelope: Envelope): void;
}

/** Connects a node's process to the other actors of the node. */
export interface Embedding {
  /** Returns ports that pass the actors' work, and their messages for local clients, to the process. */
  wrapPorts(ports: NodePorts): NodePorts;
  /** The packages that the process gets instead of loading them. Each function is called at the first import. */
  readonly packages: ReadonlyMap<string, () => object>;
  /** Returns true if it has taken a message from outside the node, so that no actor gets it. */
  intercept?(envelope: Envelope): boolean;
  /** Called each time the node has handled an event. */
  afterEvent?(): void;
}

/** The definition of an actor that needs a machine. The simulator runs the definition that `bindTo` returns. */
export interface MachineActorDefinition extends ProcessDefinition {
  bindTo(host: MachineHost): AnyActorDefinition;
}

export function needsMachine(definition: AnyActorDefinition): definition is MachineActorDefinition {
  return isProcessDefinition(definition);
}

/** Whether a value came from `postgres`, `mysql` or `redis`. */
export function isDatabase(value: unknown): value is ActorSpec {
  return (value as { readonly definition?: MachineActorDefinition } | undefined)?.definition?.database !== undefined;
}

/** One of the user's lines that a process ran. A `process-callback` narration record lists them in order. */
export type RanLine = {
  /** `file:line`. */
  readonly place: string;
  /** The text of the line. */
  readonly source: string;
  /** The value that the line assigned or that its `await` returned, as `util.inspect` prints it. */
  readonly value?: string;
  /** The line ended with an `await` that did not finish in this step. */
  readonly waits?: true;
  /** The line did not run from its start, but from an `await` of an earlier step. */
  readonly resumes?: true;
  /** The node's earlier step that reached the `await` or scheduled the callback. */
  readonly continues?: number;
};

/** A callback with an assertion that the client of a test has registered. */
export interface AssertingCallback {
  readonly place: string;
  readonly hasRun: boolean;
}
