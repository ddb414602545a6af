import { expect, test } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { runInline } from '../../../sim/index.js';
import * as remote from '../../scenarios/scheduler/remote.js';

test.each(Object.values(remote))('the guarantees hold in $name', (scenario) => {
  expect(runInline(scenario, { seed: 1 }, { calendar: createCalendar() }).violations).toEqual([]);
});
