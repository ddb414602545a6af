import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import type { CronSchedule } from '../../../scheduler/index.js';
import { calendar } from '../../../service/definitions/definitions.fixture.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import { runHere } from '../../command-line.fixture.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-import-'));
mkdirSync(join(folder, 'cron.d'));
afterAll(() => rmSync(folder, { recursive: true }));

/** Imports a crontab, and reads the printed task file as a submission would. */
async function imported(text: string, file = 'jobs', ...flags: readonly string[]) {
  writeFileSync(join(folder, file), text);
  const ended = await runHere(folder, 'import', 'crontab', file, '--user', 'ada', '--time-zone', 'UTC', ...flags);
  writeFileSync(join(folder, 'tasks.yaml'), ended.stdout || 'tasks: []');
  return { ...ended, tasks: readDefinitionsFile(join(folder, 'tasks.yaml'), calendar, { mayBeEmpty: true }) };
}

it("a job gets cron's policies, and the variables that are set above it", async () => {
  const { code, tasks } = await imported(
    '\ufeff@daily /bin/one.sh\r\n A = " a $B "\r\nN=010 \nSHELL=/bin/bash\nCRON_TZ=Asia/Tokyo\nMAILTO=ops\n0 3 * * * cd /srv && nice -n 5 ./one.sh',
  );
  expect([code, ...tasks.map(({ id }) => id)]).toEqual([0, 'jobs-one', 'jobs-one-2']);
  const env = { SHELL: '/bin/sh', PATH: '/usr/bin:/bin', LOGNAME: 'ada' };
  expect(tasks[0]!.executor).toEqual({ kind: 'shell', command: '/bin/one.sh', cwd: '~', env });
  expect(tasks[0]).not.toHaveProperty('onFailure');
  expect(tasks[1]).toMatchObject({
    schedule: { timeZone: 'Asia/Tokyo', overlap: 'allow', misfire: 'skip' },
    executor: { shell: '/bin/bash', env: { A: ' a $B ', N: '010' } },
    retry: { maxAttempts: 1 },
    timeoutMs: 7 * 86_400_000,
    onFailure: { executor: { env: { MAILTO: 'ops' } } },
  });
});

it.each([
  ['date +\\%F', 'date +%F', undefined],
  ['cat%one%%100\\% two', 'cat', 'one\n\n100% two\n'],
  ['cat%one%', 'cat', 'one\n'],
  ['echo a\\\\%b\\n', 'echo a\\', 'b\\n\n'],
  ['echo \\! # kept', 'echo \\! # kept', undefined],
])('%s is split into a command and its input', async (written, command, stdin) => {
  const { executor } = (await imported(`* * * * * ${written}\n`, 'jobs', '--no-system')).tasks[0]!;
  expect(executor).toEqual({ kind: 'shell', command, stdin, cwd: '~', env: expect.anything() });
});

it('any command and value survive the task file, and a comment cannot alter it', async () => {
  const unit = fc.constantFrom(...' \t"\'#:{}[]&*!|>-?@`,$=0aé\u001b\u007f\u0085\u2028\u202e\ufeff😀');
  const texts = fc.array(fc.string({ unit, maxLength: 8 }), { minLength: 20, maxLength: 20 });
  await fc.assert(
    fc.property(texts, async (values) => {
      const lines = values.map((value) => `V='${value}'\n#${value}\n* * * * * x${value}\n`);
      const { tasks } = await imported(lines.join(''), 'jobs', '--no-system');
      expect(tasks.map(({ executor }) => executor)).toMatchObject(
        values.map((V) => ({ command: `x${V}`, env: { V } })),
      );
    }),
    { numRuns: 10 },
  );
});

it.each([
  ['0 0 13 * Friday', ['2026-01-02T00:00', '2026-01-09T00:00', '2026-01-13T00:00']],
  ['0 0 */2 * 5', ['2026-01-09T00:00', '2026-01-23T00:00', '2026-02-13T00:00']],
  ['*/90 1 * * *', ['2026-01-01T01:00', '2026-01-02T01:00']],
  ['@weekly', ['2026-01-04T00:00', '2026-01-11T00:00']],
])('%s is due when cron would run it', async (times, expected) => {
  const { expression, rules } = (await imported(`${times} /bin/x\n`)).tasks[0]!.schedule as CronSchedule;
  let tickMs = Date.parse('2026-01-01T00:00Z');
  const next = (): string => new Date((tickMs = calendar.nextTick(expression, 'UTC', tickMs, rules)!)).toISOString();
  expect(expected.map(() => next().slice(0, 16))).toEqual(expected);
});

it("another user's job is routed to that user's queue, and a copied system crontab is not guessed at", async () => {
  const text = '@daily ada /bin/x\n@daily www-data /bin/y\n';
  const { tasks, stderr } = await imported(text, 'cron.d/web');
  expect(tasks.map(({ route }) => route)).toEqual([undefined, { queue: 'user-www-data' }]);
  expect(tasks[1]!.executor).toMatchObject({ command: '/bin/y', env: { LOGNAME: 'www-data' } });
  expect(stderr).toContain('cron.d/web:2: note: Orrery cannot switch to the user www-data');
  expect(await imported(text)).toMatchObject({ code: 2, stderr: expect.stringContaining('Pass --system') });
});

it.each([
  ['@reboot /bin/x', 0, 'note: a cluster has no boot time'],
  ['0 0 31 2 * /bin/x', 0, 'note: this date never occurs'],
  ['@daily /bin/x &', 0, 'note: Orrery kills background processes'],
  ['@daily /bin/x &>log', 0, 'note: /bin/sh may read "&>"'],
  ['TZ=Asia/Tokyo', 0, 'note: TZ is passed'],
  ['0 22-2 * * * /bin/x', 1, 'left out: cron matches nothing'],
  ['0 0 * * /bin/x -v', 1, 'left out: "/bin/x" is not a value'],
  ['61 * * * * /bin/x', 1, 'left out: minutes: 61'],
  ['@every 5m /bin/x', 1, "left out: @every is not one of cron's"],
  ['MY-NAME=x', 1, 'left out: a variable name'],
  ['0\u00a00 * * * /bin/x', 1, 'left out: .*no-break space'],
  [`@daily /${'x'.repeat(20_000)}`, 1, 'left out: run.shell: is 20001 characters'],
])('a difference is reported with its line, and the other jobs are imported (%#)', async (line, code, message) => {
  const result = await imported(`@daily /bin/x 2>&1 && echo 'a & b'\n${line}\n`);
  expect(result.stderr).toMatch(new RegExp(`^jobs:2: ${message}`));
  expect([result.code, result.tasks[0]!.id]).toEqual([code, 'jobs-x']);
});

it('the guide shows the real output', async () => {
  const page = readFileSync(new URL('../../../docs/getting-started/from-cron.md', import.meta.url), 'utf8');
  const [crontab, session, tasks] = [...page.matchAll(/```\w+\n(.*?)```/gs)].map(([, block]) => block!);
  const [, command, notes] = /^\$ npx orrery (.*?) > tasks.yaml\n(.*)$/s.exec(session!)!;
  writeFileSync(join(folder, 'jobs.cron'), crontab!);
  expect(await runHere(folder, ...command!.split(' '))).toEqual({ code: 0, stdout: tasks, stderr: notes });
});
