import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Operation } from '../../protocols/coordinator/index.js';
import { applyCommand, emptyStore, readStore } from '../../protocols/store/index.js';
import { endOfQueue, queueOf } from '../../scheduler/store/keys.js';
import { EtcdFailure } from './errors.js';
import { LONG_KEYS, LongRanges, type CountedReading } from './long-ranges.js';

/** A store that counts keys as etcd does. */
class CountingStore {
  readonly #store = emptyStore();
  keysCounted = 0;
  keysSent = 0;
  requests = 0;
  /** The highest number of keys counted in a single request. */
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
    this.requests++;
    const results = readStore(this.#store, operations);
    for (const result of results) {
      if (result.kind === 'refused') throw new EtcdFailure(result.error, result.detail);
      if (result.kind === 'range') this.keysSent += result.found.length;
    }
    return { revision: this.#store.revision, results, counts };
  };

  compact(): void {
    applyCommand(this.#store, { kind: 'compact', requestId: '', revision: this.#store.revision });
  }
}

function keysOf({ results: [page] }: CountedReading): readonly string[] {
  return page?.kind === 'range' ? page.found.map(({ key }) => key) : [];
}

test('pages equal those of an unbounded read at one revision, despite concurrent changes', async () => {
  const key = fc.string({ unit: fc.constantFrom('a', 'b', '/'), minLength: 1, maxLength: 6 });
  const step = fc.record({
    changes: fc.array(fc.tuple(key, fc.boolean()), { minLength: 5 }),
    limit: fc.integer({ min: 1, max: 5 }),
    goesOn: fc.boolean(),
    meanwhile: fc.array(fc.tuple(key, fc.boolean())),
    isCompacted: fc.boolean(),
  });
  const property = fc.property(fc.array(step, { minLength: 10 }), async (steps) => {
    const store = new CountingStore();
    const ranges = new LongRanges(store.ask, 3);
    let last = '';
    for (const { changes, limit, goesOn, meanwhile, isCompacted } of steps) {
      for (const change of changes) store.change(...change);
      const pages: Operation[] = [
        { kind: 'range', prefix: '', limit, ...(goesOn && { from: `${last}\0` }) },
        { kind: 'range', prefix: 'a', limit },
      ];
      const before = await store.ask(pages);
      const inFlight = ranges.read(pages);
      for (const change of meanwhile) store.change(...change);
      if (isCompacted) store.compact();
      const reading = await inFlight;
      const whole = reading.revision === before.revision ? before : await store.ask(pages);
      expect(reading.results).toEqual(whole.results);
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

async function walk(store: CountingStore, first: Extract<Operation, { kind: 'range' }>): Promise<readonly string[]> {
  const ranges = new LongRanges(store.ask);
  const all: string[] = [];
  for (let keys = keysOf(await ranges.read([first])); keys.length > 0;) {
    all.push(...keys);
    keys = keysOf(await ranges.read([{ ...first, from: `${keys.at(-1)}\0` }]));
  }
  return all;
}

test('a backlog is counted once, however many readers request its first page', async () => {
  const store = backlog();
  const ranges = new LongRanges(store.ask);
  await Promise.all(Array.from({ length: 20 }, () => ranges.read([FIRST_PAGE])));
  expect(store.keysCounted).toBeLessThan(2 * BACKLOG);
});

test('paging through a backlog does not count the remainder for each page', async () => {
  const store = backlog();
  expect(await walk(store, FIRST_PAGE)).toHaveLength(BACKLOG);
  const pages = BACKLOG / FIRST_PAGE.limit;
  const countedWithoutEnds = (pages * BACKLOG) / 2;
  expect(store.keysCounted).toBeLessThan(countedWithoutEnds / 10);
  expect(store.requests).toBeLessThan(2 * pages);
});

test('paging transfers each key once, even where the form of the keys changes', async () => {
  const store = new CountingStore();
  const keys = ['JrbgYVROnfbS', 'TjPSUCdpb9Nv', 'q3E_TNcU4erA'].flatMap((submitter) =>
    Array.from({ length: 6_000 }, (_, n) => `done/mail=${submitter}${n.toString(36).padStart(6, '0')}`),
  );
  for (const key of keys) store.change(key);
  expect(await walk(store, { kind: 'range', prefix: 'done/', limit: 1_024 })).toEqual(keys);
  expect(store.keysSent).toBe(keys.length);
});

test('after a warm-up read, the first page counts few keys', async () => {
  const store = backlog();
  const ranges = new LongRanges(store.ask);
  await ranges.read([{ ...FIRST_PAGE, limit: LONG_KEYS, keysOnly: true }]);
  store.keysCounted = 0;
  expect(keysOf(await ranges.read([FIRST_PAGE]))).toHaveLength(FIRST_PAGE.limit);
  expect(store.keysCounted).toBeLessThan(BACKLOG / 10);
});

test.each(['mail', 'customer-7'])('short-lived queues do not make etcd count the long queue of %s', async (long) => {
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
    // Page through the queues as the dispatcher does: first the rest of the current queue, then the next queue.
    for (let last = await read('queued/', 'queued/'); last !== undefined;) {
      await read(queueOf(last), `${last}\0`);
      last = await read('queued/', endOfQueue(queueOf(last)));
    }
    for (const key of short) store.change(key, false);
  }
  expect(store.mostCounted).toBeLessThan(BACKLOG / 10);
});

test('alternating warm-up and dispatcher reads do not make etcd count a draining backlog', async () => {
  const store = backlog();
  const ranges = new LongRanges(store.ask);
  const pages = [
    { ...FIRST_PAGE, limit: LONG_KEYS },
    { ...FIRST_PAGE, from: FIRST_PAGE.prefix },
  ];
  await ranges.read(pages.slice(0, 1));
  store.mostCounted = 0;
  for (let poll = 1; poll <= 6; poll++) {
    for (let n = 0; n < 3_000; n++) store.change(`due/${waitingKey(3_000 * (poll - 1) + n)}`, false);
    await ranges.read([pages[poll % 2]!]);
  }
  expect(store.mostCounted).toBeLessThan(BACKLOG / 2);
});
