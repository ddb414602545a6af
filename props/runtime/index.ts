import type { Monitor, Properties } from '../../sim/index.js';
import { checkedAtEnd, reachedBy } from '../watching.js';
import { PROMISES, type RuntimePromise } from './broken-promise.js';

export { keeper } from './workloads/keeper.js';
export { listener } from './workloads/listener.js';

/** Fails when an actor reports a violation of this guarantee. */
function kept(promise: RuntimePromise): Monitor {
  return {
    watches: ['promise-broken'],
    isTripwire: true,
    observe: ({ node, observation }) =>
      observation['promise'] === promise ? `${node}: ${String(observation['how'])}` : undefined,
  };
}

/** Checks that storage writes survive a crash once any actor has reported them in an observation. */
function writesComeBack(): Monitor {
  const known = new Map<string, number>();
  return {
    watches: ['keeper-wrote', 'listener-heard', 'keeper-began'],
    observe({ node, observation }) {
      const writes = Number(observation['writes']);
      const before = known.get(node) ?? 0;
      // Observations from different actors may arrive out of order.
      known.set(node, Math.max(before, writes));
      if (observation.type !== 'keeper-began' || writes >= before) return undefined;
      return `${node} had observed write ${before}, but restarted with only ${writes} writes`;
    },
  };
}

function hasHeardAll(keeperState: unknown, listenerState: unknown): boolean {
  const { said = 0 } = (keeperState ?? {}) as { readonly said?: number };
  const { heard = 0, aside = 0 } = (listenerState ?? {}) as { readonly heard?: number; readonly aside?: number };
  return heard + aside === said;
}

export const runtimeProperties: Properties = {
  always: {
    'writes-come-back': writesComeBack,
    ...Object.fromEntries(PROMISES.map((promise) => [promise, () => kept(promise)])),
  },
  eventually: {
    'every-node-runs': checkedAtEnd(({ core, state }) => {
      const silent = core.find((node) => state(node, 'keeper') === undefined);
      return silent === undefined ? undefined : `${silent} was healed, but its actors have not started`;
    }),
    'every-local-message-arrives': checkedAtEnd(({ core, state }) => {
      const waits = core.find((node) => !hasHeardAll(state(node, 'keeper'), state(node, 'listener')));
      return waits === undefined ? undefined : `${waits}: the listener has not received all messages sent to it`;
    }),
  },
  sometimes: {
    recovered: () => ({
      watches: ['keeper-began'],
      observe: ({ observation }) => Number(observation['writes']) > 0,
    }),
    answered: reachedBy('keeper-answered'),
  },
};
