import type { NodeOptions, RunningNode } from '../../runtime/node/index.js';
import { makeDirectory } from '../../runtime/node/durable-files.js';
import { startNode } from '../../runtime/node/start-node.js';
import { explainFullDisk } from '../../runtime/node/directory/space.js';
import { ignoreFakeTimers } from '../../runtime/node/real-time.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { ArchivePart } from '../archive/archive-part.js';
import type { ControlRequestBody, ControlReply } from '../control/control-protocol.js';
import { ControlVerbs } from '../control/control-verbs.js';
import { resultsPart } from '../control/run-results.js';
import type { TaskFunction } from '../executors/function/function-executor.js';
import { NodeLogs } from '../run-logs/node-logs.js';
import { logEvent } from './log-event.js';
import { schedulerPart, type Surroundings } from './scheduler-part.js';
import type { NodeConfig } from '../config/config.js';
import { isMember } from '../config/topology.js';
import { coordinationOf, loadCoordinator, memberPart, storePart } from './coordination-parts.js';
import { fakeTimersPart, refusedWritesPart } from './warning-parts.js';
import { DiskProblems } from '../membership/disk-problems.js';
import { sayFarewell } from '../lifecycle/shutdown.js';
import type { Log } from '../log/log.js';
import { Membership } from '../membership/membership.js';
import { capacityWarningsPart } from '../status/watch-capacity.js';
import { StatusPart } from '../status/node-status.js';
import { observerOf, outageOf, type FindOutage, type NodePart } from '../lifecycle/node-part.js';
import { quorumPart } from '../status/quorum-part.js';
import { recordedCoordinatorPart } from '../membership/recorded-coordinator.js';
import { peersPart, Reloader, type ConfigChanges } from '../lifecycle/reload.js';
import { ROUTINE_OBSERVATIONS } from '../log/observation-log.js';
import { clusterNodesOf, newestVersionOf, soleNodeStartPart, upgradePart } from '../membership/upgrade-part.js';
import { withoutUndefined } from '../client/without-undefined.js';
import { OLDEST_VERSION } from '../../scheduler/model/index.js';

export interface ConfiguredNodeOptions {
  readonly log: Log;
  /** Called when the node cannot continue. The process should exit. */
  halted(reason: string): void;
  /** Called when a `healing` rule wants the process restarted. If omitted, such rules are rejected. */
  readonly restart?: () => void;
  observed?(record: ObservedRecord): void;
  /** Task functions in addition to those of the configured module. More may be added while the node runs. */
  readonly functions?: ReadonlyMap<string, TaskFunction>;
  /** Whether to open the control socket for the CLI. Default true. */
  readonly isControlled?: boolean;
}

export interface ConfiguredNode {
  readonly node: RunningNode;
  /** Applies the reloadable fields of a changed configuration. If it throws, nothing has changed. */
  reload(config: NodeConfig): ConfigChanges;
  /** Executes a control request, as if it came from the CLI. Always resolves. */
  ask(request: ControlRequestBody): Promise<ControlReply>;
  /** Call this after adding to `functions`. Until then, the node is not assigned runs for the new functions. */
  functionsAdded(): void;
  /** Stops the work, gives up leadership, leaves the cluster and closes everything. */
  stop(): Promise<void>;
}

/**
 * Starts a node with all the components that its configuration enables. Releases everything and rejects if a configured
 * file is unusable, the address is taken, or the data directory is in use or damaged.
 *
 * Optional components are imported only if they are configured, because loading modules dominates the start-up time.
 */
