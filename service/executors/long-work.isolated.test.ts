import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import type { RunRecord } from '../../scheduler/model/index.js';
import { WAIT, WorkingNode } from '../../tasks/working-node.fixture.js';

const MODULE = `
  import { threadId } from 'node:worker_threads';
  export const whichThread = () => threadId;
  export function counts(_input, { progress, checkpoint }) {
    if (checkpoint !== undefined) return checkpoint;
    for (let n = 1; n <= 10000; n++) progress({ n });
    throw new Error('again');
  }
  export function declines() { throw new (class Declined extends Error {})('no'); }
  export const exits = () => process.exit(3);
  export const strays = () => new Promise(() => setTimeout(() => { throw new Error('stray'); }));
  export function hoards() { const all = []; for (let n = 0; n < 20000; n++) all.push(new Array(1000).fill(n)); return all.length; }
  export const leavesBehind = () => void new Promise((resolve) => (globalThis.spring = resolve)).then(() => { throw new Error('left'); });
  export function springs() { globalThis.spring(); return new Promise((resolve) => setTimeout(resolve, 5)); }
  export function waits(_input, { progress, checkpoint, signal }) {
    progress('started');
    return checkpoint ?? new Promise((resolve) => signal.addEventListener('abort', () => resolve(progress('saved'))));
  }`;

const node = new WorkingNode();
const executors = {
  shell: { enabled: true, directory: '.', killGraceMs: 60_000 },
  interpreters: { sh: 'sh', js: { command: process.execPath, extension: '.mjs' } },
  threads: { module: node.write('threads.mjs', MODULE), heapMegabytes: 32 },
};
beforeAll(() => node.start({ executors }));
afterAll(() => node.remove());

const script = (source: string, ...args: string[]) => ({ script: { interpreter: 'sh', source, args } });
const twice = { maxAttempts: 2, initial: '1ms' };
const hasStarted = ({ progress }: RunRecord): boolean => progress?.value === 'started';
const failedWith = (text: string, outcome = 'failed') => ({
  state: 'FAILED',
  history: [{ outcome, detail: expect.stringContaining(text) }],
});
const LOOP = 'echo started >&3; for n in $(seq 1200); do sleep 0.1; done';

it('a script receives its arguments verbatim, and its file is deleted afterwards', async () => {
  const { result } = await node.run({ run: script('printf "%s|" "$@" "$ORRERY_ATTEMPT"', '$(echo x)', 'a b') });
  expect(result).toEqual({ exitCode: 0, output: '$(echo x)|a b|1|' });
  await expect.poll(() => readdirSync(join(node.folder, 'data/running-scripts')), WAIT).toEqual([]);
});

it('the example script in the documentation runs', async () => {
  const [, text = ''] = /## Scripts\s+```yaml\n([^]*?)```/.exec(readFileSync('docs/scheduler/work.md', 'utf8')) ?? [];
  const { tasks } = parse(text) as { tasks: [object] };
  expect(await node.run(tasks[0])).toMatchObject({ state: 'SUCCEEDED', progress: { attempt: 1, value: 3 } });
});

it.each(['python', 'constructor'])('a script for the unconfigured interpreter %s waits', async (interpreter) => {
  const waiting = await node.submit({ run: { script: { interpreter, source: '1' } } });
  expect(await node.run({ run: script('true') })).toMatchObject({ state: 'SUCCEEDED' });
  expect(await node.until(waiting, () => true)).toMatchObject({ state: 'PENDING', history: [] });
});

it('a retry receives the latest progress, from both commands and threads', async () => {
  const shell = '[ -n "$ORRERY_CHECKPOINT" ] && echo "$ORRERY_CHECKPOINT" || { seq 5000 >&3; exit 1; }';
  expect(await node.run({ run: { shell }, retry: twice })).toMatchObject({ result: { output: '5000\n' } });
  expect(await node.run({ run: { function: 'counts' }, retry: twice })).toMatchObject({ result: { n: 10_000 } });
});

it('a command is stopped if its progress exceeds the size limit', async () => {
  expect(await node.run({ run: { shell: 'printf %5000s x >&3' } })).toMatchObject(failedWith('longer than 4096'));
});

