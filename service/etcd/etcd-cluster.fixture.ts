import { findMissingPrograms, type ProgramName } from '../../testing/cluster/programs.js';

export { startEtcd, type EtcdCluster, type EtcdMember } from '../../testing/cluster/etcd-cluster.js';

/** Whether the programs that some tests need are installed. If not, prints to stderr which tests are skipped. */
export function hasPrograms(testsOf: string, ...names: readonly ProgramName[]): boolean {
  const missing = findMissingPrograms(...names);
  for (const remedy of missing) console.warn(`skipped: ${testsOf}, since ${remedy}`);
  return missing.length === 0;
}
