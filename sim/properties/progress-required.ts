import type { NodeId } from '../../runtime/actor/address.js';
import type { Scenario } from '../scenario.js';
import type { Setup } from '../setup.js';

/**
 * Decides whether the `eventually` properties apply when only the nodes in `core` are healthy. Returns undefined if
 * they do. Otherwise returns the reason, such as a lost quorum, and the run is reported as having skipped them.
 */
export function whyProgressIsNotRequired(
  scenario: Scenario,
  setup: Setup,
  core: readonly NodeId[],
): string | undefined {
  if (core.length === 0) return 'no node is healed';
  return scenario.whyNotOwed === undefined ? withoutQuorum(setup, core) : scenario.whyNotOwed(setup, core);
}

/** The default rule: liveness needs a majority of the servers and every store. */
export function withoutQuorum({ nodes }: Setup, core: readonly NodeId[]): string | undefined {
  const healed = new Set(core);
  const servers = nodes.filter(({ role }) => role === 'server');
  const up = servers.filter(({ id }) => healed.has(id)).length;
  const quorum = Math.floor(servers.length / 2) + 1;
  if (servers.length > 0 && up < quorum) {
    return `no quorum: ${up} of ${servers.length} servers are healed and up, but ${quorum} are needed`;
  }
  const store = nodes.find(({ id, role }) => role === 'store' && !healed.has(id));
  return store === undefined ? undefined : `store ${store.id} is not healed and up`;
}
