import type { Scenario } from '../../../sim/index.js';
import { withDataflowProperties } from '../../scheduler/workflows/dataflow.js';
import { simulatedProperties } from '../../scheduler/index.js';
import { withListProperties } from '../../scheduler/clients/listings.js';
import { withResponseProperties } from '../../scheduler/clients/responses.js';
import { sagaUndone } from '../../scheduler/workflows/sagas.js';
import { drawDataflow } from '../../scheduler/workloads/workflows/dataflow-workload.js';
import { withItems } from '../../scheduler/workloads/operator.js';
import { stepCancelled } from '../../scheduler/workflows/workflows.js';
import { onAnyCoordinator, withOptions } from './any-coordinator.js';

const LABELS: Readonly<Record<string, readonly string[]>> = Object.freeze({
  n1: ['ssd'],
  n2: ['gpu', 'ssd'],
  n3: ['gpu'],
});

/**
 * Workflows that use step results for fan-out lists, conditions and dynamically planned steps. Some are cancelled,
 * compensated or retried.
 */
export const schedulerDataflowScenario: Scenario = onAnyCoordinator({
  name: 'scheduler-dataflow',
  coordinators: ['lease', 'lease', 'etcd', 'raft'],
  setup(random, idle, cluster) {
    // Give the workers extra slots, because a step that runs until it is cancelled occupies a slot for seconds.
    const labelled = withOptions(idle, (id) => ({ slots: 8, offer: { labels: LABELS[id] ?? [] } }));
    return withItems(labelled, drawDataflow(random, cluster));
  },
  properties: (guarantees) => ({
    ...withDataflowProperties(withListProperties(withResponseProperties(simulatedProperties(guarantees), true), true)),
    sometimes: { 'step-cancelled': stepCancelled, 'saga-undone': sagaUndone },
  }),
});
