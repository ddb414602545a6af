import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createCalendar } from '../../runtime/node/index.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import type { RunRecord } from '../../scheduler/model/run/records.js';
import { ControlClient } from '../control/control-client.js';
import { readDefinitionsFile } from '../definitions/definitions-file.js';

const MAIN = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));
const WAIT_MS = 60_000;

/** Task functions that each cause an uncaught error. All but the last do so while their attempt is running. */
const FUNCTIONS = `
import { EventEmitter } from 'node:events';
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const goOn = async () => { await pause(20_000); return 'went on'; };
export const rejection = () => { (async () => { throw new Error('no mail server'); })(); return goOn(); };
export const timer = () => { setTimeout(() => { throw new Error('in a timer'); }, 5); return goOn(); };
export const emitter = () => { const it = new EventEmitter(); setImmediate(() => it.emit('error', new Error('of an emitter'))); return goOn(); };
export const microtask = () => { queueMicrotask(() => { throw new Error('in a microtask'); }); return goOn(); };
export const listener = (_, { signal }) => {
  signal.addEventListener('abort', () => { throw new Error('in a listener'); });
  Promise.reject(Object.create(null));
  return goOn();
};
export const exits = () => { setTimeout(() => process.exit(3), 5); return goOn(); };
export const late = () => { setTimeout(() => { throw new Error('too late'); }, 50); return 'done'; };
process.on('SIGTERM', () => process.exit(9));
Promise.reject(new Error('while it was loaded'));
`;

const ONCE = { maxAttempts: 1 };

const TASKS = {
  version: 1,
  tasks: [
    ...['rejection', 'timer', 'emitter', 'microtask', 'listener', 'exits', 'late'].map((name) => ({
      id: name,
      schedule: 'now',
      retry: ONCE,
      run: { function: name },
    })),
    { id: 'nul', schedule: 'now', retry: ONCE, run: { shell: "printf 'a\0b'" } },
    { id: 'plain', schedule: 'now', run: { shell: 'true' } },
    { id: 'orphans', schedule: 'now', run: { shell: '(sleep 0.1 &); sleep 300 & (sleep 300 | sleep 300) & exit 0' } },
    {
      id: 'overdue',
      schedule: 'now',
      retry: ONCE,
      timeout: '300ms',
      run: { shell: 'sleep 300 & (sleep 300; true) & wait' },
    },
  ],
};

let folder: string;
let node: ChildProcess;
let ended: Promise<number | null>;
let client: ControlClient;
let said = '';

async function until(what: string, holds: () => boolean): Promise<void> {
  for (const endMs = performance.now() + WAIT_MS; performance.now() < endMs;) {
    if (holds()) return;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  throw new Error(`never happened: ${what}; the node said:\n${said}`);
}

/** Makes the process adopt its orphaned descendants, as PID 1 in a container does. */
const SUBREAPER = `
import koffi from ${JSON.stringify(import.meta.resolve('koffi'))};
koffi.load(null).func('int prctl(int option, ulong a, ulong b, ulong c, ulong d)')(36, 1, 0, 0, 0);
`;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'orrery-process-'));
  const config = {
    node: 'n1',
    cluster: 'test',
    listen: '127.0.0.1:0',
    coordinator: 'raft',
    coordinatorOptions: { electionTimeoutMs: { min: 100, max: 200 }, heartbeatMs: 20 },
    dataDirectory: 'data',
    executors: { functions: 'functions.mjs', shell: { enabled: true, killGraceMs: 50 } },
    slots: 20,
  };
  writeFileSync(join(folder, 'n1.json'), JSON.stringify(config));
  writeFileSync(join(folder, 'tasks.json'), JSON.stringify(TASKS));
  writeFileSync(join(folder, 'functions.mjs'), FUNCTIONS);
  writeFileSync(join(folder, 'subreaper.mjs'), SUBREAPER);
  const args = ['--import', join(folder, 'subreaper.mjs'), MAIN, 'node', '--config', join(folder, 'n1.json')];
  node = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  node.stderr?.on('data', (text: Buffer) => (said += text.toString()));
  ended = new Promise((resolve) => node.once('exit', resolve));
  await until('it has started', () => said.includes('"started"') && existsSync(join(folder, 'data/control.sock')));
  client = await ControlClient.open(join(folder, 'data'));
}, WAIT_MS);

