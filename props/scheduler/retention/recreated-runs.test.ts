import { expect, test } from 'vitest';
import type { PlainObject } from '../../../runtime/schema/data.js';
import type { Observer, Shared } from '../../../sim/index.js';
import { transitionsLegal } from '../runs.js';
import { whileHistoryKeeps } from './recreated-runs.js';
import { changed, DONE, PENDING, recordOf, setup } from '../observations.fixture.js';

/** Returns the violation, if any, for a run that is recreated `againMs` after it was first created. */
function violationAt(againMs: number, scheduler: PlainObject, name = 'legal'): string | undefined {
  const observers: Observer[] = [];
  const shared: Shared = {
    the(Kind) {
      const observer = new Kind();
      observers.push(observer);
      return observer;
    },
  };
  const nodes = setup.nodes.map((node) => ({ ...node, params: { options: { scheduler } } }));
  const { always = {} } = whileHistoryKeeps({ always: { [name]: transitionsLegal } });
  const monitor = always[name]!({ ...setup, nodes }, shared);
  const executionId = 'a=1';
  const records = [
    changed({ ...PENDING, executionId }, 'n1', 1_000),
    changed({ ...DONE, executionId }, 'n1', 2_000),
    changed({ ...PENDING, executionId, revision: 9 }, 'n1', 1_000 + againMs),
  ].map(recordOf);
  const violations = records.map((record) => {
    for (const observer of observers) observer.observe(record);
    return monitor.observe?.(record);
  });
  return violations.find(Boolean);
}

test('a run may be recreated only after a shortened retention period has passed', () => {
  expect(violationAt(40_000, { retentionLeastMs: 40_000 })).toBeUndefined();
  expect(violationAt(39_999, { retentionLeastMs: 40_000 })).toContain('was followed by PENDING');
  expect(violationAt(70_000, {})).toContain('was followed by PENDING');
});

test('outcomes-count-once still sees a recreated run, because its version counts the new attempts', () => {
  expect(violationAt(40_000, { retentionLeastMs: 40_000 }, 'outcomes-count-once')).toContain('was followed by PENDING');
});
