import { simulate } from '../../testing/vitest.js';
import {
  recipesGossipScenario,
  recipesLeaseReplicatedScenario,
  recipesLeaseScenario,
  recipesRaftScenario,
} from './recipes.js';

simulate('over raft', recipesRaftScenario, { seeds: 6 });
simulate('over a lease store', recipesLeaseScenario, { seeds: 8 });
simulate('over a replicated lease store', recipesLeaseReplicatedScenario, { seeds: 4 });
simulate('over gossip', recipesGossipScenario, { seeds: 8 });
