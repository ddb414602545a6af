import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { readDefinitionsFile } from '../../service/definitions/definitions-file.js';
import { FileFaultsError, parseYamlText, toSourceNode } from '../../service/parsing/yaml-text.js';
import { findDefinitionFault } from '../definitions/validate/validate-definition.js';
import { readJson } from './json.js';
import { formatFault, type SourceNode } from './source.js';
import { readDefinitions, type DefinitionsRead } from './read-definitions.js';
import type { CronSchedule } from '../model/task.js';

const calendar = createCalendar();

function read(text: string): DefinitionsRead {
  return readDefinitions('tasks.yaml', toSourceNode(parseYamlText('tasks.yaml', text)), calendar);
}

function errorsOf(text: string): string[] {
  const { tasks, faults } = read(text);
  if (faults.length > 0) expect(tasks).toEqual([]);
  return faults.map(formatFault);
}

function taskWith(lines: string): string {
  return `tasks:\n  - id: one\n    schedule: now\n    run: { shell: "true" }\n${lines}`;
}

describe('a valid file', () => {
  test('converts durations to milliseconds and fills in defaults', () => {
    const { tasks, faults } = read(`
version: 1
tasks:
  - id: report
    description: what it is for
    schedule: { cron: '0 30 2 * * *', timeZone: Europe/Berlin, misfire: skip, misfireGrace: 90s, overlap: allow }
    run: { function: report, input: { day: 1, parts: [a, null, true] } }
    retry: { maxAttempts: 3, initial: 250ms, max: 2m, multiplier: 3, jitterPercent: 0 }
    timeout: 2h
    lease: 4s
    dedupeKey: k:1
    simulate: { duration: 1s, maxDuration: 2s, exitCode: 3, failFirst: 2, effect: false }
  - { id: plain, schedule: { delay: 5s }, run: { shell: 'exit 0' } }
`);
    expect(faults).toEqual([]);
    expect(tasks[0]).toEqual({
      id: 'report',
      description: 'what it is for',
      schedule: {
        kind: 'cron',
        expression: '0 30 2 * * *',
        timeZone: 'Europe/Berlin',
        misfire: 'skip',
        misfireGraceMs: 90_000,
        overlap: 'allow',
      },
      executor: { kind: 'function', name: 'report', input: { day: 1, parts: ['a', null, true] } },
      retry: { maxAttempts: 3, initialMs: 250, maxMs: 120_000, multiplier: 3, jitterPercent: 0 },
      timeoutMs: 7_200_000,
      leaseMs: 4_000,
      dedupeKey: 'k:1',
      simulate: { minDurationMs: 1_000, maxDurationMs: 2_000, exitCode: 3, failFirst: 2, effect: false },
    });
    expect(tasks[1]).toMatchObject({ schedule: { kind: 'delay', delayMs: 5_000 }, dedupeKey: '' });
    for (const task of tasks) expect(findDefinitionFault(task, calendar)).toBeUndefined();
  });

  test('JSON gives the same tasks through either parser', () => {
    const text = '{"tasks":[{"id":"a","schedule":"now","run":{"shell":"true"}}]}';
    const { tasks } = read(text);
    expect(tasks).toHaveLength(1);
    const asJson = readJson('tasks.json', text);
    if (!asJson.ok) throw new Error(asJson.fault.message);
    expect(readDefinitions('tasks.json', asJson.node, calendar).tasks).toEqual(tasks);
  });

  test('http is either a URL or a full request', () => {
    const run = (text: string): unknown =>
      read(`tasks: [{ id: a, schedule: now, run: { http: ${text} } }]`).tasks[0]?.executor;
    const plain = { kind: 'http', method: 'GET', headers: {}, body: '', done: ['2xx'] };
    expect(run('"https://example.org/hook?a=b"')).toEqual({ ...plain, url: 'https://example.org/hook?a=b' });
    expect(run('{ url: "http://a:80/", json: { n: [1, true] }, headers: { X-Key: k }, done: [2xx, 409] }')).toEqual({
      ...plain,
      method: 'POST',
      url: 'http://a:80/',
      headers: { 'X-Key': 'k', 'content-type': 'application/json' },
      body: '{"n":[1,true]}',
      done: ['2xx', '409'],
    });
  });

  test('the example file is valid', () => {
    const tasks = readDefinitionsFile('examples/tasks.yaml', calendar);
    expect(tasks.map(({ schedule }) => schedule.kind)).toEqual(expect.arrayContaining(['now', 'delay', 'cron']));
    for (const task of tasks) expect(findDefinitionFault(task, calendar)).toBeUndefined();
  });
});

