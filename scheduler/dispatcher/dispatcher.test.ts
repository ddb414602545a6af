import { expect, test } from 'vitest';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { withCoordinatorHandlers } from '../single-node.fixture.js';
import type { Message } from '../../runtime/schema/data.js';
import { workerKey } from '../store/keys.js';
import { Dispatching } from './dispatching.fixture.js';
import type { DispatcherState } from './state.js';

function stateOf(cluster: Dispatching): DispatcherState {
  return cluster.node.node.stateOf('dispatcher') as DispatcherState;
}

/** The dispatcher stays deposed until time passes, because the next election needs a disk write. */
function resign(cluster: Dispatching): void {
  cluster.node.tell('n1/dispatcher', { type: 'resign-now' }, { sequence: 200_000 });
  cluster.node.advance(0);
  expect(stateOf(cluster).leadership).toBeNull();
}

test('a dispatcher that steps down while a worker is missing keeps no mirror', () => {
  const cluster = new Dispatching();
  cluster.announce('w', 1);
  cluster.submit('mail');
  expect(cluster.assigned()).toEqual(['w/mail']);
  cluster.write([{ kind: 'delete', key: workerKey('w') }]);
  const { mirrors } = stateOf(cluster).store;
  for (let steps = 0; steps < 100 && !mirrors.has('short-leases'); steps++) cluster.passMs(20, 20);
  expect(mirrors.has('short-leases')).toBe(true);
  resign(cluster);
  expect([...mirrors.keys()]).toEqual([]);
});

test('a dispatcher whose resignation is lost does not resume the same term', () => {
  let resignations = 0;
  const coordinator = withCoordinatorHandlers(raftCoordinator, (handle, context, { type }) => {
    if (type !== 'resign' || ++resignations > 1) handle(context);
  });
  const cluster = new Dispatching(coordinator);
  const { token } = stateOf(cluster).leadership!;
  cluster.takeOver();
  cluster.passMs(2 * stateOf(cluster).options.campaignEveryMs, 20);
  expect(stateOf(cluster).leadership!.token).toBeGreaterThan(token);
});

test('timers and messages from an ended term have no effect, and the next term assigns runs', () => {
  const cluster = new Dispatching();
  cluster.announce('w', 1);
  resign(cluster);
  const late = [
    ...['dispatch-now', 'read-ahead', 'store-breakers', 'write-rate-baseline'].map((type) => ({ type })),
    { type: 'read-queue', queue: 'q/' },
    { type: 'release-limit', limitKey: 'api' },
    { type: 'slot-unused', executionId: 'mail=a' },
    { type: 'work-ended', attempts: [{ executionId: 'mail=a', token: 1 }], workMs: 1 },
  ];
  late.forEach((message, n) => cluster.node.tell('n1/dispatcher', message as Message, { sequence: 200_001 + n }));
  cluster.node.advance(0);
  expect(stateOf(cluster)).toMatchObject({ leadership: null, store: { pending: { size: 0 } } });
  cluster.submit('mail');
  expect(cluster.assigned()).toEqual(['w/mail']);
});
