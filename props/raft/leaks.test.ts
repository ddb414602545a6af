import { expect, test } from 'vitest';
import { describeAsk } from '../../runtime/actor/pending-table.js';
import type { EndOfRun } from '../../sim/properties/property.js';
import { nothingIsLeftOver } from './leaks.js';

test.each([
  ['a replayed request that is in flight', { replay: 1 }, 1, false],
  ['a leak while a replayed request is in flight', { replay: 1 }, 2, true],
  ['a request in flight without a replay fault', {}, 1, true],
  ['a leak of bytes alone', {}, 0, true],
])('nothing-is-left-over checks %s', (_name, faults, forwardedCount, isViolated) => {
  const end = {
    simulatedMs: 25_000,
    nodes: ['n1', 'n2'],
    core: ['n1'],
    faults,
    state: () => ({ role: 'follower', forwardedCount, forwardedBytes: 10 }),
    waits: () => [describeAsk('raft', 'n2/raft'), describeAsk('client', 'n2/raft')],
  };
  const monitor = nothingIsLeftOver();
  expect(monitor.end!(end as unknown as EndOfRun) !== undefined).toBe(isViolated);
  if (!isViolated) expect(monitor.exemptionCounts!()['replayed request in flight']).toEqual({ checked: 0, excused: 1 });
});
