import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { newRun } from '../../scheduler/model/run/run.js';
import { runHere } from '../../cli/command-line.fixture.js';
import type { WhatIf } from './what-if.js';
import { declaredTasks, nextTicks, whatIf, type StatedWork, type WhatIfOptions } from '../index.js';

const MINUTE_MS = 60_000;
const FUNCTION = { kind: 'function', name: 'shops', input: null } as const;
const from = new Date('2026-10-24T00:30Z');
const folder = mkdtempSync(join(tmpdir(), 'orrery-ahead-'));
afterAll(() => rmSync(folder, { recursive: true }));

const file = join(folder, 'tasks.yaml');
const WORK = 'run: { shell: x }, timeout: 3h, limit: { key: db, atOnce: 2 }, simulate: { duration: 40m }';
writeFileSync(
  file,
  `tasks:
  - { id: night, schedule: { cron: '30 2 * * *', timeZone: Europe/Berlin }, ${WORK} }
  - { id: hourly, schedule: { every: 1h }, ${WORK} }
  - { id: once, schedule: now, ${WORK} }`,
);

const declared = await declaredTasks((scheduler) =>
  scheduler
    .workflow('figures', { timeoutMs: 180 * MINUTE_MS })
    .step('shops', [], () => ['Berlin'], { timeoutMs: 60 * MINUTE_MS })
    .each('sales', 'shops', () => 1, { timeoutMs: 60 * MINUTE_MS })
    .schedule('nightly', { cron: '0 2 * * *' }, null),
);
const work = { 'nightly+shops': { durationMs: 5 * MINUTE_MS }, 'nightly+sales': { durationMs: 20 * MINUTE_MS } };

async function printed<Document>(command: string): Promise<Document> {
  const flags = `schedule ${command} --from ${from.toISOString()} --json`;
  return JSON.parse((await runHere(folder, ...flags.split(' '))).stdout) as Document;
}

it('nextTicks matches orrery schedule preview', async () => {
  const { schedules } = await printed<{ schedules: { task: string; ticks: string[] }[] }>('preview tasks.yaml');
  expect(schedules.map(({ task }) => task)).toEqual(['night', 'hourly']);
  const shown = schedules.map(({ task, ticks }) => [task, ticks.map((tick) => new Date(tick))]);
  expect(nextTicks(file, { from })).toEqual(Object.fromEntries(shown));
});

it('whatIf matches orrery schedule what-if, with a changed limit and a deadline', async () => {
  const flags = '--workers 2 --slots 3 --with-limit db=1 --deadline night=45m';
  const { variants, notTakenIntoAccount } = await printed<WhatIf>(`what-if tasks.yaml ${flags}`);
  const { schedules, running, waiting } = variants[1]!;
  const [night, hourly] = schedules;
  expect(night?.late.count).toBeGreaterThan(0);
  const changes = { limits: [{ key: 'db', atOnce: 1 }], deadlinesMs: { night: 45 * MINUTE_MS } };
  expect(whatIf(file, { workers: 2, slots: 3, from, ...changes })).toEqual({
    schedules: { night, hourly },
    running,
    waiting,
    notTakenIntoAccount,
  });
});

it.each([
  [3, 25],
  [2, 45],
  [1, 65],
])('on %i slots, a declared workflow with three elements takes %i minutes', (slots, minutes) => {
  const answering = { ...work, 'nightly+shops': { ...work['nightly+shops'], result: [1, 2, 3] } };
  const { schedules, notTakenIntoAccount } = whatIf(declared, { workers: 1, slots, from, work: answering });
  expect(schedules['nightly']).toMatchObject({ ticks: 7, longestRunMs: minutes * MINUTE_MS });
  expect(notTakenIntoAccount.unrecorded).toEqual([]);
});

it('a given duration overrides the recorded one, but the recorded result is kept', () => {
  const made = { executionId: 'e', generation: 1, nominalMs: 1, createdMs: 0, notBeforeMs: 0 };
  const shops = newRun({ ...made, task: { ...declared[0]!, id: 'nightly+shops', executor: FUNCTION } });
  const attempt = { attempt: 1, worker: 'n1', startedMs: 0, endedMs: MINUTE_MS, outcome: 'succeeded', detail: '' };
  const done = [{ ...shops, state: 'SUCCEEDED', result: [1, 2, 3, 4, 5], history: [attempt] }];
  const history = [join(folder, 'list.json')];
  writeFileSync(history[0]!, JSON.stringify({ done }));
  const { schedules } = whatIf(declared, { workers: 1, slots: 1, from, history, work });
  expect(schedules['nightly']?.longestRunMs).toBe((5 + 5 * 20) * MINUTE_MS);
});

it.each<[object, string]>([
  [{ slots: undefined }, 'slots: '],
  [{ deadlines: {} }, 'Unrecognized key: "deadlines"'],
  [{ from: '2026-10-24' }, 'from: expected a Date'],
  [{ forMs: 400 * 86_400_000 }, 'forMs: '],
  [{ deadlinesMs: { once: 1 } }, 'deadlinesMs.once: unknown name. Known names: night, hourly'],
  [{ work: { nihgt: { durationMs: 1 } } }, 'work.nihgt: unknown name'],
  [{ limits: [{ key: 'bd', atOnce: 1 }] }, 'limits: no task has the limit key bd. Known keys: db'],
  [{ limits: [{ key: 'db', starts: 1 }] }, 'give both starts and perMs'],
  [{ history: [file] }, 'not valid JSON'],
])('rejects %j', (options, message) => {
  expect(() => whatIf(file, { workers: 1, slots: 1, ...options } as WhatIfOptions)).toThrow(message);
});

it('requires a result for work that later steps depend on', () => {
  expect(() => whatIf(declared, { workers: 1, slots: 1, work })).toThrow(
    'work.nightly+shops: later steps may depend on',
  );
});

it('requires a result for a nested step that later steps depend on', () => {
  const steps = '[{ id: g, steps: [{ id: l, RUN }] }, { id: e, after: g, if: { step: g, path: l, equals: go }, RUN }]';
  const nested = join(folder, 'nested.yaml');
  writeFileSync(
    nested,
    `tasks: [{ id: n, schedule: { every: 1d }, steps: ${steps.replaceAll('RUN', 'run: { shell: x }')} }]`,
  );
  const withFirst = (first: StatedWork) =>
    whatIf(nested, { workers: 1, slots: 1, from, work: { 'n+g+l': first, 'n+e': { durationMs: 20 } } }).schedules['n'];
  expect(() => withFirst({ durationMs: 1 })).toThrow('work.n+g+l: later steps may depend on');
  expect(withFirst({ durationMs: 1, result: 'go' })?.longestRunMs).toBe(21);
});

it.each([{ cron: '61 * * * *' }, { cron: '@daily', timeZone: 'Europe/Berln' }, { cron: '@daily', overlap: 'queue' }])(
  'rejects an application that declares %j, as a cluster would',
  async (when) => {
    const declaring = declaredTasks((scheduler) => scheduler.task('a').schedule('night', when as never, null));
    await expect(declaring).rejects.toMatchObject({
      name: 'TaskRejected',
      message: expect.stringMatching(/^night: /) as string,
    });
  },
);

it.each([Promise.resolve(declared), [{ id: 'a', schedule: { cron: '@daily' } }]].map((given) => ({ given })))(
  'rejects $given as definitions',
  ({ given }) => {
    expect(() => nextTicks(given as never)).toThrow('await declaredTasks');
  },
);
