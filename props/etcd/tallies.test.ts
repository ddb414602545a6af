import { expect, test } from 'vitest';
import {
  defaultStoreLimits,
  emptyStore,
  freezeEntries,
  imageOfStore,
  readFrozenPage,
  storeOfImage,
} from '../../protocols/store/index.js';
import { violationIn } from '../planted/made-up-run.fixture.js';
import { etcdProperties } from './index.js';

test.each([
  ['10', 1, undefined],
  ['10', 2, 'orrery/store/tally/10 was put 2 times'],
  ['9', 1, 'tally 9 was acknowledged at revision 5, but its key is missing'],
])('changes-once reads the keys that a snapshot has encoded (tally %s, version %i)', (id, version, violation) => {
  const entry = { value: '', createRevision: 5, modRevision: 5, version, leaseId: '' };
  const entries = Array.from({ length: 50 }, (_, index) => ({ ...entry, key: `orrery/store/tally/${10 + index}` }));
  const store = storeOfImage({ ...imageOfStore(emptyStore(defaultStoreLimits)), revision: 5, entries });
  freezeEntries(store);
  readFrozenPage(store);
  expect(store.pagedCount).toBe(50);
  expect(
    violationIn(etcdProperties, 'changes-once', {
      seen: [['n1', 0, 'tally-answered', { id, succeeded: true, revision: 5, wasThere: false }]],
      states: { 'store/lease-store': { store } },
    }),
  ).toBe(violation);
});