const invalidFiles: readonly (readonly [what: string, text: string, expected: string])[] = [
  [
    'an empty file',
    '',
    'tasks.yaml:1:1: expected a map with the fields version, namespace, days, tasks, found nothing',
  ],
  ['a missing task list', 'version: 1', 'tasks.yaml:1:1: "tasks" is missing; add a list of tasks'],
  ['an empty task list', 'tasks: []', 'tasks.yaml:1:8: tasks: is empty; add at least one task'],
  [
    'an unsupported version',
    'version: 2\ntasks: []',
    'tasks.yaml:1:10: version: this release supports only version 1, found 2; write 1',
  ],
  ['a map instead of a task list', 'tasks: {}', 'tasks.yaml:1:8: tasks: expected a list of tasks, found a map'],
  [
    'a misspelt field',
    taskWith('    timout: 5s\n'),
    'tasks.yaml:5:5: tasks[0].timout: unknown field "timout"; did you mean "timeout"?',
  ],
  [
    'an unknown field',
    taskWith('    zzz: 5s\n'),
    'tasks.yaml:5:5: tasks[0].zzz: unknown field "zzz"; use one of id, description, schedule, enabled, steps, shards, broadcast, run, retry, timeout, heartbeat, lease, simulate, env, cwd, shell, stdin, dedupeKey, dedupeFor, dedupeWhileOpen, priority, fairnessWeight, debounce, debounceMaxWait, attributes, rollout, fairnessKey, orderKey, limit, route, onFailure',
  ],
  [
    'an empty order key',
    taskWith('    orderKey: ""\n'),
    'tasks.yaml:5:15: tasks[0].orderKey: is empty; give a key, or remove the field',
  ],
  [
    'a maximum wait without a debounce period',
    taskWith('    debounceMaxWait: 5s\n'),
    'tasks.yaml:5:22: tasks[0].debounceMaxWait: caps the wait of a debounced task; add a debounce period or remove it',
  ],
  [
    'a wrong unit',
    taskWith('    timeout: 5 sec\n'),
    'tasks.yaml:5:14: tasks[0].timeout: "5 sec" is not a duration; write an integer with one of ms, s, m, h, d, such as 250ms, 5s or 2h, or several, such as 1h30m',
  ],
  [
    'a number for a duration',
    taskWith('    lease: 5\n'),
    'tasks.yaml:5:12: tasks[0].lease: 5 is not a duration; write an integer with one of ms, s, m, h, d, such as 250ms, 5s or 2h, or several, such as 1h30m',
  ],
  [
    'a lease too short to renew',
    taskWith('    lease: 10ms\n'),
    'tasks.yaml:5:12: tasks[0].lease: "10ms" is out of range; the allowed range is 500ms to 1h',
  ],
  [
    'a limit without a number',
    taskWith('    limit: { key: customer-7 }\n'),
    'tasks.yaml:5:12: tasks[0].limit: is incomplete; write { concurrency: 3 }, { starts: 100, per: 1m }, or both together',
  ],
  [
    'a limit with an empty key',
    taskWith('    limit: { key: "", atOnce: 3 }\n'),
    'tasks.yaml:5:19: tasks[0].limit.key: is empty; give a key, or omit it to use the task id',
  ],
  [
    'a priority above the maximum',
    taskWith('    priority: 10\n'),
    'tasks.yaml:5:15: tasks[0].priority: 10 is out of range; the allowed range is 1 to 9',
  ],
  [
    'an id with a slash',
    'tasks: [{ id: a/b, schedule: now, run: { shell: x } }]',
    'tasks.yaml:1:15: tasks[0].id: "a/b" is not a valid id; use up to 64 letters, digits, ".", "_" and "-", beginning with a letter or digit',
  ],
  [
    'a number for an id',
    'tasks: [{ id: 7, schedule: now, run: { shell: x } }]',
    'tasks.yaml:1:15: tasks[0].id: expected a string, found 7; put it in quotes',
  ],
  [
    'a missing id',
    'tasks: [{ schedule: now, run: { shell: x } }]',
    'tasks.yaml:1:9: tasks[0]: "id" is missing; give the task a unique id',
  ],
  [
    'a duplicate id',
    'tasks:\n- { id: a, schedule: now, run: { shell: x } }\n- { id: a, schedule: now, run: { shell: x } }',
    'tasks.yaml:3:3: tasks[1].id: "a" is already the id of the task at line 2; use another id',
  ],
  [
    'an unknown kind of schedule',
    'tasks: [{ id: a, schedule: soon, run: { shell: x } }]',
    'tasks.yaml:1:28: tasks[0].schedule: "soon" is not a schedule; write now, manual, { delay: 5s }, { at: 2026-12-24T18:00 }, { every: 15m } or { cron: "30 2 * * *" }',
  ],
  [
    'a schedule of two kinds',
    'tasks: [{ id: a, schedule: { delay: 1s, cron: "* * * * * *" }, run: { shell: x } }]',
    'tasks.yaml:1:28: tasks[0].schedule: needs exactly one of delay, at, every, cron, crontab, found delay and cron; keep one',
  ],
  [
    'a delay with a zone',
    'tasks: [{ id: a, schedule: { delay: 1s, timeZone: UTC }, run: { shell: x } }]',
    'tasks.yaml:1:51: tasks[0].schedule.timeZone: cannot be combined with "delay"; remove it',
  ],
  [
    'an executor of two kinds',
    'tasks: [{ id: a, schedule: now, run: { shell: x, function: y } }]',
    'tasks.yaml:1:38: tasks[0].run: needs exactly one of shell, function, http, script, grpc, found shell and function; keep one',
  ],
  [
    'an empty run',
    'tasks: [{ id: a, schedule: now, run: {} }]',
    'tasks.yaml:1:38: tasks[0].run: needs exactly one of shell, function, http, script, grpc, found none; add one',
  ],
  [
    'both a request and a command',
    'tasks: [{ id: a, schedule: now, run: { shell: x, http: "https://example.org" } }]',
    'tasks.yaml:1:38: tasks[0].run: needs exactly one of shell, function, http, script, grpc, found shell and http; keep one',
  ],
  [
    'a URL with a password',
    'tasks: [{ id: a, schedule: now, run: { http: "https://me:secret@example.org" } }]',
    'tasks.yaml:1:46: tasks[0].run.http: is not a valid URL; write one such as https://example.org/hook, without credentials or spaces',
  ],
  [
    'a header with a line break',
    'tasks: [{ id: a, schedule: now, run: { http: { url: "http://a", headers: { x: "1\\r\\nhost: b" } } } }]',
    'tasks.yaml:1:74: tasks[0].run.http.headers.x: contains characters that are not allowed in a header; encode them',
  ],
  [
    'a reserved header',
    'tasks: [{ id: a, schedule: now, run: { http: { url: "http://a", headers: { Host: b } } } }]',
    'tasks.yaml:1:74: tasks[0].run.http.headers.Host: is set by Orrery; remove it',
  ],
  [
    'an invalid status code',
    'tasks: [{ id: a, schedule: now, run: { http: { url: "http://a", done: [2xx, 600] } } }]',
    'tasks.yaml:1:71: tasks[0].run.http.done: must be a list of status codes, such as [2xx, 409]',
  ],
  [
    'an input for a shell command',
    'tasks: [{ id: a, schedule: now, run: { shell: x, input: 1 } }]',
    'tasks.yaml:1:57: tasks[0].run.input: only a function takes an input; put the data in the command',
  ],
  [
    'an empty command',
    "tasks: [{ id: a, schedule: now, run: { shell: '' } }]",
    'tasks.yaml:1:47: tasks[0].run.shell: is empty; write the command, such as "exit 0"',
  ],
  [
    'a misspelt misfire policy',
    'tasks: [{ id: a, schedule: { cron: "* * * * * *", misfire: run-onse }, run: { shell: x } }]',
    'tasks.yaml:1:60: tasks[0].schedule.misfire: "run-onse" is not one of skip, run-once, run-all; did you mean "run-once"?',
  ],
  [
    'a backoff that shrinks',
    taskWith('    retry: { initial: 5s, max: 1s }\n'),
    'tasks.yaml:5:32: tasks[0].retry.max: is shorter than "initial"; make it at least as long',
  ],
  [
    'zero attempts',
    taskWith('    retry: { maxAttempts: 0 }\n'),
    'tasks.yaml:5:27: tasks[0].retry.maxAttempts: 0 is out of range; the allowed range is 1 to 100',
  ],
  [
    'a fractional number of attempts',
    taskWith('    retry: { maxAttempts: 1.5 }\n'),
    'tasks.yaml:5:27: tasks[0].retry.maxAttempts: expected an integer from 1 to 100, found 1.5',
  ],
  [
    'a key of more than 1 KiB',
    taskWith(`    dedupeKey: ${'é'.repeat(600)}\n`),
    'tasks.yaml:5:16: tasks[0].dedupeKey: has 1200 bytes, and the limit is 1024; use a hash of it',
  ],
  [
    'a maxDuration below the duration',
    taskWith('    simulate: { duration: 2s, maxDuration: 1s }\n'),
    'tasks.yaml:5:44: tasks[0].simulate.maxDuration: is shorter than "duration"; make it at least as long',
  ],
  [
    'a string for a boolean',
    taskWith('    simulate: { effect: maybe }\n'),
    'tasks.yaml:5:25: tasks[0].simulate.effect: expected true or false, found "maybe"',
  ],
];

