import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createCalendar } from '../runtime/node/calendar.js';
import { changesOf, findDifference } from './calendar-oracle.js';

const calendar = createCalendar();

it('the calendar agrees with a brute-force scan at randomly chosen offset changes', async () => {
  const zone = fc.constantFrom(...Intl.supportedValuesOf('timeZone'));
  await fc.assert(
    fc.property(zone, fc.nat(), fc.nat(), async (timeZone, place, seed) => {
      const changes = changesOf(timeZone);
      const change = changes[place % Math.max(1, changes.length)];
      if (change !== undefined) expect(await findDifference(calendar, change, seed)).toBeUndefined();
    }),
    { numRuns: 12 },
  );
});

it('reports a difference when the calendar is wrong', async () => {
  const late = {
    ...calendar,
    nextTick: (...[cron, zone, afterMs]: Parameters<typeof calendar.nextTick>) => {
      const tickMs = calendar.nextTick(cron, zone, afterMs);
      return tickMs === undefined ? undefined : tickMs + 60_000;
    },
  };
  expect(await findDifference(late, changesOf('Europe/Berlin')[0]!, 1)).toMatch(
    /in Europe\/Berlin with .*the scan found/,
  );
});
