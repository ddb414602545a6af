import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { runHere, type EndedCommand } from '../../../dist/cli/command-line.fixture.js';

const MAIN = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'orrery-schedule-'));

const schedule = (...args: readonly string[]): Promise<EndedCommand> =>
  runHere(folder, 'schedule', ...args, '--config', 'n1.yaml');

/** Repeats the command until its output satisfies `isReached`. */
function scheduleUntil(isReached: (stdout: string) => boolean, ...args: readonly string[]): Promise<string> {
  const ask = async (): Promise<string> => {
    const { stdout, stderr } = await schedule(...args);
    if (!isReached(stdout)) throw new Error(`orrery schedule ${args.join(' ')}: ${stdout}${stderr}`);
    return stdout;
  };
  return vi.waitFor(ask, { timeout: 60_000, interval: 50 });
}

function defines(...hours: readonly (readonly [id: string, hour: number])[]): void {
  const tasks = hours.map(
    ([id, hour]) => `  - { id: ${id}, schedule: { cron: '0 ${hour} * * *' }, run: { shell: 'true' } }`,
  );
  writeFileSync(join(folder, 'tasks.yaml'), ['version: 1', 'tasks:', ...tasks, ''].join('\n'));
}

let node: ChildProcess;

async function start(): Promise<void> {
  node = spawn(process.execPath, [MAIN, 'node', '--config', 'n1.yaml'], { cwd: folder, stdio: 'ignore' });
  await scheduleUntil((stdout) => stdout.includes('report'), 'list');
}

async function stop(): Promise<void> {
  const ended = new Promise((resolve) => node.once('exit', resolve));
  node.kill('SIGTERM');
  await ended;
}

beforeAll(async () => {
  const lines = ['node: n1', 'cluster: test', 'listen: 127.0.0.1:0', 'coordinator: raft', 'dataDirectory: n1'];
  writeFileSync(join(folder, 'n1.yaml'), [...lines, 'tasks: { file: tasks.yaml, prune: true }', ''].join('\n'));
  defines(['report', 9], ['backup', 3]);
  await start();
  await scheduleUntil((stdout) => stdout.includes('backup'), 'list');
});

afterAll(async () => {
  await stop();
  rmSync(folder, { recursive: true, force: true });
});

it('manages the schedules that a node declares in its definitions file', async () => {
  expect((await schedule('list')).stdout).toMatch(
    /^SCHEDULE\tCRON\tNEXT\tLAST EXECUTION\tLAST RESULT\tLAST SUCCESS\tFAILURES\nbackup\t.*\nreport\t.*T09:00:00/,
  );
  expect(await schedule('pause', 'report')).toEqual({ code: 0, stdout: 'paused report\n', stderr: '' });
  expect((await schedule('show', 'report')).stdout).toContain('next tick: paused');
  expect(await schedule('resume', 'report')).toMatchObject({ code: 0, stdout: 'resumed report\n' });
  expect((await schedule('run', 'report')).stdout).toMatch(/^report=/);
  expect(await schedule('remove', 'nothing')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no schedule'),
  });

  defines(['report', 10], ['weekly', 1]);
  const diff = await schedule('diff', 'tasks.yaml');
  expect(diff.stdout.split('\n').slice(0, 3)).toEqual([
    'report changes schedule.cron',
    'weekly is new',
    'backup is no longer in any file: `prune: true` removes it',
  ]);
  await stop();
  await start();
  const isFresh = (stdout: string): boolean => stdout.includes('weekly') && !stdout.includes('backup');
  const listed = await scheduleUntil(isFresh, 'list', '--json');
  expect((JSON.parse(listed) as { task: { id: string } }[]).map(({ task }) => task.id)).toEqual(['report', 'weekly']);
  expect(await schedule('diff', 'tasks.yaml')).toMatchObject({ code: 0, stdout: 'nothing changes\n' });

  // Intervals need a newer cluster version, which this cluster has reached by now.
  writeFileSync(
    join(folder, 'tasks.yaml'),
    "tasks: [{ id: report, schedule: { every: 12h, start: '2026-01-01T10:00Z' }, run: { shell: 'true' } }]",
  );
  const preview = await schedule('preview', 'tasks.yaml', '--from', '2030-01-01T00:00Z', '-n', '2');
  expect(preview.stdout.split('\n').slice(2)).toEqual([
    'report  0 10 * * * (UTC) becomes @every 12h (UTC)',
    '  Tue 2030-01-01 10:00:00 +00:00',
    '+ Tue 2030-01-01 22:00:00 +00:00',
    '',
    'weekly  0 1 * * * (UTC), not in this file',
    '- Tue 2030-01-01 01:00:00 +00:00',
    '- Wed 2030-01-02 01:00:00 +00:00',
    '',
  ]);
  await stop();
  await start();
  const known = await scheduleUntil((stdout) => stdout.includes('@every'), 'show', 'report');
  expect(known).toContain('report  @every 12h (UTC)');
  const span = ['--from', '2026-01-01T10:00Z', '--to', '2026-01-02T22:00Z'];
  expect(await schedule('backfill', 'report', ...span)).toEqual({
    code: 0,
    stderr: '',
    stdout: '4 ticks of report will run, from 2026-01-01T10:00:00.000Z to 2026-01-02T22:00:00.000Z\n',
  });
  const noon = await schedule('backfill', 'report', '--from', 'noon', '--to', '2026-01-01');
  expect(noon).toMatchObject({ code: 2, stderr: expect.stringContaining('Expected a time such as') });
  const nowhere = await schedule('backfill', 'report', '--from', '2026-01-01T10:00', '--to', '2026-01-02');
  expect(nowhere).toMatchObject({ code: 2, stderr: expect.stringContaining('with Z or an offset') });
  const future = await schedule('backfill', 'report', '--from', '2026-01-01', '--to', '2999-01-01');
  expect(future).toMatchObject({ code: 1, stderr: 'report: the time range must be in the past\n' });
}, 240_000);

