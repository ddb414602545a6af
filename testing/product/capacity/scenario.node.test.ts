import { expect, test } from 'vitest';
import { sized } from '../../../checks/vitest/long-run.fixture.js';
import { runInlineAsync } from '../../../sim/process/microtasks.js';
import { WRITERS, type Writer } from './plan.js';
import { productCapacityScenario, setupOf } from './scenario.js';

const USUAL: Writer[][] = [['grandchildren', 'child-inputs', 'ticks']];
const ALL = [...USUAL, ...WRITERS.map((writer) => [writer])];

test.for(ALL.slice(0, sized(1, ALL.length)).map((writers) => ({ writers })))(
  'the store stays bounded under $writers, and all work ends',
  async ({ writers }) => {
    const scenario = { ...productCapacityScenario, setup: () => setupOf({ writers, slots: 2, isRemote: false }) };
    const result = await runInlineAsync(scenario, { seed: 1, plan: { faults: [], processes: {} } }, {});
    expect(result.violations).toEqual([]);
    expect(result.reached['user-finished']).toBe(1);
  },
);
