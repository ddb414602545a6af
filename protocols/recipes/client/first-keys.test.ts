import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { KeyValue } from '../../coordinator/index.js';
import { newStoreClient, type Mirror, type StoreContext } from './client.js';
import { firstEntries, isRunningLow } from './first-keys.js';
import { contextOfTest, historyOf } from './history.fixture.js';
import { mirrorEvents, mirrorRead, openMirror, readOn } from './mirror.js';

const HELD = 4;
const key = fc.integer({ min: 10, max: 49 }).map((number) => `k${number}`);
const writes = fc.array(fc.tuple(key, fc.option(fc.nat(9), { freq: 2 })), { maxLength: 120 });
const steps = fc.array(fc.record({ isReading: fc.boolean(), ahead: fc.nat(5) }), { maxLength: 120 });

test('a first-keys mirror holds the first keys of a past store state, in order, and runs low only if the store does', async () => {
  await fc.assert(
    fc.property(writes, steps, (written, schedule) => {
      const history = historyOf(written);
      const { context } = contextOfTest();
      const client = newStoreClient();
      openMirror(context, client, 'm', '', { firstKeys: HELD });
      const mirror = client.mirrors.get('m') as Mirror;
      const read = (at: number): void => {
        const { revision, entries } = history[Math.min(history.length - 1, at)]!;
        const ordered = inOrder(entries);
        mirrorRead(context, client, mirror, revision, ordered.slice(0, HELD), ordered.length > HELD);
      };
      read(0);
      let watched = 0;
      for (const { isReading, ahead } of schedule) {
        if (isReading) read(watched + ahead);
        else if (watched + 1 < history.length) {
          const { revision, events } = history[++watched]!;
          mirrorEvents(mirror, revision, events);
        }
        // The watch cache reloads when it has few keys left. In this test the reload happens immediately, from the
        // newest state.
        if (isRunningLow(mirror)) read(Math.max(watched, mirror.revision));
        const held = firstEntries(client, 'm', 0);
        const all = inOrder(history[mirror.revision]!.entries);
        expect(held).toEqual(all.slice(0, held.length));
        expect(held.length).toBeLessThanOrEqual(2 * HELD);
        expect(held.length).toBeGreaterThanOrEqual(Math.min(all.length, HELD / 2));
      }
    }),
    { numRuns: 500 },
  );
});

function inOrder(entries: ReadonlyMap<string, KeyValue>): readonly KeyValue[] {
  return [...entries.values()].sort((left, right) => (left.key < right.key ? -1 : 1));
}

test.each([36, 50])('a retried page request still has a limit after %d new keys have arrived', (count) => {
  const limits: number[] = [];
  const ask = (_to: string, { operations = [] }: { readonly operations?: readonly { limit: number }[] }): number =>
    limits.push(...operations.map(({ limit }) => limit));
  const context = { ...contextOfTest().context, ask } as StoreContext;
  const entries = (prefix: string, length: number, revision: number): readonly KeyValue[] =>
    Array.from({ length }, (_, n) => ({
      key: `${prefix}${100 + n}`,
      value: n,
      createRevision: revision,
      modRevision: revision,
      version: 1,
      leaseId: '',
    }));
  const client = newStoreClient();
  openMirror(context, client, 'm', '', { firstKeys: 100 });
  const mirror = client.mirrors.get('m') as Mirror;
  mirrorRead(context, client, mirror, 1, entries('z', 64, 1), true);
  mirrorEvents(
    mirror,
    2,
    entries('a', count, 2).map((entry) => ({ kind: 'put', entry })),
  );
  readOn(context, client, mirror);
  expect(limits).toEqual([64, 36, 1]);
});