it('a step that stops sending heartbeats is stopped and compensated', async () => {
  const step = { id: 'a', run: script('sleep 120'), heartbeat: '100ms', lease: '500ms', retry: { maxAttempts: 1 } };
  const run = await node.run({ steps: [{ ...step, undo: { run: script('touch undone') } }] });
  expect(run.undo?.state).toBe('UNDONE');
  expect(existsSync(join(node.folder, 'undone'))).toBe(true);
});

it('cancelling signals a running script', async () => {
  const id = await node.submit({ run: script(`trap 'touch told; exit' TERM; ${LOOP}`) });
  await node.until(id, hasStarted);
  await node.cancel(id);
  await expect.poll(() => existsSync(join(node.folder, 'told')), WAIT).toBe(true);
});

it('a thread is reused even after an error, and the error keeps its class', async () => {
  const { result } = await node.run({ run: { function: 'whichThread' } });
  expect(result).toBeGreaterThan(0);
  expect(await node.run({ run: { function: 'declines' }, retry: { never: ['Declined'] } })).toMatchObject(
    failedWith('no'),
  );
  expect(await node.run({ run: { function: 'whichThread' } })).toMatchObject({ result });
});

it('a late error from one attempt does not fail the next attempt in the same thread', async () => {
  await node.run({ run: { function: 'leavesBehind' } });
  expect(await node.run({ run: { function: 'springs' } })).toMatchObject({ state: 'SUCCEEDED' });
});

it('a thread crash fails only its own attempt, which may have had its effect', async () => {
  const concurrent = await node.submit({ run: { function: 'waits' } });
  for (const [name, reason] of Object.entries({ exits: 'exit code 3', strays: 'stray', hoards: 'memory' })) {
    const ended = await node.run({ run: { function: name } });
    expect(ended).toMatchObject(failedWith(reason));
    expect(ended.history[0]!.mayHaveHappened).toBe(true);
  }
  expect(await node.until(concurrent, hasStarted)).toMatchObject({ state: 'RUNNING' });
  await node.cancel(concurrent);
});

it('stopping a node hands over work with the progress saved during the grace period, without using up an attempt', async () => {
  node.write('saves.sh', `trap 'sleep 0.1; echo saved >&3; exit 0' TERM; ${LOOP}`);
  const shell =
    '[ -n "$ORRERY_CHECKPOINT" ] || sh saves.sh; [ "$ORRERY_ATTEMPT" = 3 ] && printf %s "$ORRERY_CHECKPOINT"';
  const command = await node.submit({ run: { shell }, retry: twice });
  const thread = await node.submit({ run: { function: 'waits' }, retry: twice });
  for (const id of [command, thread]) await node.until(id, hasStarted);
  await node.stop();
  await node.start({ executors });
  const history = [{ outcome: 'handed-over' }, { outcome: 'succeeded' }];
  expect(await node.until(command)).toMatchObject({
    history: history.toSpliced(1, 0, { outcome: 'failed' }),
    result: { output: 'saved' },
  });
  expect(await node.until(thread)).toMatchObject({ history, result: 'saved' });
});

it('claiming workers also hand over work, and send SIGKILL to commands that ignore SIGTERM', async ({
  onTestFinished,
}) => {
  const gossip = new WorkingNode();
  const config = {
    coordinator: 'gossip',
    coordinatorOptions: null,
    executors: { shell: { ...executors.shell, killGraceMs: 50 } },
  };
  await gossip.start(config);
  onTestFinished(() => gossip.remove());
  const shell = `[ "$ORRERY_CHECKPOINT" = 7 ] && exit; trap '' TERM; echo 7 >&3; touch started; sleep 600`;
  const id = await gossip.submit({ run: { shell }, retry: twice });
  await vi.waitUntil(() => existsSync(join(gossip.folder, 'started')), WAIT);
  await gossip.stop();
  await gossip.start(config);
  expect((await gossip.until(id)).history).toMatchObject([{ outcome: 'handed-over' }, { outcome: 'succeeded' }]);
});
