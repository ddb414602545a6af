import { COORDINATOR_ACTOR } from '../../protocols/coordinator/index.js';
import type { Member } from '../../protocols/lease/member/state.js';
import type { EndOfRun, Monitor } from '../../sim/properties/property.js';
import { checkedAtEnd, checkedOnHealedNodes } from '../watching.js';
import { LEADER_WATCHER } from './workloads/leader-watcher.js';
import { checkingStore } from '../../sim/protocol-checks/lease/observed-store.js';

/** There must be some progress in this final period of the run. */
const RECENT_MS = 4000;
const OBSERVED_WITHIN_MS = 2000;

/** Checks that, after the faults are healed, the lock keeps being acquired. */
export function lockIsTaken(): Monitor {
  let lastUs = 0;
  return {
    watches: ['lock-held'],
    observe: ({ atUs }) => void (lastUs = atUs),
    end: ({ simulatedMs }) =>
      simulatedMs - lastUs / 1000 <= RECENT_MS ? undefined : `the lock has not been acquired since ${lastUs / 1000} ms`,
  };
}

/** Checks that, after the faults are healed, guarded writes take effect and are acknowledged. */
export function transactionsSucceed(): Monitor {
  let lastUs = 0;
  return {
    ...checkingStore(['txn-acknowledged'], ({ succeeded }, { atUs }): undefined => {
      if (succeeded) lastUs = atUs;
    }),
    end: ({ simulatedMs }: EndOfRun) =>
      simulatedMs - lastUs / 1000 <= RECENT_MS ? undefined : `no transaction has succeeded since ${lastUs / 1000} ms`,
  };
}

/**
 * Checks that, after the faults are healed, every healthy member has a session and sees all healthy members as alive.
 */
export const membersSeeEachOther = checkedAtEnd((end) => {
  const members = end.core.filter((node) => end.state(node, COORDINATOR_ACTOR) !== undefined);
  for (const node of members) {
    const { session, membership } = end.state(node, COORDINATOR_ACTOR) as Member;
    if (session.phase !== 'live') return `${node} has no session`;
    const missing = members.find((other) => membership.alive?.has(other) !== true);
    if (missing !== undefined) return `${node} does not see ${missing}`;
  }
  return undefined;
});

/** Checks that no request is retried forever. */
export const requestsEnd = checkedOnHealedNodes((node, end) => {
  const member = end.state(node, COORDINATOR_ACTOR) as Member | undefined;
  for (const pending of member?.pending.values() ?? []) {
    if (pending.attempts > 10)
      return `${node} has sent request ${pending.id} ${pending.attempts} times without a response`;
  }
  return undefined;
});

/** Checks that no watcher receives an older revision after a newer one. */
export function watchersGoForward(): Monitor {
  return {
    watches: ['watcher-went-back'],
    isTripwire: true,
    observe: ({ node, observation }) =>
      `${node}: watch "${String(observation['watchId'])}" went back to revision ${String(observation['revision'])}`,
  };
}

/**
 * Checks that observers of the lock keep getting notifications after the faults are healed. A notification reports a
 * new holder, or a value published with `proclaim`. Only observers on healthy members are checked.
 */
export function observersCatchUp(): Monitor {
  const lastUs = new Map<string, number>();
  return {
    watches: ['leader-watched'],
    observe: ({ node, atUs }) => void lastUs.set(node, atUs),
    end(end: EndOfRun) {
      for (const node of end.core) {
        if (end.state(node, LEADER_WATCHER) === undefined) continue;
        const sinceMs = end.simulatedMs - (lastUs.get(node) ?? 0) / 1000;
        if (sinceMs > RECENT_MS + OBSERVED_WITHIN_MS) return `${node} has seen no new leader for ${sinceMs} ms`;
      }
      return undefined;
    },
  };
}
