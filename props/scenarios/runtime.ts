import type { Plain } from '../../runtime/schema/data.js';
import { STORAGE_FAULT_POINTS } from '../../runtime/storage/index.js';
import { builtInScenario } from '../../sim/define-scenario.js';
import type { Scenario } from '../../sim/index.js';
import { keeper, listener, runtimeProperties } from '../runtime/index.js';
import { pickOne } from '../../sim/faults/draws.js';

const PEERS = Object.freeze(['n1', 'n2', 'n3']);

/**
 * Three nodes crash repeatedly while their actors use every runtime feature. Simulations are short and include many
 * recoveries.
 */
export const runtimeScenario: Scenario = builtInScenario({
  name: 'runtime',
  programs: {
    member: (_node, params) => [
      { name: 'keeper', definition: keeper, params },
      { name: 'listener', definition: listener, params: null },
    ],
  },
  setup(random) {
    // A node that writes every millisecond keeps its disk constantly busy, so its disk operations overlap.
    const params = (): Plain => ({ peers: PEERS, tickMaxMs: pickOne(random, [1, 6, 12]) });
    return {
      nodes: PEERS.map((id) => ({ id, program: 'member', params: params(), role: 'server' as const })),
      workload: [],
      // The storage limits are smaller than in other scenarios, because simulations are short and this scenario tests
      // log rotation and checkpoints.
      storage: {
        segmentBytes: pickOne(random, [1, 300, 2000]),
        checkpointBytes: pickOne(random, [200, 600, 3000]),
        batchBytes: pickOne(random, [300, 1_048_576]),
      },
    };
  },
  faultMs: 600,
  healMs: 200,
  faults: {
    faults: [
      'crash',
      'crash-loop',
      'pause',
      'slow-node',
      'slow-link',
      'replay',
      'stalled-disk',
      'unsynced-lost',
      'rename-lost',
      'torn-bytes',
      'torn-sectors',
      'fault-point',
    ],
    maxDown: PEERS.length,
    faultPoints: STORAGE_FAULT_POINTS,
    reactTo: ['keeper-began', 'keeper-wrote'],
    reactAgain: true,
  },
  properties: runtimeProperties,
});
