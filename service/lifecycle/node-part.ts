import type { Farewell } from '../../protocols/coordinator/index.js';
import type { ActorSpec } from '../../runtime/actor/actor.js';
import type { NodeEvent, RunningNode, WorkHost } from '../../runtime/node/index.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { WorkPort } from '../../runtime/ports.js';
import type { NodeConfig } from '../config/config.js';

/** A component of a node process, such as a store, the scheduler or the control socket. All hooks are optional. */
export interface NodePart {
  readonly actors?: readonly ActorSpec[];
  /** Creates the executor that runs work for the actors. Only one component of a node may define this. */
  readonly work?: (host: WorkHost) => WorkPort;
  observed?(record: ObservedRecord): void;
  /** The only observation types that `observed` needs. Default: all, which includes several for every run. */
  readonly observedTypes?: readonly string[];
  noticed?(event: NodeEvent): void;
  /** Called when the wall clock has been set, or the machine has woken from sleep. */
  readonly clockJumped?: (() => void) | undefined;
  /** Called once the node is running. */
  started?(node: RunningNode): void | Promise<void>;
  /** The configuration fields that `reload` applies, such as `peers` or `tls.ca`. Other fields need a restart. */
  readonly reloadedFields?: readonly string[];
  /** Validates a changed configuration before any component applies it. Throws to reject the configuration. */
  checkReload?(config: NodeConfig): void;
  /** Applies the changed configuration, and rereads the files that it names. Must not throw. */
  reload?(config: NodeConfig): void;
  /** Called when task functions have been registered after the start. */
  functionsAdded?(): void;
  /** The reason for a lasting outage, if any. Requests to the scheduler then fail immediately with that reason. */
  outage?(): string | undefined;
  /** Like `outage`, while the store itself may work. Backups and membership changes stay possible. */
  schedulerOutage?(): string | undefined;
  /** Called on graceful shutdown, to hand running work over to other nodes. */
  handOver?(): Promise<void>;
  /** Called just before the process ends, to stop running work and start no more. */
  endWork?(): void;
  /** The message that this component sends to leave the cluster, after all work has ended. */
  readonly farewell?: Farewell | null;
  /** Releases the component's resources. Called even if `started` failed or was never called. */
  close?(): Promise<void>;
  /** The last hook to be called. The node has stopped, and its actors' final messages have been sent. */
  stopped?(): Promise<void>;
}

/** Returns a function that passes each observation to the components that need it, in their order. */
export function observerOf(parts: readonly NodePart[]): (record: ObservedRecord) => void {
  const observers = parts.filter((part) => part.observed !== undefined);
  const ofAnyType = observers.filter(({ observedTypes }) => observedTypes === undefined);
  const byType = new Map(
    observers
      .flatMap(({ observedTypes = [] }) => observedTypes)
      .map((type) => [type, observers.filter(({ observedTypes }) => observedTypes?.includes(type) ?? true)]),
  );
  return (record) => {
    for (const part of byType.get(record.observation.type) ?? ofAnyType) part.observed?.(record);
  };
}

/** Returns the reason for an outage. With the scope `store`, an outage of only the scheduler does not count. */
export type FindOutage = (scope?: 'store') => string | undefined;

/** The scheduler's outage goes first, because it explains more: an old peer also causes a loss of quorum. */
export function outageOf(parts: readonly NodePart[], scope?: 'store'): string | undefined {
  const ofScheduler = scope === 'store' ? [] : parts.map((part) => part.schedulerOutage?.());
  return [...ofScheduler, ...parts.map((part) => part.outage?.())].find((reason) => reason !== undefined);
}
