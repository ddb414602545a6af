import { describe, expect, test } from 'vitest';
import { LIMITS } from '../../model/limits.js';
import { KEYS, quotaKey, rateKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import { Dispatching } from '../dispatching.fixture.js';

/** One start every 10 s. */
const RATE = { starts: 6, perMs: 60_000 };
const LIMITED = { limit: { key: 'api', ...RATE } };

function withWorker(): Dispatching {
  const cluster = new Dispatching();
  cluster.write([put(quotaKey('acme'), RATE)]);
  cluster.announce('w', 9);
  return cluster;
}

describe.each([
  ['a limit', 'call', LIMITED],
  ['a quota', 'acme:call', {}],
  ['both', 'acme:call', { limit: { key: 'acme:api', starts: 60, perMs: 60_000 } }],
])('the rate of %s', (_, taskId, task) => {
  test('starts the first run immediately, also right after a takeover', () => {
    const cluster = withWorker();
    cluster.takeOver();
    cluster.submit(taskId, task, 2);
    expect(cluster.assigned()).toHaveLength(1);
  });

  test('neither resets nor restarts its interval at a takeover', () => {
    const cluster = withWorker();
    cluster.submit(taskId, task, 3);
    expect(cluster.assigned(5_000)).toHaveLength(1);
    cluster.takeOver();
    expect([cluster.assigned(4_500).length, cluster.assigned(1_500).length]).toEqual([1, 2]);
  });
});

test.each([3_600_000, -3_600_000])('a clock that jumps by %i ms before a takeover starts nothing early', (jumpMs) => {
  const cluster = withWorker();
  cluster.submit('call', LIMITED, 3);
  expect(cluster.assigned()).toHaveLength(1);
  cluster.moveClock(jumpMs);
  cluster.passMs(5_000, 20);
  cluster.takeOver();
  expect(cluster.assigned(4_000)).toHaveLength(1);
});

test('a stored baseline counts as the last start of every rate limit', () => {
  const cluster = withWorker();
  cluster.write([put(KEYS.rateBaseline, { startedMs: Math.floor(cluster.node.nowUs / 1000), everyMs: LIMITS.perMs })]);
  cluster.takeOver();
  cluster.submit('call', LIMITED, 3);
  expect([cluster.assigned(8_000).length, cluster.assigned(3_000).length]).toEqual([0, 1]);
});

test('a record is removed when its interval has passed, and not before', () => {
  const cluster = withWorker();
  cluster.submit('call', LIMITED);
  cluster.submit('slow', { limit: { key: 'slow', starts: 1, perMs: 60_000 } });
  cluster.passMs(200, 20);
  cluster.takeOver();
  cluster.passMs(22_000, 100);
  expect(cluster.read(KEYS.rates).map(({ key }) => key)).toEqual([rateKey('slow')]);
});
