import { expect, test } from 'vitest';
import type { KeyValue } from '../../protocols/coordinator/index.js';
import { findMisplaced } from './places.js';

const DUE = 'scheduler/due/000000000000005/e';
const INDEX_ENTRY = 'scheduler/executions/open/e';

function entries(...records: readonly (readonly [key: string, value: KeyValue['value'], revision: number])[]) {
  return new Map(
    records.map(([key, value, modRevision]) => [
      key,
      { key, value, modRevision, createRevision: 1, version: 1, leaseId: '' },
    ]),
  );
}

test.each([
  ['no index entry points to it', entries([DUE, {}, 3])],
  [
    'its old record was left behind after a move',
    entries([DUE, {}, 3], [INDEX_ENTRY, { at: 'scheduler/work/n1/e' }, 4]),
  ],
  ['it was written without its index entry', entries([DUE, {}, 4], [INDEX_ENTRY, { at: DUE }, 3])],
  ['its index entry points to a missing key', entries([INDEX_ENTRY, { at: DUE }, 3])],
  ['an update has outlived its workflow', entries(['scheduler/workflows/runs/e!3', '[]', 4])],
])('a run is misplaced if %s', (_, records) => {
  expect(findMisplaced(records)).toBeDefined();
});

test('a run is not misplaced if its index entry points to it, or if workers can claim it', () => {
  expect(findMisplaced(entries([DUE, {}, 3], [INDEX_ENTRY, { at: DUE }, 3]))).toBeUndefined();
  expect(findMisplaced(entries([INDEX_ENTRY, { executionId: 'e' }, 3]))).toBeUndefined();
});
