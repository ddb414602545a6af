import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Operation } from '../../protocols/coordinator/index.js';
import { applyCommand, emptyStore, readStore } from '../../protocols/store/index.js';
import { endOfQueue, queueOf } from '../../scheduler/store/keys.js';
import { LONG_KEYS, LongRanges, type CountedReading } from './long-ranges.js';

/** A store that counts as etcd does. */
class CountingStore {
  readonly #store = emptyStore();
  keysCounted = 0;
  questions = 0;
  /** In one question. */
  mostCounted = 0;

  change(key: string, isThere = true): void {
    const operation: Operation = isThere ? { kind: 'put', key, value: 0, leaseId: '' } : { kind: 'delete', key };
    applyCommand(this.#store, { kind: 'txn', requestId: '', compare: [], then: [operation], else: [] });
  }

  readonly ask = async (operations: readonly Operation[]): Promise<CountedReading> => {
    const counting = operations.map((operation) => ({ ...operation, countOnly: true }));
    const counts = readStore(this.#store, counting).map((result) => ('count' in result ? result.count! : 0));
    this.keysCounted += counts.reduce((sum, count) => sum + count, 0);
    this.mostCounted = Math.max(this.mostCounted, ...counts);
    this.questions++;
    return { revision: this.#store.revision, results: readStore(this.#store, operations), counts };
  };
}

function keysOf({ results: [page] }: CountedReading): readonly string[] {
  return page?.kind === 'range' ? page.found.map(({ key }) => key) : [];
}

test('pages are those of the whole range, whatever has changed since the last', async () => {
  const key = fc.string({ unit: fc.constantFrom('a', 'b', '/'), minLength: 1, maxLength: 6 });
  const step = fc.record({
    changes: fc.array(fc.tuple(key, fc.boolean()), { minLength: 5 }),
    limit: fc.integer({ min: 1, max: 5 }),
    goesOn: fc.boolean(),
  });
  const property = fc.asyncProperty(fc.array(step, { minLength: 10 }), async (steps) => {
    const store = new CountingStore();
    const ranges = new LongRanges(store.ask, 3);
    let last = '';
    for (const { changes, limit, goesOn } of steps) {
      for (const change of changes) store.change(...change);
      const pages: Operation[] = [
        { kind: 'range', prefix: '', limit, ...(goesOn && { from: `${last}\0` }) },
        { kind: 'range', prefix: 'a', limit },
      ];
      const reading = await ranges.read(pages);
      expect(reading.results).toEqual((await store.ask(pages)).results);
      last = keysOf(reading).at(-1) ?? '';
    }
  });
  await fc.assert(property);
});

const BACKLOG = 100_000;
const FIRST_PAGE = { kind: 'range', prefix: 'due/', limit: 256 } as const;

function backlog(prefix = 'due/'): CountingStore {
  const store = new CountingStore();
  for (let n = 0; n < BACKLOG; n++) store.change(prefix + waitingKey(n));
  return store;
}

function waitingKey(n: number): string {
  return `00${1_790_000_012_345 + (n >> 2)}/mail=${n.toString(36)}`;
}

test('a backlog is counted once, however many ask for its first page', async () => {
  const store = backlog();
  const ranges = new LongRanges(store.ask);
  await Promise.all(Array.from({ length: 20 }, () => ranges.read([FIRST_PAGE])));
  expect(store.keysCounted).toBeLessThan(2 * BACKLOG);
});

test('a walk through a backlog does not have all the rest counted for each page', async () => {
  const store = backlog();
  const ranges = new LongRanges(store.ask);
  let read = 0;
  for (let keys = keysOf(await ranges.read([FIRST_PAGE])); keys.length > 0;) {
    read += keys.length;
    keys = keysOf(await ranges.read([{ ...FIRST_PAGE, from: `${keys.at(-1)}\0` }]));
  }
  expect(read).toBe(BACKLOG);
  const pages = BACKLOG / FIRST_PAGE.limit;
  const countedWithoutEnds = (pages * BACKLOG) / 2;
  expect(store.keysCounted).toBeLessThan(countedWithoutEnds / 10);
  expect(store.questions).toBeLessThan(2 * pages);
});

test('after a look such as a scout takes, the first page has little counted', async () => {
  const store = backlog();
  const ranges = new LongRanges(store.ask);
  await ranges.read([{ ...FIRST_PAGE, limit: LONG_KEYS, keysOnly: true }]);
  store.keysCounted = 0;
  expect(keysOf(await ranges.read([FIRST_PAGE]))).toHaveLength(FIRST_PAGE.limit);
  expect(store.keysCounted).toBeLessThan(BACKLOG / 10);
});

test.each(['mail', 'customer-7'])(
  'short queues that come and go do not have the long one of %s counted',
  async (long) => {
    const store = backlog(`queued/${long}/5/`);
    const ranges = new LongRanges(store.ask);
    const read = async (prefix: string, from: string, limit = 64): Promise<string | undefined> => {
      const reading = await ranges.read([{ kind: 'range', prefix, from, limit }]);
      return keysOf(reading).length === limit ? keysOf(reading).at(-1) : undefined;
    };
    await read('queued/', '', LONG_KEYS);
    store.mostCounted = 0;
    for (let pass = 0; pass < 20; pass++) {
      const keyOf = (n: number): string =>
        `queued/customer-${n % 7}/${4 + (n % 3)}/00${1_790_000_100_000 + 60_000 * pass + n}/a=${n}`;
      const short = Array.from({ length: (37 * pass) % 250 }, (_, n) => keyOf(n));
      for (const key of short) store.change(key);
      // As a dispatcher reads: on in the queue with which a page ends, and on behind that queue.
      for (let last = await read('queued/', 'queued/'); last !== undefined;) {
        await read(queueOf(last), `${last}\0`);
        last = await read('queued/', endOfQueue(queueOf(last)));
      }
      for (const key of short) store.change(key, false);
    }
    expect(store.mostCounted).toBeLessThan(BACKLOG / 10);
  },
);

test('a scout and a dispatcher that look in turn at a backlog which drains do not have it counted', async () => {
  const store = backlog();
  const ranges = new LongRanges(store.ask);
  const pages = [
    { ...FIRST_PAGE, limit: LONG_KEYS },
    { ...FIRST_PAGE, from: FIRST_PAGE.prefix },
  ];
  await ranges.read(pages.slice(0, 1));
  store.mostCounted = 0;
  for (let look = 1; look <= 6; look++) {
    for (let n = 0; n < 3_000; n++) store.change(`due/${waitingKey(3_000 * (look - 1) + n)}`, false);
    await ranges.read([pages[look % 2]!]);
  }
  expect(store.mostCounted).toBeLessThan(BACKLOG / 2);
});
