import { sized } from '../../test-support/long-run.fixture.js';
import { runtimeScenario } from '../scenarios/runtime.js';
import { simulate } from '../../testing/vitest.js';

simulate('the runtime keeps its guarantees to actors while nodes crash', runtimeScenario, { seeds: sized(25, 150) });
