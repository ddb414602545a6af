import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { declaredTasks } from './declared-tasks.js';
import { PermanentFailure, Scheduler, type ScheduleOptions } from './index.js';

const WAIT_MS = 30_000;
const NEW_YEAR = { cron: '0 0 1 1 *' };
const folder = mkdtempSync(join(tmpdir(), 'orrery-schedules-'));
const scheduler = new Scheduler({ folder, log: () => undefined });
const { schedules } = scheduler;
const dueYears: (number | undefined)[] = [];
const greet = scheduler.handle('greet', (name: string, { dueAt }) => {
  dueYears.push(dueAt?.getUTCFullYear());
  return `hello ${name}`;
});
beforeAll(() => scheduler.start());
afterAll(async () => {
  await scheduler.close({ graceMs: 0 });
  rmSync(folder, { recursive: true });
});

async function allOf<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

test('a schedule can be paused, stays paused when redeclared, and can be resumed and removed', async () => {
  await greet.schedule('yearly', NEW_YEAR, 'you');
  const nextAt = new Date(Date.UTC(new Date().getUTCFullYear() + 1, 0));
  const expected = {
    id: 'yearly',
    ...NEW_YEAR,
    timeZone: 'UTC',
    isPaused: false,
    isDisabled: false,
    nextAt,
    lastRunId: undefined,
    consecutiveFailures: 0,
  };
  expect(await schedules.get('yearly')).toEqual(expected);
  await schedules.pause('yearly');
  await greet.schedule('yearly', NEW_YEAR, 'you');
  expect(await schedules.get('yearly')).toEqual({ ...expected, isPaused: true, nextAt: undefined });
  await schedules.resume('yearly');
  expect(await schedules.get('yearly')).toEqual(expected);
  await schedules.remove('yearly');
  expect(await schedules.get('yearly')).toBeUndefined();
});

test('a schedule can be run once now, and backfilled over a past range', async () => {
  await greet.schedule('past', NEW_YEAR, 'past');
  expect(await (await schedules.run('past')).result()).toBe('hello past');
  expect(await schedules.backfill('past', { from: new Date('2020-01-01'), to: new Date('2022-01-01') })).toBe(3);
  await vi.waitFor(() => expect(dueYears).toEqual([undefined, 2020, 2021, 2022]), WAIT_MS);
});

test('ticks lists outcomes, newest first', async () => {
  await scheduler.handle('beat', () => 'done').schedule('beats', { cron: '* * * * * *', overlap: 'allow' }, null);
  const ran = async () => (await schedules.ticks('beats')).filter(({ outcome }) => outcome === 'ran');
  await expect.poll(async () => (await ran()).length).toBeGreaterThan(1);
  await schedules.remove('beats');
  const [last, before] = await ran();
  expect(last!.dueAt.getTime()).toBeGreaterThan(before!.dueAt.getTime());
  expect(await scheduler.run(before!.runId!).result()).toBe('done');
  expect(await schedules.ticks('beats', 1)).toHaveLength(1);
  await expect(schedules.ticks('beats', 101)).rejects.toThrow('count: must be a whole number from 1 to 100');
});

test('lists more than one page of quotas, each once', async () => {
  const namespaces = Array.from({ length: 120 }, (_, n) => `tenant-${100 + n}`);
  await Promise.all(namespaces.map((namespace) => scheduler.setQuota(namespace, { atOnce: 3 })));
  const expectedList = namespaces.map((namespace) => ({ namespace, quota: { atOnce: 3 }, openNow: 0 }));
  expect(await allOf(scheduler.quotas())).toEqual(expectedList);
});

