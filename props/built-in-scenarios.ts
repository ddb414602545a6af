import { loadScenario } from '../sim/loading/load-scenario.js';
import type { Scenario, ScenarioReference } from '../sim/scenario.js';

interface BuiltIn {
  readonly module: string;
  readonly export: string;
}

/**
 * The built-in scenarios of actors. The list is used by the CLI, by the generated docs, and by the test that compares
 * runs with their stored fingerprints.
 */
const BUILT_IN: Readonly<Record<string, BuiltIn>> = {
  raft: { module: 'raft', export: 'raftScenario' },
  'raft-membership': { module: 'raft-membership', export: 'raftMembershipScenario' },
  'raft-reads': { module: 'raft-reads', export: 'raftReadsScenario' },
  'raft-lost-disks': { module: 'raft-lost-disks', export: 'raftLostDisksScenario' },
  lease: { module: 'lease', export: 'leaseScenario' },
  'lease-replicated': { module: 'lease-replicated', export: 'leaseReplicatedScenario' },
  etcd: { module: 'etcd', export: 'etcdScenario' },
  'recipes-lease': { module: 'recipes', export: 'recipesLeaseScenario' },
  gossip: { module: 'gossip', export: 'gossipScenario' },
  'scheduler-raft': { module: 'scheduler/basic', export: 'schedulerRaftScenario' },
  'scheduler-lease': { module: 'scheduler/basic', export: 'schedulerLeaseScenario' },
  'scheduler-etcd': { module: 'scheduler/basic', export: 'schedulerEtcdScenario' },
  'scheduler-gossip': { module: 'scheduler/basic', export: 'schedulerGossipScenario' },
  'scheduler-nesting': { module: 'scheduler/nesting', export: 'schedulerNestingScenario' },
  'scheduler-routing': { module: 'scheduler/routing', export: 'schedulerRoutingScenario' },
  'scheduler-long-work': { module: 'scheduler/long-work', export: 'schedulerLongWorkScenario' },
  'scheduler-failures': { module: 'scheduler/basic', export: 'schedulerFailuresScenario' },
  'scheduler-rollouts': { module: 'scheduler/rollouts', export: 'schedulerRolloutsScenario' },
  'scheduler-services': { module: 'scheduler/rollouts', export: 'schedulerServicesScenario' },
  'scheduler-schedules': { module: 'scheduler/schedules', export: 'schedulerSchedulesScenario' },
  'scheduler-takeovers': { module: 'scheduler/takeovers', export: 'schedulerTakeoversScenario' },
  'scheduler-outages': { module: 'scheduler/outages', export: 'schedulerOutagesScenario' },
  'scheduler-limits': { module: 'scheduler/limits', export: 'schedulerLimitsScenario' },
  'scheduler-prefetch': { module: 'scheduler/prefetch', export: 'schedulerPrefetchScenario' },
  'scheduler-prefetch-raft': { module: 'scheduler/prefetch', export: 'schedulerPrefetchRaftScenario' },
  'scheduler-flow-raft': { module: 'scheduler/limits', export: 'schedulerFlowRaftScenario' },
  'scheduler-flow-lease': { module: 'scheduler/limits', export: 'schedulerFlowLeaseScenario' },
  'scheduler-flow-etcd': { module: 'scheduler/limits', export: 'schedulerFlowEtcdScenario' },
  'scheduler-stopping': { module: 'scheduler/stopping', export: 'schedulerStoppingScenario' },
  'scheduler-notifications': { module: 'scheduler/stopping', export: 'schedulerNotificationsScenario' },
  'scheduler-remote-raft': { module: 'scheduler/remote', export: 'schedulerRemoteRaftScenario' },
  'scheduler-remote-lease': { module: 'scheduler/remote', export: 'schedulerRemoteLeaseScenario' },
  'scheduler-remote-etcd': { module: 'scheduler/remote', export: 'schedulerRemoteEtcdScenario' },
  'scheduler-remote-failover': { module: 'scheduler/remote', export: 'schedulerRemoteFailoverScenario' },
  'scheduler-durable-raft': { module: 'scheduler/durable', export: 'schedulerDurableRaftScenario' },
  'scheduler-durable-lease': { module: 'scheduler/durable', export: 'schedulerDurableLeaseScenario' },
  'scheduler-durable-etcd': { module: 'scheduler/durable', export: 'schedulerDurableEtcdScenario' },
  'scheduler-features': { module: 'scheduler/features', export: 'schedulerFeaturesScenario' },
  'scheduler-clients': { module: 'scheduler/clients', export: 'schedulerClientsScenario' },
  'scheduler-dataflow': { module: 'scheduler/dataflow', export: 'schedulerDataflowScenario' },
  'scheduler-capacity': { module: 'scheduler/retention', export: 'schedulerCapacityScenario' },
  'scheduler-retention': { module: 'scheduler/retention', export: 'schedulerRetentionScenario' },
  'scheduler-leases': { module: 'scheduler/leases', export: 'schedulerLeasesScenario' },
  'scheduler-clocks': { module: 'scheduler/clocks', export: 'schedulerClocksScenario' },
  'scheduler-sleep': { module: 'scheduler/sleep', export: 'schedulerSleepScenario' },
  'scheduler-growth': { module: 'scheduler/sleep', export: 'schedulerGrowthScenario' },
  'scheduler-foreign-records': { module: 'scheduler/foreign-records', export: 'schedulerForeignRecordsScenario' },
  'scheduler-forecast': { module: 'scheduler/forecast', export: 'schedulerForecastScenario' },
  runtime: { module: 'runtime', export: 'runtimeScenario' },
};

export const BUILT_IN_NAMES: readonly string[] = Object.keys(BUILT_IN);

/** These run the shipped product as processes, so their fingerprints depend on the versions of Node and PostgreSQL. */
const PRODUCT: Readonly<Record<string, string>> = {
  'product-embedded': 'productEmbeddedScenario',
  'product-cluster': 'productClusterScenario',
  'product-capacity': 'productCapacityScenario',
};

export const PRODUCT_NAMES: readonly string[] = Object.keys(PRODUCT);

/** The scenarios of `orrery compare`. They draw no faults, so only their artifacts name them. */
const COMPARED = /^compare-(raft|lease|etcd|gossip)$/;

export function builtInReference(name: string): ScenarioReference | undefined {
  const [, compared] = COMPARED.exec(name) ?? [];
  if (compared !== undefined)
    return { module: new URL('./trials/compare/scenarios.js', import.meta.url).href, export: compared, params: {} };
  if (Object.hasOwn(PRODUCT, name))
    return { module: new URL('./product/scenarios.js', import.meta.url).href, export: PRODUCT[name]!, params: {} };
  if (!Object.hasOwn(BUILT_IN, name)) return undefined;
  const { module, export: exportName } = BUILT_IN[name] as BuiltIn;
  return { module: new URL(`./scenarios/${module}.js`, import.meta.url).href, export: exportName, params: {} };
}

/** The name alone does not decide this, because a user's scenario can have the name of a built-in one. */
export function isBuiltInScenario({ name, reference }: { name: string; reference: ScenarioReference }): boolean {
  return builtInReference(name)?.module === reference.module;
}

/** Loads all built-in scenarios, in the order of `BUILT_IN_NAMES`. */
export function loadBuiltInScenarios(): Promise<readonly Scenario[]> {
  return Promise.all(BUILT_IN_NAMES.map((name) => loadScenario(builtInReference(name)!)));
}
