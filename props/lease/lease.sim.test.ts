import { sized } from '../../test-support/long-run.fixture.js';
import { simulate } from '../../testing/vitest.js';
import { leaseScenario } from '../scenarios/lease.js';

simulate('a lease store and its members satisfy their properties under faults', leaseScenario, { seeds: sized(3, 20) });
