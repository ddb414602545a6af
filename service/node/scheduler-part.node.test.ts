import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createCalendar, type RunningNode } from '../../runtime/node/index.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import { readConfig } from '../config/config.js';
import { ControlClient } from '../control/control-client.js';
import type { ControlResult } from '../control/control-protocol.js';
import { CONTROL_SOCKET, MAX_LINE_BYTES } from '../control/endpoints.js';
import { readDefinitionsFile } from '../definitions/definitions-file.js';
import { startConfiguredNode, type ConfiguredNode } from './configured-node.js';

const TASKS = `version: 1
tasks:
  - id: hello
    schedule: now
    run: { shell: 'echo "$ORRERY_TASK $ORRERY_ATTEMPT" >> effects; echo done' }
  - id: sum
    schedule: now
    run: { function: sum, input: [1, 2, 3] }
  - id: patient
    schedule: { delay: 1h }
    run: { shell: 'true' }
  - id: stuck
    schedule: now
    timeout: 2s
    retry: { maxAttempts: 2, initial: 50ms }
    run: { shell: 'sleep 300 & echo $! >> children; wait' }
  - id: long
    schedule: now
    run: { shell: 'sleep 300 & echo $! > longs; wait' }
`;

let directory: string;
let node: ConfiguredNode;
let client: ControlClient;
let tasks: readonly TaskDefinition[];
const logged: string[] = [];

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'orrery-service-'));
  writeFileSync(
    join(directory, 'functions.mjs'),
    'export const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);\n',
  );
  writeFileSync(join(directory, 'tasks.yaml'), TASKS);
  const config = {
    node: 'n1',
    cluster: 'test',
    listen: '127.0.0.1:0',
    coordinator: 'raft',
    coordinatorOptions: { electionTimeoutMs: { min: 100, max: 200 }, heartbeatMs: 20, checkDisk: false },
    dataDirectory: 'data',
    executors: { functions: 'functions.mjs', shell: { enabled: true, directory: '.', killGraceMs: 50 } },
  };
  writeFileSync(join(directory, 'n1.yaml'), JSON.stringify(config));
  tasks = readDefinitionsFile(join(directory, 'tasks.yaml'), createCalendar());
  node = await startConfiguredNode(readConfig(join(directory, 'n1.yaml')), {
    log: (level, message, fields) => logged.push(`${level} ${message} ${JSON.stringify(fields)}`),
    halted: (reason) => logged.push(`halted ${reason}`),
  });
  client = await ControlClient.open(join(directory, 'data'));
});

afterAll(async () => {
  client.close();
  await node.stop();
  rmSync(directory, { recursive: true, force: true });
});

type Result<K extends ControlResult['type']> = Extract<ControlResult, { type: K }>;

async function submit(id: string, submissionId = 'first'): Promise<string> {
  const task = tasks.find((one) => one.id === id) as TaskDefinition;
  return ((await client.ask({ verb: 'submit', submissionId, task })) as Result<'accepted'>).executionId;
}

async function runOf(executionId: string): Promise<Result<'shown'>['execution']> {
  return ((await client.ask({ verb: 'show', executionId })) as Result<'shown'>).execution;
}

async function ended(runId: string): Promise<NonNullable<Result<'shown'>['execution']>> {
  for (let i = 0; i < 2000; i++) {
    const run = await runOf(runId);
    if (run !== null && !['PENDING', 'RUNNING'].includes(run.state)) return run;
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  throw new Error(`${runId} never ended`);
}

async function until(what: string, holds: () => boolean): Promise<void> {
  for (let i = 0; i < 4000; i++) {
    if (holds()) return;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  throw new Error(`never happened: ${what}`);
}

function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

function pidsIn(name: string): number[] {
  const file = join(directory, name);
  return existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n').map(Number) : [];
}

/** Sends raw bytes, and returns the response after its first line or when the node closes the connection. */
async function raw(bytes: string): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(join(directory, 'data', CONTROL_SOCKET));
    let text = '';
    const over = (): void => {
      socket.destroy();
      resolve(text);
    };
    socket.on('data', (chunk) => {
      text += chunk.toString();
      if (text.includes('\n')) over();
    });
    socket.on('error', over);
    socket.on('close', over);
    socket.write(bytes);
  });
}

