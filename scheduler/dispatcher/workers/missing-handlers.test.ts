import { expect, test } from 'vitest';
import { workerKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import { Dispatching } from '../dispatching.fixture.js';

test.each([
  [[], {}],
  [['function other'], { limit: { key: 'api', atOnce: 1 } }],
  [['shell'], { priority: 9 }],
])('a function waits for its handler while the worker offers %j', (types, task) => {
  const cluster = new Dispatching();
  cluster.announce('w', 5, { types });
  cluster.submit('mail', task);
  expect(cluster.assigned()).toEqual([]);
  cluster.announce('w', 5, { types: [...types, 'function noop'] });
  expect(cluster.assigned()).toEqual(['w/mail']);
});

test('a worker gets no work until it has announced which work it accepts', () => {
  const cluster = new Dispatching();
  cluster.alive.set('w', 's');
  cluster.write([put(workerKey('w'), { session: 's', slots: 5 })]);
  cluster.submit('mail');
  expect(cluster.assigned()).toEqual([]);
});

test('a missing handler is reported once, after 30 s', () => {
  const cluster = new Dispatching();
  const reportsAfter = (ms: number): number => {
    cluster.passMs(ms, 100);
    return cluster.node.types().filter((type) => type === 'handler-missing').length;
  };
  cluster.announce('w', 5, { types: [] });
  cluster.submit('mail', {}, 3);
  expect([reportsAfter(25_000), reportsAfter(10_000), reportsAfter(35_000)]).toEqual([0, 1, 1]);
});