test.each(invalidFiles)('reports %s with its position', (_what, text, expected) => {
  expect(errorsOf(text)).toContain(expected);
});

const schedule = (fields: string): string => `tasks: [{ id: a, schedule: { ${fields} }, run: { shell: x } }]`;

test.each<[fields: string, expected: Partial<CronSchedule>]>([
  ['every: 90m, start: 2026-01-01T06:00', { expression: '@every 90m', rules: { startMs: Date.UTC(2026, 0, 1, 6) } }],
  ['at: 2026-12-24T18:00, timeZone: Europe/Berlin', { expression: '@at 2026-12-24T18:00' }],
  ['at: [2026-12-24T18:00Z, 2026-12-31T23:59:59]', { expression: '@at 2026-12-24T18:00Z | @at 2026-12-31T23:59:59' }],
  ['cron: ["0 9 * * MON", "0 12 * * SAT"]', { expression: '0 9 * * MON | 0 12 * * SAT' }],
  ['cron: "@daily", jitter: 5m', { expression: '@daily', jitterMs: 300_000 }],
  ['crontab: "0 0 */2 * 1"', { expression: '0 0 */2 * +1' }],
  ['crontab: "*/15 2 1 * 1"', { expression: '*/15 2 1 * 1', rules: { skippedTimes: 'skip', repeatedTimes: 'both' } }],
  [
    'cron: "@daily", timeZone: Europe/Berlin, end: 2026-10-25',
    { rules: { endMs: Date.parse('2026-10-25T23:00Z') - 1 } },
  ],
  [
    'cron: "30 2 * * *", skippedTimes: before, repeatedTimes: second',
    { rules: { skippedTimes: 'before', repeatedTimes: 'second' } },
  ],
  ['cron: "@hourly", only: MON-FRI, except: [12-25]', { rules: { onlyDays: ['MON-FRI'], exceptDays: ['12-25'] } }],
])('reads a schedule with %s', (fields, expected) => {
  const { tasks, faults } = read(schedule(fields));
  expect(faults).toEqual([]);
  expect(tasks[0]!.schedule).toMatchObject(expected);
  expect(findDefinitionFault(tasks[0]!, calendar)).toBeUndefined();
});