export async function startConfiguredNode(config: NodeConfig, options: ConfiguredNodeOptions): Promise<ConfiguredNode> {
  ignoreFakeTimers();
  const { log } = options;
  const halt = { hasHalted: false };
  const findOutage: FindOutage = (scope) => outageOf(parts, scope);
  const recordedCoordinator = recordedCoordinatorPart(config);
  const membership = config.coordinator === 'raft' ? new Membership(config, log) : undefined;
  const disks = new DiskProblems(config, log);
  const quorum = quorumPart(config, membership, disks);
  const status = new StatusPart(config, findOutage, membership, disks);
  const healing = await healingPartsOf(config, options, status);
  // Creating the control server throws if the socket path is too long, so do that before anything else is created or
  // opened.
  const isControlled = options.isControlled ?? true;
  const Server = isControlled && (await import('../control/control-server.js')).ControlServer;
  const control = Server ? [new Server(config.dataDirectory, () => status.status(), findOutage)] : [];
  const apiServerParts = config.http && (await import('./api-servers.js')).apiServerParts;
  const recordingOptionsOf = config.recording && (await import('../recording/recorded-program.js')).recordingOptionsOf;
  const certificates = config.tls && (await import('../certificates/certificate-files.js'));
  makeDirectory(config.dataDirectory, 0o700);
  const tls = config.tls && new certificates!.CertificateFiles('tls', config.tls, log);
  const archive = isMember(config) ? new ArchivePart(config, log) : undefined;
  const logs = archive && new NodeLogs(config, archive);
  const upgrade = upgradePart(config, log, membership);
  let isStarting = true;
  const condition = { status: () => status.status(), findOutage, isStarting: () => isStarting || upgrade.isWaiting() };
  const parts: readonly NodePart[] = [
    status,
    ...(archive === undefined ? [] : [archive]),
    peersPart(config),
    ...(tls === undefined ? [] : [certificates!.peerCertificatesPart(tls)]),
    disks,
    ...(membership === undefined ? [] : [membership]),
    quorum,
    // The run logs must be open before the servers listen.
    ...(logs === undefined ? [] : [logs]),
    ...(apiServerParts?.(config, condition, log, tls, archive?.peers) ?? []),
    // A command must reach the node as soon as HTTP does, although a node without peers starts more slowly.
    ...control,
    ...(await clusterPartsOf(config, options, () => halt.hasHalted, logs, {
      hasArchive: archive !== undefined,
      nodes: {
        ...clusterNodesOf(config, membership),
        startsAtClock: config.coordinator !== 'gossip',
        needsTokenBase: config.coordinator === 'etcd',
      },
    })),
    upgrade,
    ...healing,
    fakeTimersPart(log),
    refusedWritesPart(log),
    // This records the configured store in the data directory. It comes last, so a failed start records nothing.
    recordedCoordinator,
  ];
  const runtime: StartRuntime = (given) =>
    startNode({
      ...given,
      ...recordingOptionsOf?.(config, log, coordinationOf(config)[2]),
      ...(tls === undefined ? {} : { tls: tls.current }),
      condition: (peer) => disks.condition() || quorum.conditionFor(peer),
    });
  const node = await startAssembled(config, options, { parts, status, findOutage, halt }, runtime);
  isStarting = false;
  return node;
}

/**
 * Starts a sole node on a runtime that the caller provides. The node has the store, the scheduler and the executors,
 * and none of the components that need a folder, a port or peers.
 */
export async function startHostedNode(
  config: NodeConfig,
  options: ConfiguredNodeOptions,
  runtime: StartRuntime,
): Promise<ConfiguredNode> {
  ignoreFakeTimers();
  const halt = { hasHalted: false };
  const status = new StatusPart(config);
  const logs = new NodeLogs(config, undefined);
  const parts = [
    status,
    logs,
    ...(await clusterPartsOf(config, options, () => halt.hasHalted, logs, {
      hasArchive: false,
      nodes: clusterNodesOf(config),
    })),
    upgradePart(config, options.log),
    refusedWritesPart(options.log),
  ];
  return startAssembled(config, options, { parts, status, findOutage: () => undefined, halt }, runtime);
}

/** Starts the actors and the executor, as `startNode` does. */
type StartRuntime = (options: NodeOptions) => Promise<RunningNode>;

interface Assembly {
  readonly parts: readonly NodePart[];
  readonly status: StatusPart;
  readonly findOutage: FindOutage;
  readonly halt: { hasHalted: boolean };
}

async function startAssembled(
  config: NodeConfig,
  options: ConfiguredNodeOptions,
  { parts, status, findOutage, halt }: Assembly,
  runtime: StartRuntime,
): Promise<ConfiguredNode> {
  const { log, halted } = options;
  const work = parts.find((part) => part.work !== undefined)?.work;
  const clockJumped = parts.find((part) => part.clockJumped !== undefined)?.clockJumped;
  const notifyParts = observerOf(parts);
  const node = await runtime({
    ...runtimeOptionsOf(config),
    // The upgrader starts the precautions of `deployedParams` itself, once the cluster version allows them.
    actors: parts.flatMap(({ actors = [] }) => actors).map(({ deployedParams: _, ...spec }) => spec),
    ...(work === undefined ? {} : { work }),
    ...(clockJumped === undefined ? {} : { clockJumped }),
    observed(record) {
      notifyParts(record);
      options.observed?.(record);
    },
    event(event) {
      logEvent(log, event);
      for (const part of parts) part.noticed?.(event);
    },
    halted(reason) {
      halt.hasHalted = true;
      halted(reason);
    },
  });
  await startParts(node, parts, config.dataDirectory);
  const reloader = new Reloader(config, parts);
  const verbs = new ControlVerbs(node, () => status.status(), findOutage, config.dataDirectory);
  return {
    node,
    reload: (changed) => reloader.reload(changed),
    ask: (request) => verbs.ask(request),
    functionsAdded: () => parts.forEach((part) => part.functionsAdded?.()),
    stop: () => stop(node, parts, log, halt.hasHalted).finally(() => verbs.close()),
  };
}

