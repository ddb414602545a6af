import { randomStream } from '../../../runtime/random.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { ExperimentFault, SituationName } from '../../../web/report/comparison.js';
import { required } from '../../required.js';
import { EXPERIMENT } from './experiment.js';

/**
 * The node that has each role just before the first fault. The leader runs the planner. The worker leads nothing, and
 * `other` is the third member.
 */
export type Roles = Readonly<Record<'leader' | 'worker' | 'other' | 'store', string>>;

const MEMBER_ROLES = Object.freeze(['leader', 'leader', 'worker', 'other'] as const);
const RANDOM_KINDS = Object.freeze(['crash', 'pause', 'partition', 'drop', 'slow-link', 'slow-disk'] as const);
const RANDOM_COUNT = 3;
const SHORTEST_MS = 1000;

/** @param dispatcher Undefined on gossip, which has none. */
export function rolesOf(leader: string, dispatcher: string | undefined): Roles {
  const { members, store } = EXPERIMENT;
  const memberBut = (...taken: readonly (string | undefined)[]): string =>
    required(
      members.find((member) => !taken.includes(member)),
      'a member without a role',
    );
  const worker = memberBut(leader, dispatcher);
  return { leader, worker, other: memberBut(leader, worker), store };
}

/** Returns a situation's faults. They do not depend on the coordinator, except through the nodes that have the roles. */
export function faultsOf(situation: SituationName, seed: number, roles: Roles): readonly ExperimentFault[] {
  const { leader, worker, store } = roles;
  const forMs = EXPERIMENT.faultMs;
  switch (situation) {
    case 'leader-dies':
      return [{ kind: 'crash', node: leader, atMs: 0 }];
    case 'leader-cut-off':
      return [{ kind: 'partition', node: leader, atMs: 0, forMs }];
    case 'leader-pauses':
      return [{ kind: 'pause', node: leader, atMs: 0, forMs }];
    case 'worker-dies':
      return [{ kind: 'crash', node: worker, atMs: 0 }];
    case 'majority-lost':
      return [leader, worker].map((node) => ({ kind: 'crash', node, atMs: 0, forMs }));
    case 'store-dies':
      return [{ kind: 'crash', node: store, atMs: 0, forMs }];
    case 'random':
      return randomFaults(seed, roles);
  }
}

/** These spare the store, because only some coordinators have one. */
function randomFaults(seed: number, roles: Roles): readonly ExperimentFault[] {
  const random = randomStream(`${seed}/compared-faults`);
  const faults = Array.from({ length: RANDOM_COUNT }, (_, index) => {
    const atMs = index === 0 ? 0 : random.between(0, EXPERIMENT.faultMs - SHORTEST_MS);
    const forMs = random.between(SHORTEST_MS, EXPERIMENT.faultMs - atMs);
    return { kind: pickOne(random, RANDOM_KINDS), node: roles[pickOne(random, MEMBER_ROLES)], atMs, forMs };
  });
  return faults.sort((a, b) => a.atMs - b.atMs);
}
