import { nodeOf, type NodeId } from '../../../runtime/actor/address.js';
import type { Envelope } from '../../../runtime/actor/envelope.js';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { WriteAheadLogOptions } from '../../../runtime/storage/index.js';
import type { PlacedActivity } from '../../faults/aiming/activity.js';
import type { ProcessPlan } from '../../faults/plan.js';
import type { FrameLimit } from '../../network/frame-limit.js';
import type { Links } from '../../network/links.js';
import type { RunSettings, TurnFailure } from '../../run.js';
import type { NodePlan, RunSpec, Scenario, WorkItem } from '../../scenario.js';
import type { FingerprintChains } from '../../trace/fingerprint.js';
import type { TraceRecorder } from '../../trace/trace-recorder.js';
import type { MessageWatches } from '../../faults/message-watches.js';
import type { NameTable } from '../name-table.js';
import type { RunHooks } from '../run-hooks.js';
import type { DatabaseKind } from '../../process-nodes.js';
import type { MachineHost } from './machine.js';

/** The services that a simulated node needs from the `Group` that hosts it. */
export interface NodeWorld {
  readonly seed: number;
  readonly seedHash: number;
  readonly epochUs: number;
  readonly scenario: Scenario;
  readonly nodes: readonly NodePlan[];
  readonly workload: readonly WorkItem[];
  readonly processPlan: ProcessPlan;
  readonly lookAheadUs: number;
  readonly recordings: RunSpec['recordings'];
  readonly databaseAt: (node: NodeId) => DatabaseKind | undefined;
  /** What the processes have done since the last report. */
  readonly activities: PlacedActivity[];
  readonly storage: WriteAheadLogOptions;
  readonly names: NameTable;
  readonly links: Links;
  readonly frameLimit: FrameLimit;
  readonly chains: FingerprintChains;
  /** Set if the full trace is recorded. */
  readonly trace: TraceRecorder | undefined;
  readonly settings: RunSettings;
  readonly hooks: RunHooks;
  /** Whether `Context.narrate` is enabled. */
  readonly isNarrated: boolean;
  readonly maxStepsPerNode: number;
  readonly maxEventsPerWindow: number;
  /** Set if the plan has faults that are triggered by messages. */
  readonly watches: MessageWatches | undefined;
  /** Called before each actor handler runs, for breakpoints. */
  readonly beforeTurn: ((node: NodeId, step: number) => void) | undefined;
  /** Passes an envelope to the node with this index, in this thread or another. */
  deliver(toIndex: number, arrivalUs: number, order: number, sentAtUs: number, envelope: Envelope): void;
  observe(nodeIndex: number, record: ObservedRecord): void;
  narrate(nodeIndex: number, record: ObservedRecord): void;
  /** Schedules the node to run, because it has an event at `timeUs`. */
  wake(nodeIndex: number, timeUs: number): void;
  halted(nodeIndex: number, reason: string): void;
  /** Reports an error thrown by an actor's handler. */
  diagnose(failure: TurnFailure): void;
}

type MachineFact =
  | 'seed'
  | 'node'
  | 'isClient'
  | 'nodes'
  | 'nodeOf'
  | 'nodePlans'
  | 'workload'
  | 'processPlan'
  | 'lookAheadUs'
  | 'isTraced'
  | 'narratesOnlyAccesses'
  | 'narratesAccesses'
  | 'omitsOwners'
  | 'recording'
  | 'databaseAt';

/** The parts of a `MachineHost` that are fixed when the run starts. */
export function machineFacts(world: NodeWorld, { id, role }: NodePlan): Pick<MachineHost, MachineFact> {
  return {
    seed: world.seed,
    node: id,
    isClient: role === 'client',
    nodes: world.names.nodes,
    nodeOf: (address) => world.names.nodes[world.names.indexOfAddress(address)] ?? nodeOf(address),
    nodePlans: world.nodes,
    workload: world.workload,
    processPlan: world.processPlan,
    lookAheadUs: world.lookAheadUs,
    isTraced: world.trace !== undefined,
    narratesOnlyAccesses: !world.isNarrated,
    narratesAccesses: () =>
      world.settings.keepAccesses === true ||
      (world.isNarrated && world.nodes.some((node) => world.databaseAt(node.id))),
    omitsOwners: world.settings.omitOwners === true,
    recording: world.recordings?.[id],
    databaseAt: world.databaseAt,
  };
}
