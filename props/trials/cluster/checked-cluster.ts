import { spawnSync } from 'node:child_process';
import { NEWEST_VERSION } from '../../../scheduler/model/index.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { Cluster } from './cluster.js';
import { freePort } from '../../../test-support/free-port.js';
import { LiveChecker, type CheckedSetup } from './live-checker.js';
import { Namespaces } from './namespaces.js';
import type { Trial } from './trial.js';

/** The extra node that runs the lease store or etcd. The simulator uses the same name. */
const STORE = 'store';

export function memberNames(count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `n${index + 1}`);
}

/** Returns the cluster members, plus the separate store node if the coordinator needs one. */
export function nodesOf({ coordinator, members }: Pick<CheckedSetup, 'coordinator' | 'members'>): readonly string[] {
  return coordinator === 'lease' || coordinator === 'etcd' ? [...members, STORE] : members;
}

/**
 * Starts a cluster and checks its properties continuously. Resolves when the cluster is serving. Rejects with a
 * `UsageError` if etcd or network namespaces are needed but unavailable.
 */
export async function startCheckedCluster(
  trial: Trial,
  setup: CheckedSetup & { readonly hasNamespaces: boolean },
): Promise<{ readonly cluster: Cluster; readonly checker: LiveChecker }> {
  const { coordinator, members, hasNamespaces } = setup;
  const cluster = trial.newCluster(hasNamespaces ? await Namespaces.create(nodesOf(setup)) : undefined);
  const checker = new LiveChecker(setup, (reason) => trial.fail(reason));
  cluster.observations.listen((record) => checker.observe(record));
  cluster.members = members;
  const stores = coordinator === 'lease' ? [STORE] : [];
  const etcd = coordinator === 'etcd' ? { endpoints: [await startEtcd(cluster)] } : undefined;
  await cluster.configure([...members, ...stores], { coordinator, stores, etcd, journal: 'written' });
  for (const node of [...members, ...stores]) cluster.start(node);
  await cluster.untilServing(NEWEST_VERSION);
  return { cluster, checker };
}

/** Starts a single-member etcd and returns its endpoint. */
async function startEtcd(cluster: Cluster): Promise<string> {
  if (spawnSync('etcd', ['--version']).status !== 0) {
    throw new UsageError('etcd is not installed. Install it (on Debian: etcd-server), or choose another coordinator.');
  }
  const endpoint = `${cluster.network?.hostOf(STORE) ?? '127.0.0.1'}:${await freePort()}`;
  const peerUrl = `http://127.0.0.1:${await freePort()}`;
  cluster.startProgram(STORE, [
    'etcd',
    ...singleEtcdArguments(cluster.dataDirectory(STORE), `http://${endpoint}`, peerUrl),
  ]);
  return endpoint;
}

export function singleEtcdArguments(dataDirectory: string, url: string, peerUrl: string): readonly string[] {
  return [
    `--data-dir=${dataDirectory}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=default=${peerUrl}`,
  ];
}
