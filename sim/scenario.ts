import type { Program } from '../runtime/actor/actor.js';
import type { AnyAddress, NodeId } from '../runtime/actor/address.js';
import type { Message, Plain } from '../runtime/schema/data.js';
import type { Random } from '../runtime/ports.js';
import type { FaultPlan, PlannedFault } from './faults/plan.js';
import type { StateAbstraction } from './trace/state-abstraction.js';
import type { ArrivalPlan } from './network/arrival-plan.js';
import type { LatencyModel } from './network/latency.js';
import type { Gauge, Properties } from './properties/property.js';
import type { DatabaseRecording } from './run.js';
import type { NodePlan, Setup } from './setup.js';

export type { NodePlan, Setup, WorkItem } from './setup.js';

/**
 * Controls how fault plans are generated (swarm testing). Each seed first picks which kinds of faults to enable, then
 * how many of each to inject.
 */
export interface SwarmOptions {
  /** The kinds of faults to choose from, such as `crash`. Default: the standard set. */
  readonly faults?: readonly string[];
  /**
   * The maximum number of `server` nodes that can be down or paused at the same time. Default: a minority, but at least
   * 1 if a server runs a Node.js process.
   */
  readonly maxDown?: number;
  /** The maximum number of faults in one run. Default 24. */
  readonly maxFaults?: number;
  /** Observation types that can trigger a fault, such as `became-leader`. Default: none. */
  readonly reactTo?: readonly string[];
  /** Message types that can trigger a fault. Default: none. */
  readonly reactToMessages?: readonly string[];
  /**
   * Lets a triggered fault fire several times, for example to crash each new leader. Also lets a triggered partition
   * isolate the node where the trigger occurred. The triggers are listed in `reactTo` and `reactToMessages`. Default
   * false.
   */
  readonly reactAgain?: boolean;
  /**
   * Kinds of faults to concentrate on. One run in three uses only these kinds, several times each. List the kinds that
   * find the most bugs. Default: none.
   */
  readonly oftenOnly?: readonly string[];
  /**
   * If true, half of the `partition-partial` and `partition-bridge` faults cut only links between servers, so that
   * clients can still reach every server. Default false.
   */
  readonly cutsSpareClients?: boolean;
  /** Kinds of faults to enable in addition to `faults`. */
  readonly alsoFaults?: readonly string[];
  /** The maximum number of servers that can lose durable data during one run. Default: `maxDown`. */
  readonly maxDiskLost?: number;
  /**
   * For each program, the names of the programs that are other versions of it. Upgrade faults switch nodes to those
   * versions and back. Default: none.
   */
  readonly builds?: Readonly<Record<string, readonly string[]>>;
  /**
   * The names of the fault points that the simulator may activate. Actors declare a fault point by calling
   * `context.faultPoint`. Default: none.
   */
  readonly faultPoints?: readonly string[];
  /** The maximum clock drift that the protocol tolerates, in parts per million. Default 500. */
  readonly maxDriftPpm?: number | ((setup: Setup) => number);
  /**
   * If true, then in one seed out of four a minority of the servers stays broken after fault injection ends, while all
   * other nodes recover. Default false.
   */
  readonly leavesBroken?: boolean;
  /**
   * Faults to inject in every run in addition to the random ones, such as an upgrade. If the fault limits would be
   * exceeded, random faults are dropped first. Default: none.
   */
  readonly scripted?: (setup: Setup, random: Random) => readonly PlannedFault[];
}

/**
 * Describes a simulation: the nodes, the workload, the faults and the properties to check. Each worker thread loads the
 * scenario by module URL and export name. A scenario that is passed as an object can only run in the calling thread.
 */