test('named sets of days can be used in except', () => {
  const { tasks, faults } = read(`days: { holidays: [12-25, 2026-04-03], rest: [holidays, SAT-SUN] }
${schedule('cron: "@daily", except: [rest, 05-01]')}`);
  expect(faults).toEqual([]);
  expect(tasks[0]!.schedule).toMatchObject({ rules: { exceptDays: ['12-25', '2026-04-03', 'SAT-SUN', '05-01'] } });
});

test.each([
  ['every: 10ms', 'every: "10ms" is out of range; the allowed range is 1s to 366d'],
  ['at: 2026-02-30', 'at: cron expression "@at 2026-02-30" cannot be read: 2026-02-30 is not a valid time'],
  ['crontab: ["0 1 * * *", "0 13 * * *"]', 'crontab: takes only one line'],
  ['crontab: "0 0 * * * /bin/true"', 'crontab: must be the five time fields of a crontab line; put the command under'],
  ['cron: []', 'cron: has 0 entries; give 1 to 400'],
  ['cron: "@reboot"', 'a cluster has no single start time'],
  ['cron: "@daily", except: [holidays]', 'except: day of the week: "holidays" is not a number or a name'],
  ['cron: "@daily", only: [MON], except: [MON]', 'only: the schedule has no tick on any of its days'],
  ['cron: "@daily", start: 2026-02-01, end: 2026-01-01', 'end: the schedule ends before it starts'],
  ['cron: "@daily", jitter: 2d', 'jitter: "2d" is out of range; the allowed range is 0ms to 1d'],
  ['cron: "@daily", start: soon', 'start: cron expression "@at soon" cannot be read: "soon" is not a valid time'],
])('rejects a schedule with %s, with its position', (fields, reason) => {
  expect(errorsOf(schedule(fields))).toEqual([expect.stringContaining(`tasks[0].schedule.`)]);
  expect(errorsOf(schedule(fields))[0]).toContain(reason);
});

