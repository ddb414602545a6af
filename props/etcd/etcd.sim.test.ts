import { sized } from '../../test-support/long-run.fixture.js';
import { etcdScenario } from '../scenarios/etcd.js';
import { simulate } from '../../testing/vitest.js';

simulate('transactions take effect at most once on a store that does not deduplicate requests', etcdScenario, {
  seeds: sized(12, 30),
});
