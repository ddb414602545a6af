import { expect, test } from 'vitest';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../runtime/schema/data.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../options.js';
import { intercepted, SingleNode, taskOf, withClockAhead } from '../single-node.fixture.js';
import { expiringKeyIn } from '../store/expiring-key.js';
import { expiringKey, KEYS, lastPartOf, openKey, signalKey } from '../store/keys.js';
import { isAbsent, put } from '../store/operations.js';
import { WholeNode } from '../whole-node.fixture.js';
import { RETENTION_ACTOR } from './requests.js';
import { retention } from './retention.js';

const HOUR_MS = 3_600_000;
const EXPIRED = { executionId: 'a=1', untilMs: -HOUR_MS };

const keysIn = (node: SingleNode): string[] => node.read(KEYS.expiringKeys).map(({ key }) => lastPartOf(key));

test.each([{ debounceMs: 1_000 }, { dedupeForMs: 1_000 }])(
  'with %o, a resent duplicate is recognised after the clocks jump forward',
  (fields) => {
    let aheadMs = 0;
    const node = new WholeNode({ pruneEveryMs: 5_000 }, (actor) => withClockAhead(actor, () => aheadMs));
    const submit = (submissionId: string): unknown =>
      node.request({ type: 'submit', submissionId, task: { ...taskOf('a'), dedupeKey: 'k', ...fields } });
    expect(['1', '2'].map(submit)).toMatchObject([{ executionId: 'a=1' }, { executionId: 'a=1' }]);
    aheadMs = HOUR_MS;
    node.skipMs(115_000);
    expect(submit('2')).toMatchObject({ executionId: 'a=1', isDuplicate: true });
    node.skipMs(25_000);
    expect(keysIn(node)).toEqual([]);
  },
);

// A sole node that has restarted many times, and a planner of an earlier release, rely on the stored time alone.
test.each([{ debounceMs: 1_000 }, { dedupeForMs: 1_000 }])('with %o, a receipt is stored for two minutes', (fields) => {
  const node = new WholeNode();
  for (const submissionId of ['1', '2'])
    node.request({ type: 'submit', submissionId, task: { ...taskOf('a'), dedupeKey: 'k', ...fields } });
  const [receiptMs, keyMs] = ['a=2', 'a~'].map((key) => expiringKeyIn(node.read(expiringKey(key))[0])!.untilMs);
  expect(receiptMs - keyMs).toBeGreaterThan(115_000);
});

test.each([false, true])('receipts from a slow clock last two minutes, unlike dedupe keys (isSole: %s)', (isSole) => {
  const node = new WholeNode({ isSole, pruneEveryMs: 5_000 });
  node.write([put(expiringKey('a~first'), EXPIRED)]);
  node.skipMs(130_000);
  const keys = [expiringKey('a=2'), expiringKey('a~k'), signalKey('a=1', '=s'), signalKey('a=1', '~k')];
  node.write(keys.map((key) => put(key, EXPIRED)));
  node.skipMs(115_000);
  expect(keysIn(node)).toEqual(['a=1!=s', 'a=2']);
  node.skipMs(25_000);
  expect(keysIn(node)).toEqual([]);
});

test.each([false, true])('the first scan keeps receipts that look expired (isSole: %s)', (isSole) => {
  const node = new SingleNode(raftCoordinator, {
    name: RETENTION_ACTOR,
    definition: retention,
    params: { ...DEFAULT_SCHEDULER_OPTIONS, isSole },
  });
  node.write([put(expiringKey('a=2'), EXPIRED)]);
  node.node.tell(`n1/${RETENTION_ACTOR}`, { type: 'remove-old', guard: isAbsent('nothing'), nowMs: 0 } as Message);
  node.skipMs(1_000);
  expect(keysIn(node)).toEqual(['a=2']);
});

test('an expired key stays if a submission takes it between the scan and the removal', () => {
  const key = expiringKey('a~k');
  const retaken = { executionId: 'a=2', untilMs: HOUR_MS };
  let holdsRemovals = true;
  const removals: Message[] = [];
  const coordinator = intercepted(raftCoordinator, (message) => {
    const isHeld = holdsRemovals && message.type === 'txn' && JSON.stringify(message).includes('"delete"');
    return isHeld && removals.push(message) > 0;
  });
  const params = DEFAULT_SCHEDULER_OPTIONS;
  const node = new SingleNode(coordinator, { name: RETENTION_ACTOR, definition: retention, params });
  node.write([put(key, EXPIRED)]);
  node.node.tell(`n1/${RETENTION_ACTOR}`, { type: 'remove-old', guard: isAbsent('nothing'), nowMs: 0 } as Message);
  node.passMs(100);
  node.write([put(key, retaken)]);
  holdsRemovals = false;
  expect(node.ask('n1/coordinator', removals[0])).toMatchObject({ type: 'txn-done' });
  expect(node.read(key).map(expiringKeyIn)).toEqual([retaken]);
});

test('the old signal key of an open run is checked once a day, and not in every scan', () => {
  const node = new WholeNode({ pruneEveryMs: 5_000 });
  const key = signalKey('a=1', '~k');
  node.write([put(key, { ...EXPIRED, whileOpen: true }), put(openKey('a=1'), null)]);
  node.skipMs(130_000);
  expect(expiringKeyIn(node.read(key)[0])?.untilMs).toBeGreaterThan(23 * HOUR_MS);
});
