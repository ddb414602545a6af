import type { Plain } from '../../runtime/schema/data.js';
import type { Random } from '../../runtime/ports.js';
import type { Type } from '../../runtime/schema/schema.js';
import type { NodePlan } from '../setup.js';
import type { FaultTarget } from './plan.js';
import type { DirectedLinks, ResolvedTarget, WorldControl } from './world-control.js';

export type FaultParams = Readonly<Record<string, Plain>>;

export interface DrawContext {
  readonly nodes: readonly NodePlan[];
  readonly faultMs: number;
  /** For each program, the other versions that a node can switch to. */
  readonly builds?: Readonly<Record<string, readonly string[]>>;
  /** The ids of the nodes that database faults can hit. Default: all. */
  readonly databases?: readonly string[];
  /** The fault points that can fire. */
  readonly faultPoints?: readonly string[];
  /** The message types that a fault can target. */
  readonly messageTypes?: readonly string[];
  /** In half of the partial and bridge partitions, cut only the links between servers. */
  readonly cutsSpareClients?: boolean;
  /** The maximum clock drift, in parts per million. */
  readonly maxDriftPpm?: number;
}

/** The next stage of a multi-stage fault: a number that identifies the stage, and the delay until it runs. */
export interface NextStage {
  readonly cursor: number;
  readonly afterUs: number;
}

/** Scenario information needed to validate a fault's parameters. */
export interface PlanContext {
  readonly programs?: readonly string[];
}

/** The generated parts of one fault. The start time is generated separately, in the same way for all kinds. */
export interface DrawnFault {
  readonly target: FaultTarget;
  readonly forMs: number;
  readonly params: FaultParams;
}

/**
 * The target of a network fault, as two lists of node indexes. For a `node` or `observer` target, `from` is that node
 * and `to` is the others. For a `links` target, the lists are the two sides. For `all`, both lists hold every node.
 */
export interface LinkEnds {
  readonly kind: FaultTarget['kind'];
  readonly from: readonly number[];
  readonly to: readonly number[];
  isServer(node: number): boolean;
}

/** Defines a kind of fault: its parameters, how to inject and undo it, its budget cost, and how to generate one. */
export interface FaultEntry {
  readonly name: string;
  readonly describes: string;
  readonly concerns: 'nodes' | 'links';
  /** Affects both directions, even if the target names only one. */
  readonly bothWays: boolean;
  /**
   * Lets a network fault choose which links it affects, as a ring partition does. By default it affects every link from
   * `ends.from` to `ends.to`. The reverse links are included if `bothWays` is set or the target is a single node.
   */
  shape?(ends: LinkEnds): readonly DirectedLinks[];
  readonly parameters: Readonly<Record<string, Type<Plain>>>;
  /** Whether the fault has a duration and must be undone. Otherwise it is instantaneous. */
  readonly lasts: boolean;
  /**
   * How much each affected node counts towards `maxDown`: 1 if the node is down or paused during the fault, and
   * otherwise 0.
   */
  readonly costPerNode: 0 | 1;
  /**
   * With `down` (the default), an affected node counts towards `maxDown` only while the fault lasts. With `diskLost`,
   * the node counts for the rest of the run, because restarting does not bring its data back. It then also counts
   * towards `maxDiskLost`.
   */
  readonly costClass?: 'down' | 'diskLost';
  /** True if an affected node may halt itself, during or after the fault. Such a halt does not fail the run. */
  readonly mayHalt: boolean;
  /** Whether this kind of fault is enabled by default, when a scenario does not list the kinds it wants. */
  readonly inSwarm: boolean;
  /**
   * Set this for faults that are common in production, such as crashes and partitions. Generated plans use them up to
   * three times as often as related kinds.
   */
  readonly isCommon?: boolean;
  begin(control: WorldControl, target: ResolvedTarget, params: FaultParams, name: string): void;
  /**
   * For multi-stage faults: runs the stage at `cursor`. Stage 0 runs right after `begin`. Returns undefined after the
   * last stage.
   */
  proceed?(
    control: WorldControl,
    target: ResolvedTarget,
    params: FaultParams,
    name: string,
    cursor: number,
  ): NextStage | undefined;
  /** Validates the parameters against the scenario. Returns `parameter: problem; remedy`, or undefined. */
  findFault?(params: FaultParams, context: PlanContext): string | undefined;
  /** Undoes the fault on the given nodes. Link rules are removed by the fault's name. */
  end(control: WorldControl, target: ResolvedTarget, params: FaultParams, name: string): void;
  /** Generates a fault of this kind. Returns undefined if the cluster has no suitable target. */
  draw(random: Random, context: DrawContext): DrawnFault | undefined;
}
