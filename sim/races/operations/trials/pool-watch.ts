// Notices a trial that takes a connection from a server's pool and keeps it.
import type { SimulatedMachine } from '../../../process/machine.js';
import type { NodePlan } from '../../../scenario.js';
import type { SteeredRun } from './steered-run.js';

/** Starts to watch the servers. The returned function lists those that have more connections in use than now. */
export function watchPools(run: SteeredRun, servers: readonly NodePlan[]): () => readonly string[] {
  const before = servers.map((node) => [node, countInUse(run, node)] as const);
  return () =>
    before.filter(([node, count]) => countInUse(run, node) > count).map(([node]) => node.hostName ?? node.id);
}

function countInUse(run: SteeredRun, node: NodePlan): number {
  const machine = run.hostOf(node.id).machineHost?.machine as Partial<SimulatedMachine> | undefined;
  return (machine?.process?.threads.members ?? []).reduce((sum, { pools }) => sum + (pools?.countInUse() ?? 0), 0);
}