export interface Scenario {
  /** The name used in reports and artifacts. */
  readonly name: string;
  /** The programs that nodes can run, by name. Each node in the setup refers to one. */
  readonly programs: Readonly<Record<string, Program>>;
  /** Generates the cluster and its workload. `params` are the scenario's parameters (default `{}`). */
  setup(random: Random, params: Plain): Setup;
  /** The minimum latency of any link, in milliseconds. Default 1. */
  readonly minLatencyMs?: number;
  /** The base latency of every link, sampled for each message. Default 1 to 5 ms. */
  readonly latencyMs?: { readonly min: number; readonly max: number };
  /**
   * An alternative to `latencyMs`: one latency model for all links, or a pure function that returns the model for each
   * link.
   */
  readonly latency?: LatencyModel | ((from: NodePlan, to: NodePlan) => LatencyModel);
  /**
   * The maximum encoded size of a message, in bytes. Larger messages are dropped, as in production. Set it to the
   * `limits.maxFrameBytes` of your nodes. Both default to 8 MiB.
   */
  readonly maxFrameBytes?: number;
  /**
   * How long the fault phase lasts, in milliseconds. This is the first part of a run, during which faults are injected.
   */
  readonly faultMs: number;
  /**
   * How long the healing phase lasts, in milliseconds. It starts when the fault phase ends and the faults are undone.
   * The cluster must make progress during it.
   */
  readonly healMs: number;
  /**
   * The name of a `sometimes` property that signals completion. The run stops as soon as that property's condition
   * occurs, and the end-of-run checks are skipped.
   */
  readonly endsWhen?: string;
  /** If true, the end-of-run checks also run when `endsWhen` stops the run. Default false. */
  readonly checksEarlyEnd?: boolean;
  /** 'none', or options for generating a fault plan from each seed. A plan passed to the run overrides this. */
  readonly faults: 'none' | SwarmOptions;
  /**
   * Chooses the nodes that recover when fault injection ends. The simulator undoes the faults on these nodes and
   * restarts any that are down. All other nodes stay crashed, paused or partitioned. `plan` lists the faults of the
   * run. Default: all nodes recover.
   */
  core?(setup: Setup, random: Random, plan: FaultPlan): readonly NodeId[];
  /**
   * Decides whether the `eventually` properties apply when only the nodes in `core` are healthy. Return undefined to
   * check them, or a reason such as "no quorum" to skip them. By default they are checked if a majority of the servers
   * and all `store` nodes are healthy.
   */
  whyNotOwed?(setup: Setup, core: readonly NodeId[]): string | undefined;
  /** The properties to check. */
  readonly properties: Properties;
  /**
   * Defines the protocol states that a hunt counts for coverage. By default a state is an observation type with its
   * small fields, or a pair of consecutive observation types.
   */
  readonly abstractState?: (setup: Setup) => StateAbstraction;
  /**
   * Allows actors to throw and be restarted by their supervisors, for example to test supervision. By default, a
   * handler that throws fails the run, and so do Raft replicas that differ. A failed assertion always fails the run.
   */
  readonly toleratesActorFailures?: boolean;
  /**
   * Enables extra checks on every nth seed. Actors emit diagnostic records with `Context.narrate`. For these seeds,
   * each monitor's `follow` method receives the records. This slows the run down but does not change its behaviour.
   * Default: never.
   */
  readonly followEvery?: number;
  /** Creates a `Gauge`, which takes measurements of a run, such as its recovery time. */
  readonly gauge?: (setup: Setup) => Gauge;
  /**
   * A hunt fails if the condition of a `sometimes` property never occurs. This rule applies only after this many seeds
   * have run. Default 100.
   */
  readonly sometimesAfterSeeds?: number;
  /**
   * The names of findings that neither fail a hunt nor cause a warning, such as a property that is expected to see nothing.
   * A failure's message shows its name. A violation cannot be accepted. Default: none.
   */
  readonly accept?: readonly string[];
  /**
   * Returns slightly smaller clusters for the minimiser to try. A correct system must still satisfy all properties in
   * each of them. `smallerMemberships` covers the common case. You do not need this function to remove `client` nodes,
   * because the minimiser does that itself. The minimiser also drops the workload items that are addressed to removed
   * nodes.
   */
  shrinkSetup?(setup: Setup): readonly Setup[];
  /**
   * Returns the simulated duration and result of an external operation, such as a shell command. Actors start these
   * operations with `Context.startWork`. By default an operation succeeds immediately with null.
   */
  simulateWork?(work: SimulatedWork): SimulatedWorkOutcome;
}

/** An external operation, such as a shell command, that an actor started with `Context.startWork`. */
export interface SimulatedWork {
  readonly node: NodeId;
  readonly kind: string;
  readonly input: Plain;
  /** How many times this node has started this kind of operation before, including in earlier incarnations. */
  readonly occurrence: number;
  readonly random: Random;
}

/** How an operation started with `Context.startWork` behaves in simulation. */
export interface SimulatedWorkOutcome {
  readonly durationMs: number;
  readonly result:
    | { readonly ok: true; readonly value: Plain }
    | { readonly ok: false; readonly error: string; readonly mayHaveHappened: boolean };
  /**
   * Messages that model the operation's side effects, such as a message to a node that records them. The messages are
   * sent when the operation ends, before the calling node gets the result, and even if that node has crashed.
   */
  readonly effects?: readonly { readonly to: AnyAddress; readonly message: Message }[];
}

/** Identifies a scenario so that any thread or machine can load it. */
export interface ScenarioReference {
  /** The absolute `file:` URL of the module. */
  readonly module: string;
  readonly export: string;
  readonly params: Plain;
}

/** The inputs that determine a run. If `setup` or `plan` is omitted, it is generated from the seed. */
export interface RunSpec {
  readonly seed: number;
  readonly setup?: Setup;
  readonly plan?: FaultPlan;
  /** Adjusts or replaces the scenario's message latencies. */
  readonly arrivals?: ArrivalPlan;
  readonly params?: Plain;
  /** Overrides the scenario's phase durations. */
  readonly phases?: { readonly faultMs: number; readonly healMs: number };
  /** Stops the run early at this time and skips the end-of-run checks. By default the run goes to its end. */
  readonly cutAtMs?: number;
  /** `RunResult.recordings` of the same run. They stand in for database servers that this machine cannot run. */
  readonly recordings?: Readonly<Record<string, DatabaseRecording>>;
}