/** The runtime options that depend only on the configuration. */
function runtimeOptionsOf(config: NodeConfig): Omit<NodeOptions, 'actors'> {
  return {
    node: config.node,
    cluster: config.cluster,
    listen: config.listen,
    peers: config.peers,
    dataDirectory: config.dataDirectory,
    oldestVersion: OLDEST_VERSION,
    newestVersion: newestVersionOf(config),
    allowPlaintext: config.allowPlaintext,
    journal: config.journal ?? 'written',
    ...(config.journal === undefined ? { notJournaled: ROUTINE_OBSERVATIONS } : {}),
    // These actors never mutate a message, so messages need not be copied.
    isolation: 'share',
    limits: withoutUndefined(config.limits) as NonNullable<NodeOptions['limits']>,
  };
}

/** The node components that take part in the cluster. Each may depend on those before it in the list. */
async function clusterPartsOf(
  config: NodeConfig,
  { log, functions = new Map(), isControlled = true }: ConfiguredNodeOptions,
  hasHalted: () => boolean,
  logs: NodeLogs | undefined,
  surroundings: Surroundings,
): Promise<readonly NodePart[]> {
  const parts: NodePart[] = [resultsPart(), capacityWarningsPart(config.coordinator, log)];
  const coordinator = await loadCoordinator(config);
  const etcd = config.etcd && { settings: config.etcd, ...(await import('../etcd/etcd-part.js')) };
  if (config.stores.includes(config.node)) parts.push(storePart(coordinator, config));
  if (etcd !== undefined) parts.push(etcd.etcdPart(config, etcd.settings, log));
  // Only a member has run logs.
  if (logs !== undefined) {
    const member = memberPart(coordinator, config);
    // A controlled node has a configuration file, to which a reload may add `tasks`.
    const readsTasks = isControlled || config.tasks !== undefined;
    const definitions = readsTasks
      ? [(await import('../definitions/submit-definitions.js')).definitionsPart(config, log)]
      : [];
    const scheduler = await schedulerPart(config, functions, log, logs.buffer, surroundings);
    // Components start in order, so a node without peers prepares its store before it submits or accepts work.
    parts.push(member, soleNodeStartPart(config, hasHalted), ...definitions, scheduler);
    parts.push({ handOver: () => logs.flush() });
    if (etcd !== undefined) parts.push(etcd.rangeWarmUpPart());
  }
  return parts;
}

/** Starts the components in order. If one fails, all components and the node are closed. */
async function startParts(node: RunningNode, parts: readonly NodePart[], dataDirectory: string): Promise<void> {
  try {
    for (const part of parts) await part.started?.(node);
  } catch (error) {
    endWork(parts);
    await close(node, parts);
    throw explainFullDisk(error, dataDirectory);
  }
}

async function stop(node: RunningNode, parts: readonly NodePart[], log: Log, hasHalted: boolean): Promise<void> {
  if (!hasHalted) for (const part of parts) await part.handOver?.();
  endWork(parts);
  // Leave the cluster in reverse order, so that each component leaves before the components that it depends on.
  for (const { farewell } of parts.toReversed()) if (farewell) await sayFarewell(node, farewell, log);
  await close(node, parts);
}

function endWork(parts: readonly NodePart[]): void {
  for (const part of parts) part.endWork?.();
}

async function close(node: RunningNode, parts: readonly NodePart[]): Promise<void> {
  for (const part of parts) await part.close?.();
  await node.stop();
  for (const part of parts) await part.stopped?.();
}

/** A controlled node has a configuration file, to which a reload may add rules. */
async function healingPartsOf(
  config: NodeConfig,
  options: ConfiguredNodeOptions,
  { recoveries }: StatusPart,
): Promise<readonly NodePart[]> {
  if (options.isControlled === false && config.healing.length === 0 && config.scaling === undefined) return [];
  const { HealingPart } = await import('../self-healing/healing-part.js');
  return [new HealingPart(config, { ...options, recoveries })];
}
