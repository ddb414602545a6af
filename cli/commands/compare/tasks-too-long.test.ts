import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { createCalendar } from '../../../runtime/node/index.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import { DEFAULT_RETRY, DEFAULT_SIMULATE, type TaskDefinition } from '../../../scheduler/index.js';
import { DEFAULT_TASKS } from '../../../props/scheduler/index.js';
import { tasksTooLong } from './tasks-too-long.js';

const FRAME = { healMs: 30_000, slots: 8 };
const EXAMPLES = 'examples/tasks.yaml';

function task(changes: Partial<TaskDefinition>): TaskDefinition {
  return {
    id: 'backup',
    description: '',
    schedule: { kind: 'now' },
    executor: { kind: 'shell', command: 'true' },
    retry: DEFAULT_RETRY,
    timeoutMs: 3_600_000,
    leaseMs: 3_000,
    dedupeKey: '',
    simulate: DEFAULT_SIMULATE,
    ...changes,
  };
}

const works = (ms: number): Partial<TaskDefinition> => ({
  simulate: { ...DEFAULT_SIMULATE, minDurationMs: ms, maxDurationMs: ms },
});
const everyFiveSeconds = {
  kind: 'cron',
  expression: '*/5 * * * * *',
  timeZone: 'UTC',
  misfire: 'skip',
  misfireGraceMs: 0,
  overlap: 'allow',
} as const;

it.each([
  ['runs for a long time', works(120_000), /^backup: an attempt takes up to 2 min, but the simulation allows 13\.0 s/],
  [
    'has a long delay',
    { schedule: { kind: 'delay', delayMs: 3_600_000 } },
    /up to 1 h from .* \(1 h of delay, 500 ms of work\)/,
  ],
  [
    'has a long backoff',
    { ...failing(2), retry: { ...DEFAULT_RETRY, initialMs: 60_000, maxMs: 60_000 } },
    /2 min of waiting between its 3 attempts/,
  ],
  ['fails often', { ...works(9_000), ...failing(9, 9_000) }, /45\.0 s of work, .* between its 5 attempts/],
  [
    'is a schedule whose last ticks would still be running',
    { schedule: everyFiveSeconds, ...works(20_000) },
    /an attempt takes up to 20\.0 s/,
  ],
])('a task that %s cannot be compared', (_, changes, reason) => {
  expect(tasksTooLong([task(changes as Partial<TaskDefinition>)], FRAME)).toEqual([expect.stringMatching(reason)]);
});

function failing(failFirst: number, durationMs = 100): Partial<TaskDefinition> {
  return { simulate: { ...DEFAULT_SIMULATE, minDurationMs: durationMs, maxDurationMs: durationMs, failFirst } };
}

it("tasks that exceed a member's slots cannot be compared", () => {
  const many = Array.from({ length: 40 }, (_, n) => task({ id: `t${n}`, ...works(10_000) }));
  expect(tasksTooLong(many, FRAME)).toEqual([expect.stringMatching(/^40 tasks need up to 6 min 40 s/)]);
  expect(tasksTooLong(many.slice(0, 20), FRAME)).toEqual([]);
});

it('the built-in tasks and the example tasks can be compared', () => {
  expect(readFileSync(EXAMPLES, 'utf8')).toContain('nightly-report');
  for (const tasks of [DEFAULT_TASKS, readDefinitionsFile(EXAMPLES, createCalendar())]) {
    expect(tasksTooLong(tasks, FRAME)).toEqual([]);
  }
  expect(tasksTooLong([task({ timeoutMs: 5_000, ...works(120_000) })], FRAME)).toEqual([
    expect.stringContaining('25.0 s of work'),
  ]);
});
