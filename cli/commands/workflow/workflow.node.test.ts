import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createCalendar } from '../../../runtime/node/index.js';
import { readConfig } from '../../../service/config/config.js';
import { startConfiguredNode, type ConfiguredNode } from '../../../service/node/configured-node.js';
import { ControlClient } from '../../../service/control/control-client.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import { runHere, type EndedCommand } from '../../command-line.fixture.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-workflow-'));
let node: ConfiguredNode;
let client: ControlClient;

const TASKS = `version: 1
tasks:
  - id: flow
    schedule: now
    steps:
      - { id: first, run: { shell: 'echo first >> effects' } }
      - { id: second, after: first, retry: { maxAttempts: 1 }, run: { shell: 'test -e fixed || exit 3' } }
      - { id: third, after: second, run: { shell: 'echo third >> effects' } }
`;

beforeAll(async () => {
  const config = {
    node: 'n1',
    cluster: 'test',
    listen: '127.0.0.1:0',
    coordinator: 'raft',
    coordinatorOptions: { electionTimeoutMs: { min: 100, max: 200 }, heartbeatMs: 20 },
    dataDirectory: 'data',
    executors: { shell: { enabled: true, directory: '.' } },
  };
  writeFileSync(join(folder, 'orrery.yaml'), JSON.stringify(config));
  writeFileSync(join(folder, 'tasks.yaml'), TASKS);
  const options = { log: () => undefined, halted: () => undefined };
  node = await startConfiguredNode(readConfig(join(folder, 'orrery.yaml')), options);
  client = await ControlClient.open(join(folder, 'data'));
});

afterAll(async () => {
  client.close();
  await node.stop();
  rmSync(folder, { recursive: true });
});

function orrery(...args: readonly string[]): Promise<EndedCommand> {
  return runHere(folder, 'workflow', ...args);
}

async function reaches(executionId: string, state: string): Promise<void> {
  const show = () => client.ask({ verb: 'show', executionId });
  await expect.poll(show, { timeout: 30_000 }).toMatchObject({ execution: { state } });
}

it('shows the failed step first, and a retry resumes from it', async () => {
  const [task] = readDefinitionsFile(join(folder, 'tasks.yaml'), createCalendar());
  const submit = () => client.ask({ verb: 'submit', submissionId: 'one', task: task! });
  await expect.poll(submit, { timeout: 30_000 }).toMatchObject({ type: 'accepted' });
  await reaches('flow=one', 'FAILED');
  const shown = await orrery('show', 'flow=one');
  expect(shown.stdout.replaceAll(/\t[\d.]+ ?m?s\t/g, '\tT\t')).toBe(
    [
      'flow=one  FAILED',
      '  step second: exit code 3',
      'STEP\tSTATE\tAFTER\tTOOK\tEXECUTION\tREASON',
      'second\tFAILED\tfirst\tT\tflow=one+second\texit code 3',
      'third\tUNREACHED\tsecond\t\t\tsecond: exit code 3',
      'first\tSUCCEEDED\t\tT\tflow=one+first\t\n',
    ].join('\n'),
  );
  expect(shown.stderr).toContain('orrery workflow retry flow=one');
  const listed = await orrery('list', '--state', 'failed');
  expect(listed.stdout).toMatch(/^RUN\t.*\nflow=one\tFAILED\t1\/3\t\S+\t\S+\tstep second: exit code 3\n$/);

  writeFileSync(join(folder, 'fixed'), '');
  const retried = await orrery('retry', 'flow=one');
  expect(retried).toMatchObject({ code: 0, stdout: expect.stringMatching(/^flow=resumed-\S+\n$/) });
  const next = retried.stdout.trim();
  await reaches(next, 'SUCCEEDED');
  expect(readFileSync(join(folder, 'effects'), 'utf8')).toBe('first\nthird\n');
  expect((await orrery('retry', next)).stderr).toContain('it has succeeded, so there is nothing to retry');
});

