import { expect, it } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { parseSource } from '../../service/parsing/source-text.js';
import { readDefinitions } from './read-definitions.js';

const WEEK_MS = 7 * 86_400_000;

it.each([
  ["schedule: { crontab: '0 3 * * *' }", 1, WEEK_MS],
  ["schedule: { crontab: '0 3 * * *' }, timeout: 5m", 1, 300_000],
  ["schedule: { crontab: '0 3 * * *' }, retry: { maxAttempts: 3 }", 3, WEEK_MS],
  ["schedule: { cron: '0 3 * * *' }", 5, 60_000],
])('a task with %s gets %i attempts of %i ms', (fields, maxAttempts, timeoutMs) => {
  const source = parseSource('tasks.yaml', `tasks: [{ id: job, run: { shell: pay }, ${fields} }]`);
  const { tasks } = readDefinitions('tasks.yaml', source, createCalendar());
  expect(tasks).toMatchObject([{ retry: { maxAttempts }, timeoutMs }]);
});

it("a function keeps the defaults, which its handler's options replace", () => {
  const source = parseSource(
    'tasks.yaml',
    "tasks: [{ id: job, run: { function: pay }, schedule: { crontab: '0 3 * * *' } }]",
  );
  const { tasks } = readDefinitions('tasks.yaml', source, createCalendar());
  expect(tasks).toMatchObject([{ retry: { maxAttempts: 5 }, timeoutMs: 60_000 }]);
});