afterAll(async () => {
  client.close();
  node.kill('SIGKILL');
  await ended;
  rmSync(folder, { recursive: true, force: true });
});

/** Submits a task from the file, and waits for it to finish. */
async function run(taskId: string): Promise<RunRecord> {
  const tasks = readDefinitionsFile(join(folder, 'tasks.json'), createCalendar());
  const task = tasks.find(({ id }) => id === taskId) as TaskDefinition;
  await client.ask({ verb: 'submit', submissionId: 'first', task });
  for (const endMs = performance.now() + WAIT_MS; performance.now() < endMs;) {
    const shown = await client.ask({ verb: 'show', executionId: `${taskId}=first` });
    if (shown.type === 'shown' && shown.execution !== null && shown.execution.result !== null) return shown.execution;
    if (shown.type === 'shown' && shown.execution?.state === 'FAILED') return shown.execution;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  throw new Error(`${taskId} never ended; the node said:\n${said}`);
}

it.each([
  ['rejection', 'no mail server'],
  ['timer', 'in a timer'],
  ['emitter', 'of an emitter'],
  ['microtask', 'in a microtask'],
  ['listener', 'an uncaught error: [Object: null prototype] {}'],
  ['exits', 'process.exit(3) would end the whole node'],
  ['nul', 'without null bytes'],
])(
  'an uncaught error in user code fails its attempt, not the node: %s',
  async (taskId, reason) => {
    const { state, history } = await run(taskId);
    expect({ state, detail: history[0]?.detail }).toEqual({ state: 'FAILED', detail: expect.stringContaining(reason) });
  },
  WAIT_MS,
);

it(
  'logs an error that comes after its attempt has ended, or belongs to no attempt',
  async () => {
    expect(await run('late')).toMatchObject({ state: 'SUCCEEDED', result: 'done' });
    const lines = (): readonly Record<string, unknown>[] =>
      said.split('\n').flatMap((line) => (line.includes('"user-code-failed"') ? [JSON.parse(line) as never] : []));
    const wanted = { 'too late': /^function late, task late, execution late=first/, 'while it was loaded': /^module / };
    for (const [error, of] of Object.entries(wanted)) {
      const loggedError = (): unknown => lines().find((line) => String(line['error']).includes(error));
      await until(error, () => loggedError() !== undefined);
      expect(loggedError()).toMatchObject({ level: 'error', of: expect.stringMatching(of) });
    }
  },
  WAIT_MS,
);

it.runIf(process.platform === 'linux')(
  'reaps every zombie process, whatever its parent was',
  async () => {
    for (const taskId of ['plain', 'orphans', 'overdue']) await run(taskId);
    const children = (): string => readFileSync(`/proc/${node.pid}/task/${node.pid}/children`, 'utf8');
    await until('all are reaped', () => children() === '');
  },
  WAIT_MS,
);

it(
  'survives a closed log pipe, and still exits on SIGTERM',
  async () => {
    node.stderr?.destroy();
    const again = readDefinitionsFile(join(folder, 'tasks.json'), createCalendar()).find(({ id }) => id === 'timer');
    await client.ask({ verb: 'submit', submissionId: 'unread', task: again as TaskDefinition });
    for (let i = 0; i < 20; i++) {
      await new Promise((resolve) => setTimeout(resolve, 50));
      expect(await client.ask({ verb: 'status' })).toMatchObject({ node: 'n1' });
    }
    node.kill('SIGTERM');
    expect(await ended).toBe(0);
  },
  WAIT_MS,
);
