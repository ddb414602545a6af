import type { Guarantees } from '../../../protocols/coordinator/index.js';
import type { Properties, Scenario, Setup } from '../../../sim/index.js';
import { watching } from '../../watching.js';
import { historyKeepsToItsBounds } from '../../scheduler/retention/bounds.js';
import { effectAtMostOnce } from '../../scheduler/effects.js';
import { recordsReadable } from '../../scheduler/runs.js';
import { whileHistoryKeeps } from '../../scheduler/retention/recreated-runs.js';
import { withListProperties } from '../../scheduler/clients/listings.js';
import { runsHaveOnePlace } from '../../scheduler/places.js';
import { withResponseProperties } from '../../scheduler/clients/responses.js';
import { withRetentionProperties } from '../../scheduler/retention/retention.js';
import { drawQueries } from '../../scheduler/workloads/client-workload.js';
import { withItems } from '../../scheduler/workloads/operator.js';
import { drawHistory, drawLeap, drawShortHistory } from '../../scheduler/workloads/retention-workload.js';
import { onAnyCoordinator, withOptions, withParams } from './any-coordinator.js';
import { CAPACITY_PROPERTIES } from '../../scheduler/retention/capacity.js';
import { drawPayloads, simulatePayloadWork } from '../../scheduler/retention/payloads.js';
import type { PlainObject } from '../../../runtime/schema/data.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { DrawnOptions } from '../../scheduler/index.js';

/**
 * Returns a reduced set of properties. Most of the usual ones need to observe every change to the store, but this
 * scenario deletes records within seconds, possibly before they are observed.
 */
function properties({ consistency }: Guarantees): Properties {
  const isLinearizable = consistency === 'linearizable';
  const usual = whileHistoryKeeps({
    always: {
      'effect-at-most-once': effectAtMostOnce,
      'records-readable': recordsReadable,
    },
    eventually: isLinearizable
      ? { 'history-keeps-to-its-bounds': historyKeepsToItsBounds, 'executions-have-one-place': runsHaveOnePlace }
      : {},
    sometimes: { 'key-remembered': () => watching(['execution-changed'], ({ notBeforeMs }) => notBeforeMs === 0) },
  });
  return withRetentionProperties(
    withListProperties(withResponseProperties(usual, isLinearizable), isLinearizable),
    isLinearizable,
  );
}

/** History, dedupe keys and removed schedules expire within seconds, while requests to the store fail. */
export const schedulerRetentionScenario: Scenario = onAnyCoordinator({
  name: 'scheduler-retention',
  coordinators: ['lease', 'lease', 'etcd', 'raft', 'gossip'],
  setup(random, idle, cluster) {
    const commands = drawHistory(random, cluster);
    return withItems(withOptions(idle, drawShortHistory(random)), [
      ...commands,
      ...drawQueries(random, cluster, commands),
    ]);
  },
  faults: { scripted: (_setup, random) => drawLeap(random) },
  properties,
});

/** Sets `maxStateBytes` on Raft, the lease store or the simulated etcd. */
export function withCapacity(setup: Setup, capacityBytes: number): Setup {
  const { options } = setup.nodes[0]!.params as { readonly options: DrawnOptions };
  const drawn = options.coordinator as PlainObject | null;
  const limit = { maxStateBytes: capacityBytes };
  const hasStore = setup.nodes.some(({ role }) => role === 'store');
  const coordinator = {
    ...drawn,
    ...(hasStore ? { store: { ...(drawn?.['store'] as PlainObject), ...limit } } : limit),
  };
  return withParams(setup, { capacityBytes, options: { ...options, coordinator } });
}

/** Inputs and results of all sizes pass through a store that holds only a few of them. */
export const schedulerCapacityScenario: Scenario = onAnyCoordinator({
  name: 'scheduler-capacity',
  coordinators: ['lease', 'etcd', 'raft'],
  setup(random, idle, cluster) {
    const capacityBytes = pickOne(random, [60_000, 100_000, 300_000]);
    const history = pickOne(random, [{}, { pruneEveryMs: 1_500 }, drawShortHistory(random)]);
    const small = withOptions(withCapacity(idle, capacityBytes), history as PlainObject);
    return withItems(small, drawPayloads(random, cluster, capacityBytes));
  },
  properties: () => ({
    ...CAPACITY_PROPERTIES,
    always: { ...CAPACITY_PROPERTIES.always, 'records-readable': recordsReadable },
    eventually: { ...CAPACITY_PROPERTIES.eventually, 'executions-have-one-place': runsHaveOnePlace },
  }),
  simulateWork: simulatePayloadWork,
});
