import { expect, test } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import { runInlineAsync } from '../../../sim/process/microtasks.js';
import { WRITERS, type Writer } from './plan.js';
import { productCapacityScenario, setupOf } from './scenario.js';

const USUAL: Writer[][] = [['concurrent-steps']];
const ALL: Writer[][] = [
  ...WRITERS.map((writer) => [writer]),
  ['grandchildren', 'child-inputs', 'ticks'],
  ['steps-after-signal', 'continuations', 'oversized'],
];

test.for(sized(USUAL, ALL).map((writers) => ({ writers })))(
  'the store stays bounded under $writers, and all work ends',
  async ({ writers }) => {
    const scenario = { ...productCapacityScenario, setup: () => setupOf({ writers, slots: 2, isRemote: false }) };
    const result = await runInlineAsync(scenario, { seed: 1, plan: { faults: [], processes: {} } }, {});
    expect(result.violations).toEqual([]);
    expect(result.reached['user-finished']).toBe(1);
  },
);
