import { describe, expect, it } from 'vitest';
import type { Operation } from '../../coordinator/index.js';
import {
  applyCommand,
  emptyStore,
  imageOfStore,
  readStore,
  storeOfImage,
  versionBefore,
  type Outcome,
  type Store,
} from '../index.js';
import { skipToClock } from '../apply.js';
import { addWatch, emptyHub, isCompacted } from '../watch-hub.js';
import { indexPast } from './versions.js';

function put(store: Store, ...keys: string[]): void {
  change(
    store,
    keys.map((key) => ({ kind: 'put', key, value: store.revision + 1, leaseId: '' })),
  );
}
function remove(store: Store, key: string): void {
  change(store, [{ kind: 'delete', key }]);
}
function change(store: Store, then: readonly Operation[]): void {
  applyCommand(store, { kind: 'txn', requestId: '', compare: [], then, else: [] });
}
function compact(store: Store, revision: number): Outcome {
  return applyCommand(store, { kind: 'compact', requestId: '', revision }).outcome;
}
/** The keys and values at a revision. */
function asOf(store: Store, revision: number): unknown {
  const [result] = readStore(store, [{ kind: 'range', prefix: '', limit: 0, revision }]);
  return result?.kind === 'range' ? result.found.map(({ key, value }) => [key, value]) : result;
}

describe('the history of a store', () => {
  it('lists a recreated key once, before and after compaction', () => {
    for (const isCompacted of [false, true]) {
      const store = emptyStore();
      put(store, 'a');
      remove(store, 'a');
      if (isCompacted) compact(store, 2);
      put(store, 'a');
      put(store, 'b');
      put(store, 'a');
      expect(asOf(store, 4)).toEqual([
        ['a', 3],
        ['b', 4],
      ]);
      expect(asOf(store, 3)).toEqual([['a', 3]]);
    }
  });

  it('drops versions that can no longer be read', () => {
    const store = emptyStore();
    for (const key of ['a', 'b', 'a', 'b']) put(store, key);
    remove(store, 'b');
    for (const [revision, versions] of [
      [2, { a: 1, b: 2 }],
      [3, { b: 2 }],
      [4, { b: 1 }],
      [5, {}],
    ] as const) {
      expect(compact(store, revision).kind).toBe('compacted');
      indexPast(store);
      const kept = [...store.past].map(([key, list]) => [key, list.length] as const);
      expect(Object.fromEntries(kept)).toEqual(versions);
    }
    expect(store.pastKeys).toEqual(emptyStore().pastKeys);
  });

  it('drops compacted versions even if the past is never read', () => {
    const store = emptyStore({ historyEvents: 20 });
    for (let n = 0; n < 500; n++) put(store, `k${n % 3}`);
    expect(store.superseded.map(({ until }) => until)).toEqual(store.history.slice(1).map(({ revision }) => revision));
  });

  it('rejects a second compaction at the same revision, even if the first dropped nothing', () => {
    const store = emptyStore();
    put(store, 'a');
    expect([compact(store, 1), compact(store, 1)]).toMatchObject([{ kind: 'compacted' }, { error: 'compacted' }]);
  });

  it('keeps the newest change whole, however large it is', () => {
    const store = emptyStore({ historyEvents: 2 });
    put(store, 'a');
    put(store, 'a', 'b', 'c', 'd', 'e');
    expect(store.history.map(({ revision, events }) => [revision, events.length])).toEqual([[2, 5]]);
  });

  it('returns the entry before a change, or undefined if it is compacted', () => {
    const store = emptyStore();
    put(store, 'a');
    for (let n = 0; n < 3; n++) put(store, 'a');
    compact(store, 3);
    const before = store.history.map(({ events }) => events.map((event) => versionBefore(store, event)?.modRevision));
    expect(before).toEqual([[undefined], [3]]);
  });
});

it('an evicted request is never treated as new, in any arrival order', () => {
  const store = emptyStore({ resultsPerClient: 2 });
  const outcomes = [6, 3, 7, 8, 6].map((n) => {
    const then = [{ kind: 'put', key: 'k', value: n, leaseId: '' } as const];
    return applyCommand(store, { kind: 'txn', requestId: `c#${n}`, compare: [], then, else: [] }).outcome;
  });
  expect(outcomes.map(({ kind }) => kind)).toEqual(['txn-done', 'txn-done', 'txn-done', 'txn-done', 'failed']);
  expect(store.revision).toBe(4);
});

it('a restored store still rejects evicted requests', () => {
  const store = emptyStore({ resultsPerClient: 1 });
  const ask = (asked: Store, n: number): Outcome => {
    const then = [{ kind: 'put', key: 'k', value: n, leaseId: '' } as const];
    return applyCommand(asked, { kind: 'txn', requestId: `c#${n}`, compare: [], then, else: [] }).outcome;
  };
  for (const n of [1, 2, 3]) ask(store, n);
  const restored = storeOfImage(structuredClone(imageOfStore(store)));
  expect(ask(restored, 2)).toMatchObject({ kind: 'failed', error: 'unknown' });
  expect(ask(restored, 4)).toMatchObject({ kind: 'txn-done', revision: 4 });
});

describe('a store that skips revisions', () => {
  it('serves a watch from the revision that it has compacted at', () => {
    const store = emptyStore();
    put(store, 'a');
    applyCommand(store, { kind: 'skip-revisions', revision: 100 });
    compact(store, 100);
    applyCommand(store, { kind: 'skip-revisions', revision: 200 });
    put(store, 'b');
    expect([1, 100, 101].map((from) => isCompacted(store, addWatch(emptyHub(), store, 'w', '', from)))).toEqual([
      true,
      false,
      false,
    ]);
  });

  it('follows the clock again after a first start in 1970', () => {
    const store = emptyStore();
    applyCommand(store, skipToClock(store, 5000, true));
    expect(skipToClock(store, 2e12, false)).toMatchObject({ revision: 2e13 });
  });
});
