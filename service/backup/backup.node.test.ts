import { mkdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { runHere } from '../../cli/command-line.fixture.js';
import { createCalendar } from '../../runtime/node/index.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';
import { ControlClient } from '../control/control-client.js';
import { readDefinitionsFile } from '../definitions/definitions-file.js';

const nodes = new NodeProcesses();
afterAll(() => nodes.remove());

const TASKS = `tasks:
  - { id: quick, schedule: now, run: { shell: 'true' } }
  - { id: later, schedule: { delay: 1h }, run: { shell: 'true' } }
  - { id: report, schedule: { cron: '0 3 * * *' }, run: { shell: 'true' } }
  - { id: long, schedule: now, lease: 10s, timeout: 5m, run: { shell: 'test -e short || sleep 200' } }
`;

const OLD = ['n1', 'n2', 'n3'];
const NEW = ['m1', 'm2', 'm3'];

function tasks(): ReadonlyMap<string, TaskDefinition> {
  const file = join(nodes.folder, 'tasks.yaml');
  writeFileSync(file, TASKS);
  return new Map(readDefinitionsFile(file, createCalendar()).map((task) => [task.id, task]));
}

/** Keeps submitting the task until `end()` is called. Collects the ids of the acknowledged runs. */
function load(node: string, task: TaskDefinition): { readonly acknowledged: string[]; end(): Promise<void> } {
  const acknowledged: string[] = [];
  let isOver = false;
  const work = async (lane: number): Promise<void> => {
    const client = await ControlClient.open(join(nodes.folder, node));
    for (let n = 0; !isOver && n < 10_000; n++) {
      const response = await client.ask({ verb: 'submit', submissionId: `${node}-${lane}-${n}`, task });
      if (response.type === 'accepted') acknowledged.push(response.executionId);
    }
    client.close();
  };
  const lanes = Promise.all(Array.from({ length: 8 }, (_, lane) => work(lane)));
  return {
    acknowledged,
    async end() {
      isOver = true;
      await lanes;
    },
  };
}

it('a backup taken under load contains every acknowledged run, and a new cluster starts from it', async () => {
  const defined = tasks();
  const [quick, later, report, long] = ['quick', 'later', 'report', 'long'].map((id) => defined.get(id)!);
  await nodes.configure('old', OLD);
  nodes.start(...OLD);
  await nodes.ask('n1', { verb: 'submit', submissionId: 's', task: report! });
  await nodes.ask('n1', { verb: 'submit', submissionId: 's', task: long! });
  const showLong = { verb: 'show', executionId: 'long=s' } as const;
  await expect.poll(() => nodes.ask('n1', showLong)).toMatchObject({ execution: { state: 'RUNNING', attempt: 1 } });
  const loads = [load('n1', quick!), load('n2', later!)];
  await expect.poll(() => loads.every(({ acknowledged }) => acknowledged.length > 100), { timeout: 60_000 }).toBe(true);
  const before = loads.flatMap(({ acknowledged }) => [...acknowledged]);
  expect(await runHere(nodes.folder, 'backup', 'a.backup', '--config', 'n3.json')).toMatchObject({ code: 0 });
  for (const { end } of loads) await end();
  for (const node of OLD) await nodes.end(node);

  await nodes.configure('new', NEW);
  writeFileSync(join(nodes.folder, 'short'), '');
  for (const node of NEW) {
    // A freshly formatted volume contains `lost+found`, which must not prevent the restore.
    mkdirSync(join(nodes.folder, node, 'lost+found'), { recursive: true });
    expect(await runHere(nodes.folder, 'restore', 'a.backup', '--config', `${node}.json`)).toMatchObject({ code: 0 });
  }
  nodes.start(...NEW);
  await nodes.ask('m1', { verb: 'list', limit: 1 });
  const client = await ControlClient.open(join(nodes.folder, 'm1'));
  while (before.length > 0) {
    const some = before.splice(0, 50);
    const found = await Promise.all(some.map((executionId) => client.ask({ verb: 'show', executionId })));
    expect(found).toMatchObject(some.map((executionId) => ({ execution: { executionId } })));
  }
  expect(await client.ask({ verb: 'schedules', limit: 10 })).toMatchObject({ schedules: [{ task: { id: 'report' } }] });
  // The run that was in progress is retried.
  await expect.poll(() => client.ask(showLong)).toMatchObject({ execution: { state: 'SUCCEEDED', attempt: 2 } });
  client.close();
});

it('a restore can pause the schedules', async () => {
  await nodes.configure('paused', ['p1']);
  const { stdout } = await runHere(nodes.folder, 'restore', 'a.backup', '--config', 'p1.json', '--pause-schedules');
  expect(stdout).toContain('paused schedules: report\n');
  nodes.start('p1');
  expect(await nodes.ask('p1', { verb: 'schedules', limit: 10 })).toMatchObject({ schedules: [{ isPaused: true }] });
  await nodes.end('p1');
});

it('rejects a damaged, truncated or foreign file, and a directory that is not empty', async () => {
  const whole = readFileSync(join(nodes.folder, 'a.backup'));
  const refused = async (message: RegExp): Promise<void> => {
    const { code, stderr } = await runHere(nodes.folder, 'restore', 'b.backup', '--config', 'm4.json');
    expect([code, stderr]).toEqual([2, expect.stringMatching(message)]);
  };
  await nodes.configure('new', ['m4']);
  const file = join(nodes.folder, 'b.backup');
  const damaged = Buffer.from(whole);
  damaged[damaged.length >> 1]! ^= 1;
  writeFileSync(file, damaged);
  await refused(/damaged or incomplete; copy it again/);
  writeFileSync(file, whole);
  truncateSync(file, whole.length - 1000);
  await refused(/damaged or incomplete/);
  writeFileSync(file, 'tasks: []\n');
  await refused(/is not a backup/);
  const again = await runHere(nodes.folder, 'restore', 'a.backup', '--config', 'm1.json');
  expect([again.code, again.stderr]).toEqual([2, expect.stringMatching(/already contains data/)]);
}, 60_000);
