import { expect, test } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { parseYamlText, toSourceNode } from '../../service/parsing/yaml-text.js';
import { changedFields } from './changed-fields.js';
import { readDefinitions } from '../task-files/read-definitions.js';
import type { TaskDefinition } from '../model/task.js';

const calendar = createCalendar();

function read(fields: object): TaskDefinition {
  const text = JSON.stringify({ tasks: [{ id: 'report', ...fields }] });
  const { tasks, faults } = readDefinitions('tasks.yaml', toSourceNode(parseYamlText('tasks.yaml', text)), calendar);
  expect(faults).toEqual([]);
  return tasks[0]!;
}

function withValue(fields: object, [name, ...rest]: readonly string[], value: unknown): object {
  const inner = (fields as Record<string, object>)[name!] ?? {};
  return { ...fields, [name!]: rest.length === 0 ? value : withValue(inner, rest, value) };
}

const schedule = { cron: '0 7 * * *' };
const run = { shell: 'true' };
const SHELL = { schedule, run };
const FUNCTION = { schedule, run: { function: 'count', input: { waitMs: 1 } }, attributes: { tookMs: '1' } };
const SHARDED = { ...SHELL, shards: { count: 4 } };

test.each<[string, unknown, object]>([
  ['schedule.cron', '0 8 * * *', SHELL],
  ['schedule.every', '2h', { run, schedule: { every: '1h' } }],
  ['schedule.at', '2031-01-01T00:00', { run, schedule: { at: '2030-01-01T00:00' } }],
  ['schedule.start', '2030-01-01', SHELL],
  ['schedule.except', ['SAT-SUN'], SHELL],
  ['schedule.only', ['MON-FRI'], SHELL],
  ['schedule.jitter', '1m', SHELL],
  ['schedule.misfireGrace', '1m', SHELL],
  ['timeout', '5m', SHELL],
  ['retry.initial', '1s', SHELL],
  ['simulate.duration', '100ms', { ...SHELL, simulate: { duration: '50ms', maxDuration: '1s' } }],
  ['limit.breaker.pause', '1m', { ...SHELL, limit: { key: 'mail', breaker: { failures: 3 } } }],
  ['run.shell', 'false', SHELL],
  ['run.function', 'sum', FUNCTION],
  ['run.input.waitMs', 2, FUNCTION],
  ['attributes.tookMs', '2', FUNCTION],
  ['run.http.method', 'POST', { schedule, run: { http: { url: 'http://127.0.0.1/' } } }],
  ['shards.count', 8, SHARDED],
  ['run.shell', 'false', SHARDED],
  ['timeout', '5m', SHARDED],
  ['broadcast.grace', '1m', { ...SHELL, broadcast: { atOnce: 2 } }],
])('reports a change of %s under its path in the file (%#)', (path, value, fields) => {
  expect(changedFields(read(fields), read(withValue(fields, path.split('.'), value)))).toEqual([path]);
});

test('identifies a step by its id at any depth', () => {
  const flow = (timeout: string): TaskDefinition =>
    read({ schedule, steps: [{ id: 'shop', steps: [{ id: 'load', run, undo: { run, timeout } }] }] });
  expect(changedFields(flow('1m'), flow('2m'))).toEqual(['steps.shop.steps.load.undo.timeout']);
});

test('reports both the old and the new executor when the kind changes', () => {
  const http = { schedule, run: { http: 'http://127.0.0.1/' } };
  expect(changedFields(read(SHELL), read(http))).toEqual(['run.shell', 'run.http']);
});
