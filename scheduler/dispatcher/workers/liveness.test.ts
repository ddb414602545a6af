import { expect, test } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { clockKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import { Dispatching } from '../dispatching.fixture.js';

function withDeadWorker(): Dispatching {
  const cluster = new Dispatching();
  cluster.announce('dead', 9);
  cluster.announce('live', 2);
  cluster.alive.delete('dead');
  return cluster;
}

test.each([{}, { priority: 9 }, { limit: { key: 'api', atOnce: 5 } }, { route: {} }])(
  'runs with %j skip a worker that is announced but dead',
  (task) => {
    const cluster = withDeadWorker();
    cluster.submit('mail', task, 3);
    expect(cluster.assigned()).toEqual(['live/mail', 'live/mail']);
  },
);

test('no slot of a dead worker is reserved', () => {
  const request = { type: 'reserve-slots', executionIds: ['a=1', 'a=2', 'a=3'], waitMs: 0 };
  const answer = withDeadWorker().ask('n1/dispatcher', request as Message);
  expect(answer).toMatchObject({ reserved: [{ worker: 'live', count: 2 }] });
});

test('a worker that dies under the same dispatcher gets no more work', () => {
  const cluster = new Dispatching();
  cluster.announce('w', 9);
  cluster.submit('before');
  expect(cluster.assigned()).toEqual(['w/before']);
  cluster.alive.delete('w');
  cluster.submit('after');
  expect(cluster.assigned(2_000)).toEqual(['w/before']);
});

test('a restarted worker gets work only under its new session', () => {
  const cluster = new Dispatching();
  cluster.announce('w', 9);
  cluster.alive.set('w', 'restarted');
  cluster.submit('mail');
  expect(cluster.assigned()).toEqual([]);
  cluster.announce('w', 9, {}, 'restarted');
  expect(cluster.assigned()).toEqual(['w/mail']);
});

test('a lost probe is repeated', () => {
  const cluster = withDeadWorker();
  cluster.submit('mail', { route: { node: 'dead' } });
  expect(cluster.assigned()).toEqual([]);
  cluster.alive.set('dead', 's');
  expect(cluster.assigned(1_000)).toEqual(['dead/mail']);
});

/** A run waits for a worker that ignores probes. `publishAfter` writes its node's clock and returns the assignments. */
function withSilentWorker() {
  const cluster = withDeadWorker();
  let wallMs = 0;
  const publish = (gapMs: number, fields: { incarnation?: number }): readonly string[] => {
    wallMs += gapMs;
    cluster.write([put(clockKey('dead'), { wallMs, ...fields })]);
    return cluster.assigned(1_500);
  };
  const publishAfter = (gapMs: number) => publish(gapMs, { incarnation: 1 });
  publishAfter(0);
  cluster.submit('mail', { route: { node: 'dead' } });
  expect(cluster.assigned(1_500)).toEqual([]);
  return { cluster, publish, publishAfter };
}

test('a worker that only reaches the store gets work after two clock writes', () => {
  expect([2_000, 2_000].map(withSilentWorker().publishAfter)).toEqual([[], ['dead/mail']]);
});

test('the clock writes of different incarnations do not revive a dead worker, however far apart they are', () => {
  const { publish } = withSilentWorker();
  const writes = [{}, {}, { incarnation: 2 }, {}, { incarnation: 3 }, { incarnation: 4 }];
  expect(writes.flatMap((fields) => publish(2_000, fields))).toEqual([]);
});

test('clock writes from before a worker restarted do not count for its new session', () => {
  const { cluster, publishAfter } = withSilentWorker();
  publishAfter(2_000);
  cluster.announce('dead', 9, {}, 'restarted');
  cluster.alive.delete('dead');
  expect([2_000, 2_000].map(publishAfter)).toEqual([[], ['dead/mail']]);
});

test('an idle dispatcher sends no probes', () => {
  const idle = new Dispatching();
  idle.announce('w', 1);
  expect(idle.assigned(2_000)).toEqual([]);
  expect(idle.node.sent.filter(({ message }) => message.type === 'probe')).toEqual([]);
});
