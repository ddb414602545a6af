import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { Attempt } from '../../../../scheduler/index.js';
import type { RunRecord } from '../../../../scheduler/model/index.js';
import { newRun } from '../../../../scheduler/model/run/run.js';
import { tasksFrom } from '../../../../service/definitions/definitions.fixture.js';
import { runHere, type EndedCommand } from '../../../command-line.fixture.js';
import type { WhatIf } from '../../../../testing/simulate/what-if.js';

const MINUTE_MS = 60_000;
const FROM_MS = Date.UTC(2026, 0, 5, 0, 30);
const folder = mkdtempSync(join(tmpdir(), 'orrery-what-if-'));
afterAll(() => rmSync(folder, { recursive: true }));

const hourly = (id: string, more = ''): string =>
  `id: ${id}, schedule: { cron: '@hourly' }, run: { shell: x }, timeout: 3h, ${more}`;

function recorded(id: string, ...attempts: readonly (readonly [Attempt['outcome'], minutes: number])[]): RunRecord {
  const task = { ...tasksFrom(hourly('any'))[0]!, id };
  const history = attempts.map(([outcome, minutes], n) => ({
    attempt: n + 1,
    worker: 'n1',
    startedMs: 0,
    endedMs: minutes * MINUTE_MS,
    outcome,
    detail: '',
  }));
  const made = newRun({
    executionId: `${id}@${attempts.join()}`,
    task,
    generation: 1,
    nominalMs: 1,
    createdMs: 0,
    notBeforeMs: 0,
  });
  return { ...made, state: history.at(-1)?.outcome === 'succeeded' ? 'SUCCEEDED' : 'FAILED', history };
}

function call(tasks: readonly string[], done: readonly unknown[], flags: string): Promise<EndedCommand> {
  writeFileSync(join(folder, 'tasks.yaml'), `tasks: [${tasks.map((task) => `{ ${task} }`).join()}]`);
  writeFileSync(join(folder, 'list.json'), JSON.stringify({ done }));
  const given = `tasks.yaml --history list.json --workers 2 --slots 1 --from ${new Date(FROM_MS).toISOString()} --for 1d ${flags}`;
  return runHere(folder, 'schedule', 'what-if', ...given.trim().split(' '));
}

async function ask(tasks: readonly string[], done: readonly RunRecord[], flags = ''): Promise<WhatIf> {
  const { stdout, stderr } = await call(tasks, done, `--json ${flags}`);
  expect(stderr).toBe('');
  return JSON.parse(stdout) as WhatIf;
}

it('distinguishes waiting for a slot from waiting for a limit, and reports the runs that become late', async () => {
  const tasks = ['a', 'b'].map((id) => hourly(id, 'limit: { key: db, atOnce: 2 }'));
  const history = [recorded('a', ['succeeded', 10]), recorded('b', ['succeeded', 15])];
  const ofB = async (change: string): Promise<unknown> =>
    (await ask(tasks, history, `--deadline b=20m ${change}`)).variants.map(({ schedules }) => schedules[1]);
  const today = { ticks: 24, longestWaitForSlotMs: 0, longestWaitForLimitMs: 0, late: { count: 0 } };
  const late = { count: 24, ticksMs: Array.from({ length: 24 }, (_, hour) => FROM_MS + (30 + 60 * hour) * MINUTE_MS) };
  expect(await ofB('--with-workers 1')).toMatchObject([
    today,
    { ...today, late, longestWaitForSlotMs: 10 * MINUTE_MS },
  ]);
  expect(await ofB('--with-limit db=1')).toMatchObject([
    today,
    { ...today, late, longestWaitForLimitMs: 10 * MINUTE_MS },
  ]);
});

it('replays recorded failures, but not lost attempts', async () => {
  const tasks = [hourly('a', 'retry: { initial: 1m, max: 1m, jitterPercent: 0 }'), hourly('b')];
  const history = [recorded('a', ['lost', 50], ['failed', 2], ['succeeded', 4]), recorded('b', ['failed', 3])];
  expect((await ask(tasks, history)).variants[0]!.schedules).toMatchObject([
    { longestRunMs: 7 * MINUTE_MS, failed: { count: 0 } },
    { longestRunMs: 3 * MINUTE_MS, failed: { count: 24 } },
  ]);
});

it('samples the recorded runs, with the same samples for both variants', async () => {
  const { variants } = await ask(
    [hourly('a')],
    [recorded('a', ['succeeded', 1]), recorded('a', ['succeeded', 70])],
    '--with-slots 9',
  );
  expect(variants[1]!.schedules).toEqual(variants[0]!.schedules);
  expect(variants[0]!.schedules[0]!.skipped.count).toSatisfy((count: number) => count > 2 && count < 12);
});

it('runs a step for as many elements as were recorded', async () => {
  const steps = '{ id: list, run: { shell: x } }, { id: each, after: list, forEach: list, run: { shell: x } }';
  const history = [
    { ...recorded('w+list', ['succeeded', 1]), result: [...'abcdefgh'] },
    recorded('w+each+3', ['succeeded', 1]),
  ];
  const { variants } = await ask([`id: w, schedule: { every: 1h }, steps: [${steps}]`], history);
  expect(variants[0]!.schedules[0]!.longestRunMs).toBe((1 + 8 / 2) * MINUTE_MS);
});

it('counts a run that is still unfinished at the end as late', async () => {
  const { variants } = await ask([hourly('a')], [recorded('a', ['succeeded', 100])], '--for 1h --deadline a=20m');
  expect(variants[0]!.schedules[0]).toMatchObject({ late: { count: 1 }, longestRunMs: 30 * MINUTE_MS });
});

it('lists what it did not take into account', async () => {
  const tasks = [hourly('a', 'route: { labels: [gpu] }, limit: { breaker: {} }'), hourly('b', 'shards: 4')];
  const { stdout } = await call(tasks, [{ ...recorded('mail', ['succeeded', 1]), nominalMs: 0 }], '');
  expect(stdout).toMatch(/^NOT TAKEN INTO ACCOUNT.* a: route, a: limit.breaker, b: \S*shards$/m);
  expect(stdout).toMatch(/^NOT TAKEN INTO ACCOUNT.*submitted tasks: mail\nNO RECORDED DURATION.*: a, b/m);
});

it.each([
  ['--with-limit db=1', [], 'no task has the limit key db. Known keys: a'],
  ['--deadline b=1h', [], 'no schedule named b'],
  ['', [{ executionId: 1 }], 'list.json: done[0]'],
])('rejects %s %j', async (flags, done, message) => {
  const { code, stderr } = await call([hourly('a')], done, flags);
  expect(stderr).toContain(message);
  expect(code).toBe(2);
});
