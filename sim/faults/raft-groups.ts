// What generated plans do for a user's Raft groups. Built-in scenarios get none of it, because they choose their own
// fault points, and the budgets of the planted bugs rest on their plans.
import { copyPlain } from '../../runtime/schema/data.js';
import type { Random } from '../../runtime/ports.js';
import { randomStream } from '../../runtime/random.js';
import { IS_BUILT_IN } from '../define-scenario.js';
import { databaseOf } from '../process-nodes.js';
import type { Scenario } from '../scenario.js';
import type { Setup } from '../setup.js';
import { runsProcess } from './aiming/process-plan.js';
import { pickOne } from './draws.js';
import type { PlannedFault } from './plan.js';

/** The smallest number of servers that survives the loss of one of them by a majority. */
export const REPLICATED = 3;
/** With Raft's default election timeout, a healthy group has a leader by then. */
export const FORMED_MS = 2_000;

/** Whether processes may replicate data among themselves. With a database, they are taken for its stateless clients. */
export function isProcessCluster(scenario: Scenario, { nodes }: Setup): boolean {
  if (IS_BUILT_IN in scenario || nodes.some((node) => databaseOf(scenario, node) !== undefined)) return false;
  return nodes.filter((node) => node.role === 'server' && runsProcess(scenario, node)).length >= REPLICATED;
}

/** A new group needs every link once, so a long fault during its start leaves nothing to test. Few seeds have one. */
export function hasFaultsDuringStart(seed: number): boolean {
  return randomStream(`${seed}/swarm/start`).between(0, 4) === 0;
}

/** The time by which a scenario's groups have probably formed, or 0 if it has none. */
export function formedMsOf(scenario: Scenario, setup: Setup): number {
  const mayHaveGroups = hasRaftActor(scenario, setup) || isProcessCluster(scenario, setup);
  return mayHaveGroups ? Math.min(FORMED_MS, Math.floor(scenario.faultMs / 2)) : 0;
}

/** The early snapshots of the Raft members that a scenario lists. Those of a process are only known during the run. */
export function earlySnapshotsOf(scenario: Scenario, setup: Setup, seed: number): readonly PlannedFault[] {
  if (!hasRaftActor(scenario, setup)) return [];
  return drawEarlySnapshots(randomStream(`${seed}/swarm/snapshots`), { ms: 0 }, Math.floor(scenario.faultMs));
}

/**
 * A run is too short for a snapshot to become due, or for a follower to fall behind the entries that a leader keeps. So in
 * one seed out of three, members take snapshots early and keep no entries.
 */
export function drawEarlySnapshots(random: Random, at: PlannedFault['at'], forMs: number): readonly PlannedFault[] {
  if (random.between(0, 2) > 0 || forMs < 1) return [];
  const fault = { fault: 'fault-point', at, target: { kind: 'all' }, forMs } as const;
  const ppm = pickOne(random, [20_000, 100_000, 300_000]);
  return [
    { name: 'early-snapshots', ...fault, params: { point: 'raft.compact-early', ppm } },
    { name: 'short-logs', ...fault, params: { point: 'raft.keep-no-entries', ppm: 1_000_000 } },
  ];
}

function hasRaftActor(scenario: Scenario, { nodes }: Setup): boolean {
  if (IS_BUILT_IN in scenario) return false;
  try {
    return nodes.some(({ id, program, params }) =>
      // A user's own Raft has `request-vote` too, so this looks for a message that only Orrery's has.
      scenario.programs[program]?.(id, copyPlain(params)).some(
        ({ definition }) => 'read-index-confirmed' in definition.on,
      ),
    );
  } catch {
    // The run reports the error when it starts the node.
    return false;
  }
}
