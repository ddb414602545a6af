import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { runHere, type EndedCommand } from '../../../dist/cli/command-line.fixture.js';
import { ServedNode, tokenOf } from '../../../service/http/served-node.fixture.js';

const MAIN = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url));
const WAIT = { timeout: 60_000, interval: 100 };
const node = new ServedNode();

beforeAll(async () => {
  await node.start();
  writeFileSync(node.file('token'), tokenOf('operator'));
});
afterAll(() => node.remove());

const connection = (): string[] => ['--url', node.url().href, '--token-file', node.file('token')];
const task = (...args: string[]): Promise<EndedCommand> => runHere(node.folder, 'task', ...args, ...connection());

test('prints what `orrery worker` has run: a hung command, and each attempt of a script', async () => {
  const flags = ['--shell', '--interpreter', 'sh=/bin/sh', '--queue', 'far', ...connection()];
  const worker = spawn(process.execPath, [MAIN, 'worker', ...flags], { cwd: node.folder, stdio: 'ignore' });
  onTestFinished(async () => {
    worker.kill('SIGKILL');
    await once(worker, 'exit');
  });
  const common = { schedule: 'now', route: { queue: 'far' }, retry: { initial: '1ms' } };
  const source = 'echo "try $ORRERY_ATTEMPT" >&2; [ $ORRERY_ATTEMPT = 2 ]';
  const tasks = [
    { id: 'hung', ...common, timeout: '5m', run: { shell: String.raw`printf 'a\033[2Jb\r\nwaiting'; sleep 200` } },
    { id: 'flaky', ...common, run: { script: { interpreter: 'sh', source } } },
  ];
  const submit = (): Promise<Response> =>
    node.fetch(tokenOf('operator'), 'tasks?submission=s', JSON.stringify({ tasks }));
  await vi.waitUntil(async () => (await submit()).ok, WAIT);

  expect(await task('logs', 'flaky=s', '--follow')).toEqual({
    code: 0,
    stdout: 'try 1\ntry 2\n',
    stderr: '--- attempt 2 ---\n',
  });
  const { stdout: json } = await task('logs', 'flaky=s', '--attempt', '1', '--json');
  expect(JSON.parse(json)).toMatchObject({ attempt: 1, stream: 'stderr', text: 'try 1' });

  const printed = String.raw`a\u001b[2Jb` + '\nwaiting\n';
  await expect.poll(async () => (await task('logs', 'hung=s')).stdout, WAIT).toBe(printed);
  await task('cancel', 'hung=s');
  expect(await task('logs', 'hung')).toEqual({
    code: 0,
    stdout: printed,
    stderr: 'the latest run of hung is hung=s\n',
  });
  expect(await task('logs', 'hung=unknown')).toMatchObject({ code: 1, stderr: expect.stringContaining('no run') });
});