it.each(['BST', 'ist'])('rejects the time zone %s in a file', async (zone) => {
  const task = `{ id: report, schedule: { cron: '@daily', timeZone: ${zone} }, run: { shell: 'true' } }`;
  writeFileSync(join(folder, 'zone.yaml'), `tasks: [${task}]`);
  expect(await runHere(folder, 'task', 'submit', 'zone.yaml', '--config', 'n1.yaml')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`schedule.timeZone: the time zone ${zone} is ambiguous`),
  });
});

it('warns about surprises in manually submitted schedules, and does not prune them', async () => {
  const submit = (...flags: readonly string[]): Promise<EndedCommand> =>
    runHere(folder, 'task', 'submit', 'by-hand.yaml', '--config', 'n1.yaml', ...flags);
  const tasks = [
    "{ id: report, schedule: { cron: '0 7 * * *', except: [SAT-SUN], overlap: allow }, run: { shell: 'true' } }",
    "{ id: past, schedule: { at: '2020-01-01T10:00Z' }, run: { shell: 'true' } }",
    "{ id: later, schedule: { delay: 5h }, run: { shell: 'true' } }",
  ];
  writeFileSync(join(folder, 'by-hand.yaml'), `tasks: [${tasks.join()}]`);
  expect((await schedule('diff', 'by-hand.yaml')).stdout).toContain('later runs once');
  await schedule('pause', 'report');
  expect((await submit('--once')).stderr.split('\n')).toEqual([
    expect.stringContaining('report stays paused'),
    expect.stringContaining("report: this schedule is declared in a node's definitions file"),
    'past has no future ticks',
    '',
  ]);
  expect((await schedule('diff', 'by-hand.yaml')).stdout).toBe('nothing changes\n');
  const shown = (await schedule('show', 'report')).stdout;
  expect(shown).toMatch(/overlap: allow.*except: SAT-SUN/);
  const waiting = await runHere(folder, 'task', 'list', '--task', 'later', '--config', 'n1.yaml');
  expect(waiting.stdout).toMatch(/PENDING.*due at 20/);

  writeFileSync(join(folder, 'tasks.yaml'), 'tasks: []');
  node.kill('SIGHUP');
  expect(await scheduleUntil((stdout) => !stdout.includes('report'), 'list')).toContain('past');
});

it('shows the outcome of recent ticks', async () => {
  writeFileSync(
    join(folder, 'often.yaml'),
    "tasks: [{ id: often, schedule: { every: 1s, overlap: allow }, run: { shell: 'true' } }]",
  );
  await runHere(folder, 'task', 'submit', 'often.yaml', '--config', 'n1.yaml');
  const ticks = await scheduleUntil((stdout) => /\tran\t[^]*\n20/.test(stdout), 'ticks', 'often');
  expect(ticks).toMatch(/^TICK\tOUTCOME\tEXECUTION\tRESULT\n[^]*Z\tran\toften@\d+\.1\t[A-Z]+\n/);
  expect(JSON.parse((await schedule('ticks', 'often', '-n', '1', '--json')).stdout)).toHaveLength(1);
  expect(await schedule('ticks', 'past')).toEqual({
    code: 0,
    stdout: '',
    stderr: 'past has no ticks in the retained history\n',
  });
  expect(await schedule('ticks', 'nothing')).toMatchObject({ code: 1, stderr: expect.stringContaining('no schedule') });
});
