import { expect, test } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { runInline, type PlannedFault, type Scenario } from '../../sim/index.js';
import { schedulerEtcdScenario } from '../scenarios/scheduler/basic.js';
import { watching } from '../watching.js';
import { DEFAULT_TASKS } from './index.js';

const BURST_MS = 5_000;
const LATER_MS = BURST_MS + 400;

function onResponses(fault: string, atMs: number, params: PlannedFault['params']): PlannedFault {
  const common = { name: fault, fault, at: { ms: atMs }, forMs: 40, target: { kind: 'all' } } as const;
  return { ...common, params: { ...params, type: 'store-executed' } };
}

/**
 * While the first response is held, the other submissions form a batch. etcd commits it, but that response is lost, and
 * the results of nested transactions cannot be read again.
 */
const FAULTS = [
  onResponses('hold', BURST_MS, { order: 'sent' }),
  onResponses('drop', BURST_MS + 40, { ppm: 1_000_000 }),
];

/** Submissions with dedupe keys are nested in their batch, and are not merged into one transaction. */
function burst(name: string, atMs: number) {
  const task = DEFAULT_TASKS.find(({ id }) => id === 'at-once')!;
  return Array.from({ length: 12 }, (_, index) => ({
    atMs,
    to: 'c1/client',
    message: { type: 'submit-task', submissionId: `${name}${index}`, task: { ...task, dedupeKey: `${name}${index}` } },
  }));
}

test.each([1, 2])('on etcd, a batch with a lost response does not hold up later submissions (seed %i)', (seed) => {
  const acceptedMs = new Map<string, number>();
  const note = () =>
    watching(['task-accepted'], ({ submissionId }, { atUs }) => {
      if (!acceptedMs.has(submissionId)) acceptedMs.set(submissionId, atUs / 1000);
    });
  const { setup, properties } = schedulerEtcdScenario;
  const scenario: Scenario = {
    ...schedulerEtcdScenario,
    faultMs: 6_000,
    healMs: 14_000,
    setup: (random, params) => ({
      ...setup(random, params),
      workload: [...burst('a', BURST_MS), ...burst('b', LATER_MS)],
    }),
    properties: { always: { ...properties.always, note } },
  };
  const { violations } = runInline(scenario, { seed, plan: { faults: FAULTS } }, { calendar: createCalendar() });
  expect(violations).toEqual([]);
  const later = [...acceptedMs].filter(([id]) => id.startsWith('b')).map(([, atMs]) => atMs - LATER_MS);
  expect(later).toHaveLength(12);
  expect(Math.max(...later)).toBeLessThan(1_000);
});
