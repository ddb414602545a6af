import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { isTerminal, type TaskDefinition } from '../../../scheduler/index.js';
import type { RunRecord } from '../../../scheduler/model/index.js';
import { readConfig } from '../../../service/config/config.js';
import { startConfiguredNode, type ConfiguredNode } from '../../../service/node/configured-node.js';
import { ControlClient } from '../../../service/control/control-client.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-workflows-'));
let node: ConfiguredNode;
let client: ControlClient;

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
  writeFileSync(join(folder, 'n1.yaml'), JSON.stringify(config));
  node = await startConfiguredNode(readConfig(join(folder, 'n1.yaml')), {
    log: () => undefined,
    halted: () => undefined,
  });
  client = await ControlClient.open(join(folder, 'data'));
});

afterAll(async () => {
  client.close();
  await node.stop();
  rmSync(folder, { recursive: true });
});

/** Reads a workflow from the manual, and changes its schedule to `now`. */
function shownWorkflow(change: (text: string) => string = (text) => text, id = 'nightly-figures'): TaskDefinition {
  const page = ['workflows', 'shards'].map((name) => readFileSync(`docs/scheduler/${name}.md`, 'utf8')).join('');
  const texts = [...page.matchAll(/```yaml\n([^]*?)```/g)].map(([, text = '']) => text);
  writeFileSync(join(folder, 'tasks.yaml'), change(texts.find((text) => text.includes(`- id: ${id}\n`)) ?? ''));
  const task = readDefinitionsFile(join(folder, 'tasks.yaml'), createCalendar()).find((one) => one.id === id);
  return { ...task!, schedule: { kind: 'now' } };
}

async function runToEnd(submissionId: string, task: TaskDefinition): Promise<RunRecord> {
  await expect
    .poll(async () => client.ask({ verb: 'submit', submissionId, task }), { timeout: 30_000 })
    .toMatchObject({
      type: 'accepted',
    });
  const show = async (): Promise<RunRecord> => {
    const shown = await client.ask({ verb: 'show', executionId: `${task.id}=${submissionId}` });
    return (shown as { readonly execution: RunRecord }).execution;
  };
  await expect.poll(async () => isTerminal((await show()).state), { timeout: 30_000 }).toBe(true);
  return show();
}

it('the first example writes its report', async () => {
  const run = await runToEnd('good', shownWorkflow());
  expect(run.state).toBe('SUCCEEDED');
  expect(readFileSync(join(folder, 'report'), 'utf8')).toBe(
    'Berlin has 20\nBerlin sold 100\nWien has 20\nWien sold 100\n',
  );
  expect(existsSync(join(folder, 'alerts'))).toBe(false);
});

it('the alert names the step that failed', async () => {
  const broken = shownWorkflow((text) =>
    text.replace("run: { shell: 'for shop", "retry: { maxAttempts: 1 }\n        run: { shell: 'exit 3; for shop"),
  );
  const run = await runToEnd('bad', broken);
  expect(run.state).toBe('FAILED');
  expect(readFileSync(join(folder, 'alerts'), 'utf8')).toBe('no report: sales: exit code 3\n');
});

it('the saga example compensates its bookings in reverse order', async () => {
  const run = await runToEnd('poor', shownWorkflow(undefined, 'book-trip'));
  expect(run).toMatchObject({ state: 'FAILED', undo: { state: 'UNDONE' } });
  expect(readFileSync(join(folder, 'journal'), 'utf8')).toBe('released the room\nreleased seat 12A\n');
  expect(['flight', 'hotel'].filter((booked) => existsSync(join(folder, booked)))).toEqual([]);
});

it('the forEach example runs once per line, and passes on all outputs', async () => {
  const run = await runToEnd('all', shownWorkflow(undefined, 'stocktaking'));
  expect(run.state).toBe('SUCCEEDED');
  expect(readFileSync(join(folder, 'stock'), 'utf8')).toBe('Berlin has 20\nWien has 20\nGraz has 20\n');
});

it.each([
  ['take-order', 'shipped', 'review: SKIPPED\n'],
  ['invoices', 'invoiced', '17\n1234567890123456789\n'],
  ['import-shops', 'Wien.prices', 'prices of Wien\n'],
  ['migrate', 'migrated', 'copied users\ncopied orders\nchecked\n'],
])('the example %s writes the expected file', async (id, file, text) => {
  expect((await runToEnd('shown', shownWorkflow(undefined, id))).state).toBe('SUCCEEDED');
  expect(readFileSync(join(folder, file), 'utf8')).toBe(text);
});

it('each shard receives its index, and a broadcast returns results by node', async () => {
  await runToEnd('shown', shownWorkflow(undefined, 'reindex'));
  const parts = readFileSync(join(folder, 'parts'), 'utf8').trim().split('\n');
  expect(parts.sort()).toEqual([0, 1, 2, 3].map((index) => `part ${index} of 4`));
  const { steps } = await runToEnd('shown', shownWorkflow(undefined, 'drop-caches'));
  expect(steps?.[0]?.result).toEqual({ n1: { exitCode: 0, output: 'dropped\n' } });
});

it('the example application prints the results of its steps', async () => {
  const program = resolve('dist/examples/06-figures/main.js');
  const { stdout } = await promisify(execFile)(process.execPath, [program], { cwd: folder });
  expect(stdout).toMatch(/200.* 200 sold on Monday\n$/);
});
