import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { CoordinatorRequest, KeyValue } from '../../coordinator/index.js';
import { newStoreClient, type Mirror, type StoreContext } from './client.js';
import { contextOfTest, historyOf, type Revision } from './history.fixture.js';
import { mirrorEvents, mirrorRead, openMirror, readMirror } from './mirror.js';
import { nextPageSize, shorterPage } from './page-size.js';
import { pageOf } from './reading.js';

type Range = { readonly from?: string; readonly limit: number };

const key = fc.integer({ min: 10, max: 29 }).map((number) => `k${number}`);
const writes = fc.array(fc.tuple(key, fc.option(fc.nat(9), { freq: 3 })), { minLength: 10, maxLength: 40 });
const steps = fc.array(
  fc.record({ step: fc.constantFrom('page', 'event', 'event', 'reload' as const), ahead: fc.nat(9), size: fc.nat(4) }),
  { minLength: 20, maxLength: 60 },
);

test('for any page sizes, no key is older than its page, and the mirror equals the store once the watch has caught up', async () => {
  await fc.assert(
    fc.property(writes, steps, (written, schedule) => {
      const store = historyOf(written);
      const last = store.length - 1;
      const keys = new Set(written.map(([name]) => name));
      const asked: CoordinatorRequest[] = [];
      const context: StoreContext = {
        ...contextOfTest().context,
        ask: (_to, question) => asked.push(question as CoordinatorRequest),
      };
      const client = newStoreClient();
      openMirror(context, client, 'm', '');
      const mirror = client.mirrors.get('m') as Mirror;
      const shown = new Map<string, number>();
      let watched = 0;
      const page = (at: number, size: number): void => {
        const question = asked.findLast(({ type }) => type === 'read');
        if (mirror.reading === undefined || question?.type !== 'read') return;
        const [{ from = '', limit }] = question.operations as unknown as [Range];
        const { revision, entries } = store[Math.min(at, last)]!;
        const ordered = [...entries.values()].sort((a, b) => (a.key < b.key ? -1 : 1)).filter((one) => one.key >= from);
        const most = Math.min(limit, size);
        const isWatched = mirror.watchId !== '';
        mirrorRead(context, client, mirror, revision, ordered.slice(0, most), ordered.length > most);
        // The watch starts at the requested revision.
        if (!isWatched && mirror.watchId !== '') watched = revisionOfWatch(asked) - 1;
      };
      const event = (): void => {
        if (mirror.watchId === '' || watched >= last) return;
        const { revision, events } = store[++watched]!;
        mirrorEvents(mirror, revision, events);
      };
      const poll = (): void => {
        for (const name of keys) {
          const read = pageOf(mirror.pages, name)?.revision ?? 0;
          const since = Math.max(shown.get(name) ?? 0, mirror.revision, read);
          const revision = shownRevision(store, name, mirror.entries.get(name), since);
          if (revision === undefined) expect.fail(`${name} is older than ${since}`);
          shown.set(name, revision);
        }
      };
      for (const { step, ahead, size } of schedule) {
        if (step === 'reload' && mirror.reading === undefined) readMirror(context, client, mirror);
        if (step === 'page') page(watched + ahead, 1 + size);
        if (step === 'event') event();
        if (mirror.isFilled) poll();
      }
      while (mirror.reading !== undefined) page(last, 8);
      while (watched < last) event();
      expect(new Map(mirror.entries)).toEqual(store[last]!.entries);
    }),
    { numRuns: 300, endOnFailure: true },
  );
});

function revisionOfWatch(asked: readonly CoordinatorRequest[]): number {
  const watch = asked.findLast(({ type }) => type === 'watch');
  return watch?.type === 'watch' ? watch.fromRevision : 0;
}

/** Returns the first revision, starting from `since`, at which the key had this entry. */
function shownRevision(
  store: readonly Revision[],
  name: string,
  entry: KeyValue | undefined,
  since: number,
): number | undefined {
  return store.slice(since).find(({ entries }) => entries.get(name)?.modRevision === entry?.modRevision)?.revision;
}

test('the page size grows gradually up to the byte limit, and shrinks immediately', () => {
  expect(nextPageSize(64, 64, 64 * 1_000)).toBe(512);
  expect(nextPageSize(512, 512, 512 * 100_000)).toBe(10);
  expect(nextPageSize(64, 1, 5_000_000)).toBe(1);
  expect([64, 8, 1].map(shorterPage)).toEqual([8, 1, 1]);
});

test('a long load pauses between pages, and a short one does not', () => {
  const [asked, delaysMs]: [unknown[], number[]] = [[], []];
  const context: StoreContext = {
    ...contextOfTest().context,
    ask: (_to, question) => (question.type === 'read' ? asked.push(question) : 0),
    setTimer: (_name, delayMs) => delaysMs.push(delayMs),
  };
  const client = newStoreClient();
  openMirror(context, client, 'm', '');
  const mirror = client.mirrors.get('m') as Mirror;
  const takePage = (page: number): void => {
    const keys = Array.from({ length: 1_000 }, (_, n) => `k${page}${1_000 + n}`);
    const entry = { value: 0, createRevision: 1, modRevision: 1, version: 1, leaseId: '' };
    mirrorRead(
      context,
      client,
      mirror,
      1,
      keys.map((name) => ({ ...entry, key: name })),
      true,
    );
  };
  [1, 2].forEach(takePage);
  expect(asked).toHaveLength(3);
  takePage(3);
  expect([asked.length, delaysMs.at(-1)]).toEqual([3, 1]);
});
