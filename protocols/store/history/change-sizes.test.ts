import { expect, test } from 'vitest';
import { commitEvents, compactHistory } from './history.js';
import { emptyStore } from '../store.js';

test('the store keeps one size for each change in its history, however the history is trimmed', () => {
  const store = emptyStore();
  const expectInStep = (): void => {
    expect(store.changeBytes).toEqual(store.history.map(({ revision }) => revision));
    expect(store.historyBytes).toBe(store.changeBytes.reduce((sum, bytes) => sum + bytes, 0));
  };
  for (let change = 0; change < 30_000; change++) {
    const revision = store.revision + 1;
    const entry = { key: 'a', value: 1, createRevision: 1, modRevision: revision, version: revision, leaseId: '' };
    store.pendingBytes = revision;
    commitEvents(store, [{ kind: 'put', entry }]);
  }
  expect(store.history.length).toBeLessThan(30_000);
  expectInStep();
  compactHistory(store, store.revision - 4);
  expect(store.history).toHaveLength(5);
  expectInStep();
});