describe('a scheduler node', () => {
  it('runs a shell task once, however often it is submitted', async () => {
    const runId = await submit('hello');
    expect(await submit('hello')).toBe(runId);
    expect(await ended(runId)).toMatchObject({
      state: 'SUCCEEDED',
      attempt: 1,
      result: { exitCode: 0, output: 'done\n' },
    });
    expect(readFileSync(join(directory, 'effects'), 'utf8')).toBe('hello 1\n');
  });

  it('runs a function from its module', async () => {
    expect(await ended(await submit('sum'))).toMatchObject({ state: 'SUCCEEDED', result: 6 });
  });

  it('kills each attempt that times out, with its child processes', async () => {
    const run = await ended(await submit('stuck'));
    expect(run).toMatchObject({ state: 'FAILED', attempt: 2 });
    expect(run.history.map(({ outcome }) => outcome)).toEqual(['timed-out', 'timed-out']);
    expect(pidsIn('children')).toHaveLength(2);
    for (const pid of pidsIn('children')) await until(`${pid} ends`, () => !isRunning(pid));
  });

  it('cancels pending and running runs', async () => {
    const patient = await submit('patient');
    expect(await client.ask({ verb: 'cancel', executionId: patient })).toMatchObject({ type: 'cancelled' });
    const long = await submit('long');
    await until('it runs', () => pidsIn('longs').some(isRunning));
    expect(await client.ask({ verb: 'cancel', executionId: long })).toMatchObject({ type: 'cancelled' });
    for (const pid of pidsIn('longs')) await until(`${pid} ends`, () => !isRunning(pid));
    expect(await ended(long)).toMatchObject({ state: 'CANCELLED' });
    expect(await client.ask({ verb: 'cancel', executionId: long })).toMatchObject({ type: 'not-cancelled' });
    expect(await runOf('unheard-of')).toBeNull();
  });

  it('lists runs and reports its status', async () => {
    const listed = (await client.ask({ verb: 'list', limit: 1000 })) as Result<'listed'>;
    expect(listed.done.map(({ task }) => task.id)).toContain('hello');
    expect(await client.ask({ verb: 'status' })).toMatchObject({
      node: 'n1',
      incarnation: 1,
      role: 'leader',
      coordinator: 'raft',
    });
  });
});

describe('its control socket', () => {
  it('can be opened only by its owner', () => {
    expect(statSync(join(directory, 'data', CONTROL_SOCKET)).mode & 0o077).toBe(0);
  });

  it.each([
    ['invalid JSON', 'hello\n', /not valid JSON/],
    ['an unknown verb', '{"id":7,"verb":"shout"}\n', /"id":7.*verb/],
    ['an unknown field', '{"id":7,"verb":"status","loud":true}\n', /"id":7.*loud/],
    ['an invalid task', '{"id":7,"verb":"submit","submissionId":"x","task":{"id":"y"}}\n', /"id":7.*task/],
    ['a bad submission id', `{"id":7,"verb":"submit","submissionId":"","task":{}}\n`, /submissionId/],
    ['a request that is too long', 'x'.repeat(MAX_LINE_BYTES + 2), /longer than/],
  ])('rejects %s', async (_, bytes, expected) => {
    expect(await raw(bytes)).toMatch(expected);
    expect(await client.ask({ verb: 'status' })).toMatchObject({ node: 'n1' });
  });

  it('rejects a task that breaks a rule, with the reason', async () => {
    const task = { ...(tasks[0] as TaskDefinition), timeoutMs: -1 };
    const rejected = (await client.ask({ verb: 'submit', submissionId: 'bad', task })) as Result<'rejected'>;
    expect(rejected).toMatchObject({ type: 'rejected', reason: expect.stringContaining('timeoutMs') });
  });

  it('is named in the error if no node is listening', async () => {
    await expect(ControlClient.open(directory)).rejects.toThrow(
      `no node is running at ${join(directory, CONTROL_SOCKET)}`,
    );
  });
});

describe('logs', () => {
  it('report the failed attempts, and no other failure', () => {
    const failures = logged.filter((line) => !line.startsWith('info'));
    expect(failures).toEqual(
      [1, 2].map((attempt) => expect.stringMatching(`^warn attempt-failed.*"attempt":${attempt}`)),
    );
    expect(Object.fromEntries((node.node as RunningNode).deadLetterCounts)).toEqual({});
  });

  it('report undeliverable messages with their type and the reason', async () => {
    const asking = (node.node as RunningNode).connect(() => undefined);
    asking.ask('schedule', { type: 'submit' });
    asking.ask('scheduler', { type: 'sbmit' });
    await until('both are logged', () => logged.filter((line) => line.startsWith('warn dead-letter')).length === 2);
    asking.close();
    expect(logged.at(-2)).toContain('"messageType":"submit","reason":"no-such-actor"');
    expect(logged.at(-1)).toContain('"messageType":"sbmit","reason":"malformed"');
  });
});

it('a waiting run of a configured function refuses a signal', async () => {
  const task = { ...tasks.find(({ id }) => id === 'sum')!, schedule: { kind: 'delay', delayMs: 3_600_000 } } as const;
  const signal = { id: 's', name: 'paid', value: 1 };
  // The node declares its functions in the background, so each try takes a new run.
  let tries = 0;
  const signalNewRun = async () => {
    const submitted = await client.ask({ verb: 'submit', submissionId: `signalled-${tries++}`, task });
    const { executionId } = submitted as Result<'accepted'>;
    const reply = await node.ask({ verb: 'signal', executionId, signal });
    await client.ask({ verb: 'cancel', executionId });
    return reply;
  };
  await expect.poll(signalNewRun).toMatchObject({ result: { code: 'not-durable' } });
});