it('a retry uses the corrected definition from --with', async () => {
  rmSync(join(folder, 'fixed'), { force: true });
  const [task] = readDefinitionsFile(join(folder, 'tasks.yaml'), createCalendar());
  await client.ask({ verb: 'submit', submissionId: 'two', task: task! });
  await reaches('flow=two', 'FAILED');
  writeFileSync(
    join(folder, 'better.yaml'),
    TASKS.replace('test -e fixed || exit 3', 'exit 0').replace('echo first', 'echo 1st'),
  );
  const retried = await orrery('retry', 'flow=two', '--with', 'better.yaml');
  expect(retried.stderr).toContain('already succeeded and will not run again: first.');
  await reaches(retried.stdout.trim(), 'SUCCEEDED');
  writeFileSync(join(folder, 'other.yaml'), TASKS.replace('id: flow', 'id: other'));
  expect(await orrery('retry', 'flow=two', '--with', 'other.yaml')).toMatchObject({ code: 2 });
});

it('shows a failed compensation, and a retry resumes it after the cause is fixed', async () => {
  const steps = [
    {
      id: 'book',
      run: { shell: 'touch booked' },
      undo: { run: { shell: 'test -e key && rm booked' }, retry: { maxAttempts: 1 } },
    },
    { id: 'pay', after: 'book', run: { shell: 'exit 3' }, retry: { maxAttempts: 1 } },
  ];
  writeFileSync(
    join(folder, 'trip.yaml'),
    JSON.stringify({ version: 1, tasks: [{ id: 'trip', schedule: 'now', steps }] }),
  );
  const [task] = readDefinitionsFile(join(folder, 'trip.yaml'), createCalendar());
  await client.ask({ verb: 'submit', submissionId: 'one', task: task! });
  await reaches('trip=one', 'FAILED');
  const shown = await orrery('show', 'trip=one');
  expect(shown.stdout).toMatch(
    /^trip=one {2}FAILED, compensation failed\n.*undo of book failed: exit code 1; step pay has no undo, .* remains\n/,
  );
  expect(shown.stdout).toMatch(/\nbook\tSUCCEEDED\tFAILED\t.*\texit code 1\n/);
  expect(shown.stderr).toContain('to resume compensation after fixing the cause: orrery workflow retry trip=one');
  writeFileSync(join(folder, 'key'), '');
  const next = (await orrery('retry', 'trip=one')).stdout.trim();
  await reaches(next, 'FAILED');
  expect((await orrery('show', next)).stdout).toMatch(/^\S+ {2}FAILED, compensated\n/);
  expect(existsSync(join(folder, 'booked'))).toBe(false);
});

it('lists delayed workflow runs, but not plain tasks', async () => {
  const plain = { id: 'plain', schedule: { delay: '1h' }, run: { shell: 'true' } };
  const later = { id: 'later', schedule: { delay: '2h' }, steps: [{ id: 'a', run: { shell: 'true' } }] };
  writeFileSync(join(folder, 'waiting.yaml'), JSON.stringify({ version: 1, tasks: [plain, later] }));
  for (const task of readDefinitionsFile(join(folder, 'waiting.yaml'), createCalendar())) {
    await client.ask({ verb: 'submit', submissionId: 'one', task });
  }
  const { stdout } = await orrery('list', '--state', 'pending');
  expect(stdout).toMatch(/^RUN\t.*\nlater=one\tPENDING\t0\/1\t\S+\t\t\n$/);
  expect((await orrery('show', 'later=one')).stdout).toContain('a\tPENDING\t');
});

it('cancelling a run cancels its steps', async () => {
  writeFileSync(join(folder, 'long.yaml'), TASKS.replace('echo first >> effects', 'sleep 300').replace('flow', 'long'));
  const [task] = readDefinitionsFile(join(folder, 'long.yaml'), createCalendar());
  await client.ask({ verb: 'submit', submissionId: 'one', task: task! });
  await reaches('long=one+first', 'RUNNING');
  expect(await client.ask({ verb: 'cancel', executionId: 'long=one' })).toMatchObject({ type: 'cancelled' });
  await reaches('long=one+first', 'CANCELLED');
  const { stdout } = await orrery('show', 'long=one');
  expect(stdout).toMatch(/^long=one {2}CANCELLED\n[^]*first\tCANCELLED\t/);
});
