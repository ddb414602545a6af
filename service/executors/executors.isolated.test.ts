import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Plain } from '../../runtime/schema/data.js';
import type { WorkResult } from '../../runtime/ports.js';
import { WorkRouter } from './work-router.js';
import {
  FunctionExecutor,
  loadFunctions,
  type FunctionContext,
  type TaskFunction,
} from './function/function-executor.js';
import { ShellExecutor } from './shell/shell-executor.js';

let directory: string;
let router: WorkRouter;
let results: Map<number, WorkResult>;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'orrery-executors-'));
  results = new Map();
  router = new WorkRouter((workId, result) => results.set(workId, result));
});
afterEach(() => {
  router.stop();
  rmSync(directory, { recursive: true, force: true });
});

async function until(holds: () => boolean): Promise<void> {
  for (let i = 0; i < 4000; i++) {
    if (holds()) return;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  throw new Error('timed out waiting for the condition');
}

async function resultOf(workId: number): Promise<WorkResult | undefined> {
  await until(() => results.has(workId));
  return results.get(workId);
}

function inputOf(executor: Plain): Plain {
  const simulate = { minDurationMs: 0, maxDurationMs: 0, exitCode: 0, failFirst: 0, effect: true };
  const ids = {
    executionId: 'report@5.1',
    taskId: 'report',
    attempt: 2,
    fencingToken: 77,
    nominalMs: 5,
    timeoutMs: 60_000,
  };
  return { ...ids, executor, simulate };
}

function useShell(): void {
  const environment = { PATH: process.env['PATH'] ?? '' };
  const sinkUrl = 'http://127.0.0.1:9/';
  router.register(
    'shell',
    new ShellExecutor({ directory, environment, maxOutputBytes: 500, killGraceMs: 50, sinkUrl, lamport: () => 12 }),
  );
}

const shell = (command: string): Plain => inputOf({ kind: 'shell', command });

/** Turns the input into a workflow step with the given predecessors. */
function after(input: Plain, stepsBefore: Plain): Plain {
  return { ...(input as object), stepsBefore } as Plain;
}

describe('a workflow step', () => {
  const succeeded = (result: Plain): Plain => ({ state: 'SUCCEEDED', result, reason: '' });

  it('returns only stdout on success, and includes stderr on failure', async () => {
    useShell();
    router.start(1, 'shell', after(shell('echo old >&2; echo 500'), {}));
    router.start(2, 'shell', after(shell('echo broken >&2; exit 1'), {}));
    expect(await resultOf(1)).toMatchObject({ ok: true, value: { output: '500\n' } });
    expect(await resultOf(2)).toMatchObject({ ok: false, error: expect.stringContaining('broken') });
  });

  it("receives an earlier command's output as a string, and a function's result as JSON", async () => {
    useShell();
    const text = '$(exit 3) `x` "\n';
    const before = { 'get-it': succeeded({ exitCode: 0, output: `${text}\n` }), sum: succeeded({ total: 6 }) };
    const command = 'printf "%s|%s" "$ORRERY_RESULT_GET_IT" "$ORRERY_RESULT_SUM"';
    router.start(1, 'shell', after(shell(command), before));
    expect(await resultOf(1)).toMatchObject({ ok: true, value: { output: '$(exit 3) `x` "|{"total":6}' } });
  });

  it('receives the whole object even if it has a field named output', async () => {
    useShell();
    const job = { input: 'a.md', output: 'a.pdf' };
    const input = after(shell('printf "%s %s" "$ORRERY_ELEMENT" "$ORRERY_RESULT_JOBS"'), { jobs: succeeded([job]) });
    router.start(1, 'shell', { ...(input as object), element: job });
    expect(await resultOf(1)).toMatchObject({ value: { output: `${JSON.stringify(job)} ${JSON.stringify([job])}` } });
  });

  const cut = { exitCode: 0, output: '[9 bytes left out]\n7\n' };

  it.each([
    ['cut', cut, 'wrote more output than is kept'],
    ['cut in one element', [{ exitCode: 0, output: '1' }, cut], 'wrote more output than is kept'],
    ['not kept', { notKept: 'it is long' }, 'has no stored result: it is long'],
  ])('does not start if it uses a result that was %s', async (_how, result, reason) => {
    useShell();
    router.start(1, 'shell', after(shell('for id in $ORRERY_RESULT_IDS; do :; done'), { ids: succeeded(result) }));
    const error = expect.stringContaining(`not started: ids ${reason}`);
    expect(await resultOf(1)).toEqual({ ok: false, error, mayHaveHappened: false, classes: ['PermanentFailure'] });
  });

  it.each([
    ['has a default for the variable', 'echo "${ORRERY_RESULT_IDS:-none}"', {}, 'none\n'],
    ['reads the truncated result explicitly', 'echo "$ORRERY_REST_IDS"', {}, cut.output],
    ['compensates with either', 'echo "$ORRERY_RESULT_IDS$ORRERY_REST_IDS"', { taskId: 'run+ids+undo' }, cut.output],
  ])('runs after a truncated result if it %s', async (_how, command, fields, output) => {
    useShell();
    router.start(1, 'shell', { ...(after(shell(command), { ids: succeeded(cut) }) as object), ...fields });
    expect(await resultOf(1)).toMatchObject({ ok: true, value: { output } });
  });

  it('does not compensate without the result that it uses', async () => {
    useShell();
    const work = after(shell('echo "$ORRERY_RESULT_IDS"'), { ids: succeeded(cut) }) as object;
    router.start(1, 'shell', { ...work, taskId: 'run+ids+undo' });
    expect(await resultOf(1)).toMatchObject({ ok: false, error: expect.stringContaining('not started: ids') });
  });

  it('receives the failure reason of an earlier step', async () => {
    useShell();
    const before = { fetch: { state: 'FAILED', result: null, reason: 'exit code 3' } };
    router.start(1, 'shell', after(shell('echo "$ORRERY_STATE_FETCH: $ORRERY_REASON_FETCH"'), before));
    expect(await resultOf(1)).toMatchObject({ value: { output: 'FAILED: exit code 3\n' } });
  });

  it('that is a function receives earlier results by step id', async () => {
    const functions = new Map<string, TaskFunction>([['next', (_input, { steps }) => steps['sum']?.result]]);
    router.register('function', new FunctionExecutor(functions, '', () => 0));
    const input = inputOf({ kind: 'function', name: 'next', input: null });
    router.start(1, 'function', after(input, { sum: succeeded([1, 2]) }));
    expect(await resultOf(1)).toMatchObject({ ok: true, value: [1, 2] });
  });
});

describe('the router', () => {
  it('rejects work until an executor for its kind is registered', async () => {
    router.start(1, 'shell', shell('true'));
    expect(await resultOf(1)).toMatchObject({
      ok: false,
      mayHaveHappened: false,
      error: expect.stringMatching(/it has: none.*add "shell: { enabled: true }" under "executors"/),
    });
    useShell();
    router.start(2, 'shell', shell('true'));
    expect(await resultOf(2)).toMatchObject({ ok: true });
  });

  it('rejects malformed input', async () => {
    useShell();
    router.start(1, 'shell', { command: 'true' });
    expect(await resultOf(1)).toMatchObject({ ok: false, mayHaveHappened: false });
  });

  it('fails the attempt if its executor throws', async () => {
    const thrown = [new Error('no descriptors left'), Object.create(null), Object.assign(new Error(), { message: 7 })];
    for (const [workId, error] of thrown.entries()) {
      const broken = (): never => {
        throw error;
      };
      router.register('shell', { run: broken });
      router.start(workId, 'shell', shell('true'));
      expect(await resultOf(workId)).toMatchObject({ ok: false, error: expect.any(String), mayHaveHappened: true });
    }
    expect(results.get(0)).toMatchObject({ error: 'no descriptors left' });
    expect(router.runningCount).toBe(0);
  });

  it('kills cancelled or stopped work without reporting it', async () => {
    useShell();
    router.start(1, 'shell', shell('sleep 300 & echo $! > one; wait'));
    router.start(2, 'shell', shell('sleep 300 & echo $! > two; wait'));
    const pidIn = (name: string): number => {
      try {
        return Number(readFileSync(join(directory, name), 'utf8'));
      } catch {
        return 0;
      }
    };
    await until(() => pidIn('one') > 0 && pidIn('two') > 0);
    const pids = [pidIn('one'), pidIn('two')];
    router.cancel(1);
    router.stop();
    for (const pid of pids) await until(() => !isRunning(pid));
    expect(results.size).toBe(0);
    expect(router.runningCount).toBe(0);
  });
});

function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

describe('a shell command', () => {
  beforeEach(useShell);

  it('receives its task id, run id, attempt number and fencing token', async () => {
    router.start(
      1,
      'shell',
      shell('echo $ORRERY_TASK $ORRERY_EXECUTION_ID $ORRERY_ATTEMPT $ORRERY_FENCING_TOKEN $ORRERY_SINK_URL'),
    );
    const output = 'report report@5.1 2 77 http://127.0.0.1:9/\n';
    expect(await resultOf(1)).toEqual({ ok: true, value: { exitCode: 0, output } });
  });

  it('fails with its exit code and its last line of output', async () => {
    router.start(1, 'shell', shell('echo first; echo no such table >&2; exit 4'));
    const error = 'exit code 4: no such table\nfirst\nno such table';
    expect(await resultOf(1)).toEqual({ ok: false, error, mayHaveHappened: true, classes: ['4'] });
    router.start(2, 'shell', shell('echo no such table; exit 4'));
    expect(await resultOf(2)).toMatchObject({ error: 'exit code 4: no such table' });
  });

  it.each([
    ['a NUL byte', 'echo a\0b', /without null bytes/],
    ['more bytes than the OS allows', `: ${'x'.repeat(3_000_000)}`, /E2BIG/],
  ])('has no effect if it contains %s', async (_, command, error) => {
    router.start(1, 'shell', shell(command));
    expect(await resultOf(1)).toEqual({ ok: false, error: expect.stringMatching(error), mayHaveHappened: false });
  });

  it('is stopped on timeout, and its output so far is kept', async () => {
    const input = shell('echo first; echo half of it; sleep 300') as object;
    router.start(1, 'shell', { ...input, timeoutMs: 3_000 } as Plain);
    const error = 'took longer than 3000 ms\nfirst\nhalf of it';
    expect(await resultOf(1)).toEqual({ ok: false, error, mayHaveHappened: true });
    expect(router.runningCount).toBe(0);
  });

  it('fails with its output if it is killed', async () => {
    router.start(1, 'shell', shell('echo first; echo second; kill -9 $$'));
    expect(await resultOf(1)).toMatchObject({ error: 'ended by SIGKILL: second\nfirst\nsecond' });
  });

  it.each(['USR1', 'ALRM', 'PIPE', 'BUS', 'XFSZ'])('may have had its effect if a shell reports SIG%s', async (name) => {
    router.start(1, 'shell', shell(`ulimit -c 0; sh -c 'kill -${name} $$' && echo fine`));
    expect(await resultOf(1)).toMatchObject({ mayHaveHappened: true, classes: [expect.any(String), `SIG${name}`] });
  });

  it.each([1, 128, 200, 255])('may have had its effect with exit code %i, whatever it prints', async (code) => {
    router.start(1, 'shell', shell(`echo ended by SIGKILL; exit ${code}`));
    expect(await resultOf(1)).toMatchObject({ mayHaveHappened: true, classes: [String(code)] });
  });

  it('has no effect if it cannot be started', async () => {
    rmSync(directory, { recursive: true });
    router.start(1, 'shell', shell('true'));
    expect(await resultOf(1)).toMatchObject({ ok: false, mayHaveHappened: false });
  });
});

describe('a function', () => {
  const call = (name: string, input: Plain = null): Plain => inputOf({ kind: 'function', name, input });
  const functions: Record<string, TaskFunction> = {
    double: (input) => ({ twice: (input as number) * 2 }),
    nothing: () => undefined,
    describe: async (_, { taskId, attempt, fencingToken }) => `${taskId} ${attempt} ${fencingToken}`,
    broken: () => {
      throw new Error('out of paper');
    },
    obscure: () => {
      throw Object.create(null);
    },
    odd: () => Symbol('odd'),
    huge: () => 'x'.repeat(500_000),
  };

  beforeEach(() => router.register('function', new FunctionExecutor(new Map(Object.entries(functions)), '', () => 7)));

  it.each([
    ['double', 21, { ok: true, value: { twice: 42 } }],
    ['nothing', null, { ok: true, value: null }],
    ['describe', null, { ok: true, value: 'report 2 77' }],
    [
      'broken',
      null,
      {
        ok: false,
        error: expect.stringMatching(/^out of paper\n.*\n +at .*test/),
        mayHaveHappened: true,
        classes: ['Error'],
      },
    ],
    ['obscure', null, { ok: false, error: '[Object: null prototype] {}', mayHaveHappened: true }],
    ['odd', null, { ok: true, value: { notKept: expect.stringContaining('a symbol cannot be stored') } }],
    [
      'huge',
      null,
      { ok: true, value: { notKept: expect.stringMatching(/result: is too large: the limit is 900000 bytes/) } },
    ],
    ['unheard-of', null, { ok: false, error: expect.stringContaining('broken, describe'), mayHaveHappened: false }],
  ])('%s', async (name, input, expected) => {
    router.start(1, 'function', call(name, input));
    expect(await resultOf(1)).toEqual(expected);
  });

  it('cannot change its result after returning it', async () => {
    const response: { count: unknown } = { count: 1 };
    router.register('function', new FunctionExecutor(new Map([['counts', () => response]]), '', () => 7));
    router.start(1, 'function', call('counts'));
    const result = await resultOf(1);
    response.count = new Date();
    expect(result).toEqual({ ok: true, value: { count: 1 } });
  });

  it('has its signal aborted when the attempt is cancelled', async () => {
    let aborted = '';
    const waits: TaskFunction = (_, { signal }) =>
      new Promise((resolve) => signal.addEventListener('abort', () => resolve((aborted = String(signal.reason)))));
    router.register('function', new FunctionExecutor(new Map([['waits', waits]]), '', () => 7));
    router.start(1, 'function', call('waits'));
    router.cancel(1);
    await until(() => aborted !== '');
    expect(aborted).toContain('was aborted');
    expect(results.size).toBe(0);
  });

  it('gets an aborted signal if it first reads the signal after the cancellation', async () => {
    let context: FunctionContext | undefined;
    const starts: TaskFunction = (_, given) => new Promise(() => (context = given));
    router.register('function', new FunctionExecutor(new Map([['begins', starts]]), '', () => 7));
    router.start(1, 'function', call('begins'));
    router.cancel(1);
    expect(context?.signal.aborted).toBe(true);
    expect(String(context?.signal.reason)).toContain('was aborted');
  });

  it('fails on timeout, and has its signal aborted', async () => {
    let aborted = '';
    const waits: TaskFunction = (_, { signal }) =>
      new Promise((resolve) => signal.addEventListener('abort', () => resolve((aborted = String(signal.reason)))));
    router.register('function', new FunctionExecutor(new Map([['waits', waits]]), '', () => 7));
    router.start(1, 'function', { ...(call('waits') as object), timeoutMs: 50 } as Plain);
    expect(await resultOf(1)).toEqual({ ok: false, error: 'took longer than 50 ms', mayHaveHappened: true });
    expect(aborted).toContain('took longer than 50 ms');
  });

  it('can be loaded from a module', async () => {
    const file = join(directory, 'functions.mjs');
    writeFileSync(file, 'export function greet(name) { return `hello ${name}`; }\nexport const colour = "red";\n');
    expect([...(await loadFunctions(file)).keys()]).toEqual(['greet']);
    writeFileSync(join(directory, 'empty.mjs'), 'export const colour = "red";\n');
    await expect(loadFunctions(join(directory, 'empty.mjs'))).rejects.toThrow('exports no functions');
    await expect(loadFunctions(join(directory, 'missing.mjs'))).rejects.toThrow('cannot load functions');
  });
});