test('reports a failure class that is in two lists', () => {
  const file = 'tasks: [{ id: a, schedule: now, run: { shell: x }, retry: { never: [64], later: [64] } }]';
  expect(errorsOf(file)).toEqual([expect.stringContaining('64 is in two of')]);
});

test('reports an impossible cron at the expression, and an unknown time zone at timeZone', () => {
  const cron = (fields: string): string => `tasks: [{ id: a, schedule: { ${fields} }, run: { shell: x } }]`;
  expect(errorsOf(cron('cron: "0 0 0 30 2 *"'))[0]).toMatch(
    /^tasks.yaml:1:36: tasks\[0\].schedule.cron: .*never occurs/,
  );
  expect(errorsOf(cron('cron: "* * * * * *", timeZone: Mars/Olympus'))[0]).toMatch(
    /^tasks.yaml:1:61: tasks\[0\].schedule.timeZone: unknown time zone "Mars\/Olympus"/,
  );
});

test('reports all errors of a file in one pass', () => {
  const text = 'tasks:\n- { id: a/b, schedule: soon, run: {} }\n- { schedule: now }\n';
  expect(errorsOf(text)).toHaveLength(5);
});

test('reports at most 100 errors', () => {
  const tasks = Array.from({ length: 300 }, () => '- { id: a/b }').join('\n');
  expect(errorsOf(`tasks:\n${tasks}`)).toHaveLength(100);
});

const position = fc.record({ line: fc.integer({ min: 1, max: 99 }), column: fc.integer({ min: 1, max: 99 }) });
const word = fc.oneof(
  fc.constantFrom('id', 'tasks', 'schedule', 'run', 'cron', 'delay', 'shell', 'retry', 'simulate', 'timeout', 'now'),
  fc.string(),
);
const { node } = fc.letrec<{ node: SourceNode }>((tie) => ({
  node: fc.oneof(
    { depthSize: 'small' },
    fc.record({
      kind: fc.constant('scalar' as const),
      value: fc.oneof(word, fc.double(), fc.boolean(), fc.constant(null), fc.constantFrom('5s', '* * * * * *')),
      at: position,
    }),
    fc.record({ kind: fc.constant('list' as const), items: fc.array(tie('node')), at: position }),
    fc.record({
      kind: fc.constant('map' as const),
      entries: fc.array(fc.record({ key: word, keyAt: position, value: tie('node') })),
      at: position,
    }),
  ),
}));

test('any document yields either valid definitions or errors', async () => {
  await fc.assert(
    fc.property(node, (document) => {
      const { tasks, faults } = readDefinitions('f', document, calendar);
      if (faults.length > 0) expect(tasks).toEqual([]);
      for (const task of tasks) expect(findDefinitionFault(task, calendar)).toBeUndefined();
      for (const { line, column, message } of faults)
        expect([line > 0, column > 0, message !== '']).not.toContain(false);
    }),
    { numRuns: 2_000 },
  );
});

test('any string is either read or rejected with a position', async () => {
  const texts = fc.oneof(
    fc.string(),
    fc.array(fc.constantFrom('tasks:', ' ', '\n', '- ', '{', '}', '&a', '*a', 'id: a')),
  );
  await fc.assert(
    fc.property(texts, (parts) => {
      const text = Array.isArray(parts) ? parts.join('') : parts;
      try {
        read(text);
      } catch (error) {
        expect(error).toBeInstanceOf(FileFaultsError);
      }
    }),
    { numRuns: 1_000 },
  );
});
