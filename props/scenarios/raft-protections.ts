import type { NodeId } from '../../runtime/actor/address.js';
import type { Random } from '../../runtime/ports.js';
import type { RaftParameters } from '../../protocols/raft/index.js';
import { withoutQuorum } from '../../sim/properties/progress-required.js';
import type { Setup } from '../../sim/index.js';

/**
 * Options that prevent needless elections and remove leaders that cannot make progress. Each can be disabled, and
 * safety does not depend on any of them.
 */
export type Protections = Pick<RaftParameters, 'preVote' | 'leaderStickiness' | 'checkQuorum' | 'checkDisk'>;

const NAMES = Object.freeze(['preVote', 'leaderStickiness', 'checkQuorum', 'checkDisk'] as const);

/**
 * Chooses which of the `Protections` options to enable, because one option can mask a bug in another. All options are
 * on in 1/3 of the seeds. One option is off in 1/3, several are off in 1/6, and all are off in 1/6.
 */
export function drawProtections(random: Random): Protections {
  const protections = { preVote: true, leaderStickiness: true, checkQuorum: true, checkDisk: true };
  const profile = random.between(0, 5);
  const missing = random.between(0, NAMES.length - 1);
  NAMES.forEach((name, n) => {
    const isDrawn = random.between(0, 1) === 0;
    if (profile === 5 || (profile === 4 && isDrawn) || (profile >= 2 && n === missing)) protections[name] = false;
  });
  return protections;
}

/**
 * True if all `Protections` options are disabled. Scenarios then use the longest allowed heartbeat interval, so that
 * elections are frequent.
 */
export function isBare(protections: Protections): boolean {
  return NAMES.every((name) => !protections[name]);
}

/**
 * Returns the reason to skip the liveness checks, or undefined if they apply. Normally they apply once a quorum is
 * healthy. Without `checkQuorum` or `checkDisk`, a broken leader can keep sending heartbeats and never be replaced, so
 * the checks then apply only if all servers are healthy.
 */
export function whyUnprotectedClusterMayStall(setup: Setup, core: readonly NodeId[]): string | undefined {
  const broken = setup.nodes.find(({ id, role }) => role === 'server' && !core.includes(id));
  const { checkQuorum = true, checkDisk = true } = (broken?.params ?? {}) as Partial<RaftParameters>;
  if (checkQuorum && checkDisk) return withoutQuorum(setup, core);
  return `${broken?.id ?? ''} stays broken, and without checkQuorum and checkDisk it can remain leader forever`;
}
