import { expect, test } from 'vitest';
import { DEFAULT_LEASE_MS } from '../../model/fields.js';
import { cancelInPlace } from '../../store/cancellation-hold.js';
import { KEYS, shortLeaseKey, workerKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import { decodePlaced } from '../../store/places.js';
import { Dispatching } from '../dispatching.fixture.js';

test("when a worker's short lease expires, its other attempts keep the rest of their own leases", () => {
  const node = new Dispatching();
  node.announce('w', 2);
  node.submit('short', { leaseMs: 500 });
  node.submit('usual', { leaseMs: DEFAULT_LEASE_MS });
  expect(node.assigned()).toEqual(['w/short', 'w/usual']);
  node.write([put(shortLeaseKey('w'), { session: 's', ttlMs: 500 }), { kind: 'delete', key: workerKey('w') }]);
  expect(node.assigned(DEFAULT_LEASE_MS - 600)).toEqual(['w/usual']);
  expect(node.assigned(DEFAULT_LEASE_MS)).toEqual([]);
});

test.each([
  ['restarts for the same session', 's', ['w/long']],
  ['continues for another session', 'restarted', []],
])('if a worker returns and leaves between two checks, the grace period %s', (_name, session, kept) => {
  const node = new Dispatching();
  const leave = () => node.write([{ kind: 'delete', key: workerKey('w') }]);
  node.announce('w', 1);
  node.submit('long', { leaseMs: 9_000 });
  expect(node.assigned()).toEqual(['w/long']);
  leave();
  node.passMs(6_000, 20);
  node.announce('w', 1, {}, session);
  leave();
  expect(node.assigned(8_500)).toEqual(kept);
  expect(node.assigned(4_000)).toEqual([]);
});

/** Cancels the only running attempt, which leaves a placeholder in its slot. */
function cancelAttempt(node: Dispatching): void {
  const before = decodePlaced(node.read(KEYS.work)[0]!)!;
  node.write(cancelInPlace(before, { ...before.value.execution, state: 'CANCELLED', claim: null }, true).then);
}

test.each([
  ['running', () => undefined],
  ['cancelled', cancelAttempt],
])('the wait for a %s attempt restarts if the watch misses both a return and a departure', (_name, prepare) => {
  const node = new Dispatching(undefined, { abortGraceMs: 60_000 });
  const leave = () => node.write([{ kind: 'delete', key: workerKey('w') }]);
  node.announce('w', 1);
  node.submit('long', { leaseMs: 9_000 });
  expect(node.assigned()).toEqual(['w/long']);
  prepare(node);
  leave();
  node.passMs(6_000, 20);
  node.withoutWatchEvents(() => {
    node.announce('w', 1);
    node.write([put(shortLeaseKey('w'), { session: 's', ttlMs: DEFAULT_LEASE_MS })]);
    leave();
    node.passMs(20);
  });
  expect(node.assigned(8_500)).toEqual(['w/long']);
  expect(node.assigned(6_000)).toEqual([]);
});
