import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { parseSource } from '../../service/parsing/source-text.js';
import { nextTickOf } from '../store/schedule.js';
import { findDefinitionFault } from '../definitions/validate/validate-definition.js';
import { readDefinitions, type DefinitionsRead } from './read-definitions.js';
import { taskDefinitionType } from '../model/task.js';

/*
 * A fully random document would be rejected at the top level. Mutating one field of a valid document exercises the
 * parsers of the nested fields too.
 */

const calendar = createCalendar();
const run = { shell: 'true' };
const NOW_MS = Date.UTC(2026, 0);

const GOOD: Readonly<Record<string, object>> = {
  cron: {
    run,
    schedule: {
      cron: ['0 9 L-3 * *', '*/5 22-2 * * FRI#2'],
      timeZone: 'Europe/Berlin',
      skippedTimes: 'skip',
      repeatedTimes: 'both',
    },
  },
  intervals: { run, schedule: { every: '90m', start: '2026-01-01T06:00', end: '2027-01-01', jitter: '30s' } },
  times: { run, schedule: { at: ['2026-12-24T18:00', '2026-12-31T23:00+01:00'] } },
  days: { run, schedule: { crontab: '0 9 * * *', only: 'MON-FRI', except: ['01-01', '2026-04-03', '12-24..12-26'] } },
  policies: {
    run,
    schedule: { cron: '@daily', misfire: 'run-all', misfireGrace: '9s', misfireWindow: '1h', overlap: 'queue-one' },
  },
  requests: {
    run: {
      http: {
        url: 'https://example.org/a',
        method: 'PUT',
        json: { a: 1 },
        headers: { 'x-a': 'b' },
        done: ['2xx', 409],
      },
    },
  },
  retries: {
    run,
    retry: {
      maxAttempts: 3,
      initial: '1s',
      max: '1m',
      multiplier: 2,
      jitterPercent: 5,
      never: ['4xx'],
      later: [429],
      atOnce: 'EPIPE',
    },
  },
  limits: {
    run,
    priority: 9,
    limit: { key: 'db', atOnce: 3, starts: 10, per: '1m', breaker: { failures: 5, pause: '30s' } },
  },
  work: {
    run: { function: 'f', input: [1] },
    timeout: '1m',
    lease: '3s',
    dedupeKey: 'k',
    simulate: { duration: '1s', maxDuration: '2s', exitCode: 1, failFirst: 1, effect: false },
  },
  steps: {
    steps: [
      { id: 'a', run, undo: { run, timeout: '1m' } },
      { id: 'b', run, after: 'a', forEach: { of: 'a', atOnce: 2 } },
      { id: 'c', run, after: ['a', 'b'], when: 'failed', forEach: ['x'] },
    ],
  },
};

const anyValue = fc.oneof(
  fc.constantFrom(
    undefined,
    null,
    '',
    [],
    {},
    'a',
    'b',
    'c',
    '__proto__',
    '0ms',
    '999d',
    0,
    -1,
    1.5,
    2 ** 53,
    'x'.repeat(70_000),
  ),
  fc.integer({ min: 0, max: 200 }),
  fc.jsonValue({ maxDepth: 1 }),
);

/** Replaces, removes or misspells one part of the value. */
function changed(value: unknown): fc.Arbitrary<unknown> {
  if (typeof value === 'string') {
    const slip = fc.tuple(fc.nat(value.length), fc.nat(1), fc.constantFrom('', ...'0139-*/,#:.+ LWé\n'));
    return fc.oneof(
      anyValue,
      slip.map(([at, cut, put]) => value.slice(0, at) + put + value.slice(at + cut)),
    );
  }
  if (typeof value !== 'object' || value === null) return anyValue;
  const parts = Object.entries(value).map(([key, part]) => ({
    weight: JSON.stringify(part).length,
    arbitrary: changed(part).map((other) =>
      Array.isArray(value) ? value.with(Number(key), other) : { ...value, [key]: other },
    ),
  }));
  return fc.oneof({ weight: 5, arbitrary: anyValue }, ...parts);
}

function read(fields: unknown): DefinitionsRead {
  const own = typeof fields === 'object' ? fields : {};
  const text = JSON.stringify({ tasks: [{ id: 'one', schedule: 'now', ...own }] }, null, 1);
  return readDefinitions('tasks.json', parseSource('tasks.json', text), calendar);
}

it.each(Object.entries(GOOD))(
  'mutated %s are either rejected with a position or accepted by the validator',
  async (_what, good) => {
    expect(read(good).faults).toEqual([]);
    const counts = new Set<number>();
    const check = (fields: unknown): void => {
      const { tasks, faults } = read(fields);
      counts.add(tasks.length);
      expect(tasks).toHaveLength(faults.length === 0 ? 1 : 0);
      for (const { line, field } of faults) expect([line > 2, field.slice(0, 8)]).toEqual([true, 'tasks[0]']);
      for (const task of tasks) {
        expect(taskDefinitionType.check(task, 'task') ?? findDefinitionFault(task, calendar)).toBeUndefined();
        if (task.schedule.kind === 'cron')
          expect(nextTickOf(calendar, task.schedule, NOW_MS) ?? Infinity).toBeGreaterThan(NOW_MS);
      }
    };
    await fc.assert(fc.property(changed(good), check), { numRuns: 300 });
    expect(counts).toEqual(new Set([0, 1]));
  },
);
