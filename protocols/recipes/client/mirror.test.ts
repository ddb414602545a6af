import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { newStoreClient, type Mirror, type StoreClient, type StoreContext } from './client.js';
import { contextOfTest, historyOf } from './history.fixture.js';
import {
  closeMirror,
  entriesOf,
  isFilled,
  mirrorEvents,
  mirrorRead,
  openMirror,
  readMirror,
  watchEnded,
} from './mirror.js';
import { storeHandlers } from './routing.js';

/** Writes to a few keys. A null value deletes the key. */
const writes = fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.option(fc.nat(9))), { maxLength: 30 });
/** Each step either reloads the watch cache or delivers the next watch events, which can lag far behind the store. */
const steps = fc.array(fc.record({ isReading: fc.boolean(), ahead: fc.nat(5) }), { maxLength: 40 });

test('a mirror always shows a past state of the store and never goes back, however loads and events interleave', async () => {
  await fc.assert(
    fc.property(writes, steps, (written, schedule) => {
      const history = historyOf(written);
      const { context } = contextOfTest();
      const client = newStoreClient();
      openMirror(context, client, 'm', '');
      const mirror = client.mirrors.get('m') as Mirror;
      mirrorRead(context, client, mirror, 0, []);
      let watched = 0;
      let shown = 0;
      const show = (revision: number, changes: readonly { readonly key: string }[]): void => {
        shown = Math.max(shown, revision);
        expect(mirror.revision).toBe(shown);
        expect(new Map(entriesOf(client, 'm'))).toEqual(history[shown]!.entries);
        expect(new Set(changes.map(({ key }) => key)).size).toBe(changes.length);
      };
      for (const { isReading, ahead } of schedule) {
        if (isReading) {
          const { revision, entries } = history[Math.min(history.length - 1, watched + ahead)]!;
          show(revision, mirrorRead(context, client, mirror, revision, [...entries.values()]));
        } else if (watched + 1 < history.length) {
          const { revision, events } = history[++watched]!;
          show(revision, mirrorEvents(mirror, revision, events));
        }
      }
    }),
    { numRuns: 500 },
  );
});

test('a mirror loads its keys and then starts a watch', () => {
  const { context, asked } = contextOfTest();
  const client = newStoreClient();
  openMirror(context, client, 'm', 'p/');
  const mirror = client.mirrors.get('m') as Mirror;
  expect(asked).toEqual(['read']);
  mirrorRead(context, client, mirror, 7, []);
  expect(asked).toEqual(['read', 'watch']);
  expect(mirror.watchId).not.toBe('');
});

test("after a lost watch, events do not advance the mirror's revision while a restarted load is incomplete", () => {
  const { context } = contextOfTest();
  const client = newStoreClient();
  const history = historyOf([
    ['a', 1],
    ['b', 2],
    ['c', 3],
    ['d', 4],
  ]);
  openMirror(context, client, 'm', '');
  const mirror = client.mirrors.get('m') as Mirror;
  mirrorRead(context, client, mirror, 0, []);
  watchEnded(context, client, mirror);
  readMirror(context, client, mirror);
  mirrorRead(context, client, mirror, history[2]!.revision, [history[2]!.entries.get('a')!], true);
  readMirror(context, client, mirror);
  mirrorEvents(mirror, history[3]!.revision, history[3]!.events);
  // That event arrived before the first page of the new load.
  mirrorRead(context, client, mirror, history[2]!.revision, [history[2]!.entries.get('a')!], true);
  mirrorEvents(mirror, history[4]!.revision, history[4]!.events);
  expect(mirror.revision).toBe(0);
});

test('a reopened mirror ignores responses to its earlier requests', () => {
  const { context } = contextOfTest();
  const client = newStoreClient();
  const handlers = storeHandlers<{ readonly store: StoreClient }, StoreContext>(() => undefined);
  const open = (): Plain => {
    openMirror(context, client, 'm', 'p/');
    return { store: 'mirror', mirror: 'm', epoch: client.mirrors.get('m')!.epoch };
  };
  const answer = (answerTag: Plain): void => {
    const results = [{ kind: 'range', found: [], more: false }] as const;
    handlers['read-done']({ ...context, answerTag }, { store: client }, { type: 'read-done', revision: 7, results });
  };
  const before = open();
  closeMirror(context, client, 'm');
  const since = open();
  answer(before);
  expect(isFilled(client, 'm')).toBe(false);
  answer(since);
  expect(isFilled(client, 'm')).toBe(true);
});
