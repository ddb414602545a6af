import { expect, test } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { runInline } from '../../../sim/index.js';
import * as durable from '../../scenarios/scheduler/durable.js';

test.each(Object.values(durable))('the guarantees hold in $name', (scenario) => {
  expect(runInline(scenario, { seed: 1 }, { calendar: createCalendar() }).violations).toEqual([]);
});