test('reload applies changed files and rejects invalid ones, and diff previews a draft', async () => {
  const config = join(folder, 'member.yaml');
  const usual = 'node: n1\ncluster: test\nlisten: 127.0.0.1:0\ncoordinator: raft\ndataDirectory: member\n';
  const defined = "tasks: [{ id: filed, schedule: { cron: '0 0 1 1 *' }, run: { function: greet } }]";
  writeFileSync(config, `${usual}tasks: tasks.yaml`);
  writeFileSync(join(folder, 'tasks.yaml'), 'tasks: []');
  const member = new Scheduler({ config, slots: 2, log: () => undefined });
  onTestFinished(() => member.close({ graceMs: 0 }));
  await member.start();
  writeFileSync(join(folder, 'tasks.yaml'), 'tasks: 5');
  expect(() => member.reload()).toThrow('tasks.yaml:1:8');
  writeFileSync(join(folder, 'tasks.yaml'), defined);
  expect(member.reload().needRestart).toEqual([]);
  await expect.poll(() => member.schedules.get('filed')).toMatchObject({ id: 'filed' });
  const draft = (text: string): Promise<unknown> => {
    writeFileSync(join(folder, 'draft.yaml'), text);
    return member.schedules.diff(join(folder, 'draft.yaml'));
  };
  expect(await draft(defined)).toEqual([]);
  expect(await draft(defined.replace('0 0 1', '0 0 2'))).toEqual([
    { taskId: 'filed', change: 'change', fields: ['schedule.cron'] },
  ]);
  expect(await draft('tasks: [{ id: once, schedule: now, run: { function: greet } }]')).toEqual([
    { taskId: 'once', change: 'once', fields: [] },
    { taskId: 'filed', change: 'remove', fields: [] },
  ]);
  await expect(draft('tasks: 5')).rejects.toThrow('draft.yaml:1:8');
  expect(await member.schedules.get('filed')).toMatchObject(NEW_YEAR);
  expect(() => scheduler.reload()).toThrow('only a scheduler with a config');
});

test.each(['pause', 'resume', 'run'] as const)('%s names the missing schedule', async (verb) => {
  await expect(schedules[verb]('nothing')).rejects.toThrow(/there is no schedule nothing/);
});

test('lists more than one page of schedules, each once, filtered by namespace', async () => {
  const ids = Array.from({ length: 1_100 }, (_, n) => `acme:s${1_000 + n}`);
  await Promise.all([...ids, 'other:s'].map((id) => greet.schedule(id, NEW_YEAR, '')));
  expect((await allOf(schedules.list({ namespace: 'acme' }))).map(({ id }) => id)).toEqual(ids);
});

test('dead letters can be listed and retried with a corrected input', async () => {
  const halve = scheduler.handle('halve', (n: number) => {
    if (n % 2 === 1) throw new PermanentFailure(`${n} is odd`);
    return n / 2;
  });
  const numbers = Array.from({ length: 500 }, (_, n) => n);
  await Promise.allSettled((await halve.submitMany(numbers)).map((run) => run.result()));
  const dead = await allOf(scheduler.runs({ state: 'FAILED', task: 'halve' }));
  expect(dead.map(({ input }) => Number(input)).sort((a, b) => a - b)).toEqual(numbers.filter((n) => n % 2 === 1));
  const seven = dead.find(({ input }) => input === 7)!;
  expect(seven).toMatchObject({ task: 'halve', attempts: 1, endedAt: expect.any(Date) as Date });
  expect(seven.reason).toContain('7 is odd');
  expect(await (await seven.retry({ input: 8 })).result()).toBe(4);
});

test('a failed workflow is one dead letter, with the reason', async () => {
  const broken = scheduler
    .workflow('acme-import')
    .step('fetch', [], () => Promise.reject(new PermanentFailure('no file')));
  const run = await broken.submit(null, { namespace: 'imports' });
  await expect(run.result()).rejects.toThrow('no file');
  const dead = await allOf(scheduler.runs({ state: 'FAILED', namespace: 'imports' }));
  expect(dead).toMatchObject([{ id: run.id, reason: expect.stringContaining('no file') as string }]);
});

test.each([null, 'failed'])('rejects listing runs in the state %s', async (state) => {
  await expect(allOf(scheduler.runs({ state } as never))).rejects.toThrow('state: expected one of PENDING, RUNNING');
});

test('a crontab line means the same as in cron', async () => {
  const declared = (when: ScheduleOptions) => declaredTasks((one) => one.task('t').schedule('s', when, null));
  const [task] = await declared({ crontab: '*/5 2 */2 * 1' });
  const rules = { skippedTimes: 'skip', repeatedTimes: 'both' };
  expect(task?.schedule).toMatchObject({ expression: '*/5 2 */2 * +1', rules });
  await expect(declared({ crontab: '0 4 * * 1 backup' })).rejects.toThrow('crontab: must be the five time fields');
  await expect(declared({ crontab: '0 4 * * 1', cron: '@daily' })).rejects.toThrow('cannot be combined with cron');
});

test('rejects a time zone abbreviation unless it is an IANA name', async () => {
  const inZone = (timeZone: string): Promise<unknown> =>
    declaredTasks((declaring) => declaring.task('a').schedule('a', { ...NEW_YEAR, timeZone }, null));
  await expect(inZone('CST')).rejects.toThrow('timeZone: the time zone CST is ambiguous');
  await expect(inZone('CET')).resolves.toHaveLength(1);
});
