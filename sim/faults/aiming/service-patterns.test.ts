import { expect, test } from 'vitest';
import type { PlannedFault } from '../plan.js';
import { patternsOf } from './service-patterns.js';

test('only the aimed faults of a pattern count as that pattern', () => {
  const aimed = { at: { on: 'actor:write', occurrence: 1 }, forMs: 5 };
  const faults = [
    { name: 'stale-leader-12', ...aimed },
    { name: 'pause-1', ...aimed },
    { name: 'restart-1', at: { ms: 5 }, forMs: 5 },
  ];
  expect(patternsOf(faults as PlannedFault[])).toEqual(['stale-leader']);
});
