import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  CIRCUITS_MAX,
  closeIdle,
  countFailure,
  countProbe,
  countSuccess,
  IDLE_MS,
  openKeysOf,
  untilProbeMs,
  type Circuits,
} from './circuits.js';

test('a breaker is open exactly when the last N attempts failed, and reports each change once', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 4 }), fc.array(fc.boolean(), { maxLength: 40 }), (failures, outcomes) => {
      const circuits: Circuits = new Map();
      const rule = { failures, pauseMs: 100 };
      let wasOpen = false;
      outcomes.forEach((succeeds, n) => {
        const changes = succeeds ? countSuccess(circuits, 'k') : countFailure(circuits, 'k', rule, n);
        const isOpen = n - outcomes.lastIndexOf(true, n) >= failures;
        const change = isOpen ? 'breaker-opened' : 'breaker-closed';
        expect(changes.map(({ type }) => type)).toEqual(isOpen === wasOpen ? [] : [change]);
        expect(untilProbeMs(circuits.get('k'), rule, 0, n + 30)).toBe(isOpen ? 70 : 0);
        expect(untilProbeMs(circuits.get('k'), rule, 1, n + 300)).toBe(isOpen ? Infinity : 0);
        wasOpen = isOpen;
      });
    }),
  );
});

test('with too many breakers, the least recently failed one is closed', () => {
  const circuits: Circuits = new Map();
  const fail = (key: number) => countFailure(circuits, `k${key}`, { failures: 1, pauseMs: 100 }, 0);
  for (let key = 0; key < CIRCUITS_MAX; key++) fail(key);
  fail(0);
  expect(fail(CIRCUITS_MAX)).toContainEqual({ type: 'breaker-closed', limitKey: 'k1' });
  expect(openKeysOf(circuits)).toHaveLength(CIRCUITS_MAX);
});

test('a breaker closes when no run has waited or run under it for a long time', () => {
  const circuits: Circuits = new Map();
  for (const key of ['gone', 'runs', 'probed']) countFailure(circuits, key, { failures: 1, pauseMs: 100 }, 0);
  countProbe(circuits, 'probed', 1);
  expect(closeIdle(circuits, IDLE_MS + 1, (key) => key === 'runs')).toEqual([
    { type: 'breaker-closed', limitKey: 'gone' },
  ]);
});
