import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { runHere } from '../../cli/command-line.fixture.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';

const TASKS = `tasks:
  - { id: plain, schedule: { every: 1h }, run: { shell: 'true' } }
  - { id: urgent, schedule: now, priority: 9, run: { shell: 'true' } }
  - { id: flow, schedule: { every: 1h }, steps: [{ id: a, run: { shell: 'true' } }] }
  - { id: spread, schedule: now, shards: 2, run: { shell: 'true' } }
  - { id: everywhere, schedule: now, broadcast: true, run: { shell: 'true' } }
`;

let nodes: NodeProcesses;
beforeEach(() => {
  nodes = new NodeProcesses();
  writeFileSync(join(nodes.folder, 'tasks.yaml'), TASKS);
});
afterEach(() => nodes.remove());

const at = (node: string, command: string) => runHere(nodes.folder, ...command.split(' '), '--config', `${node}.json`);

it('a gossip cluster reports the features that it does not support, also in a dry run', async () => {
  await nodes.configure('test', ['n1'], { coordinator: 'gossip', coordinatorOptions: undefined });
  nodes.start('n1');
  await nodes.ask('n1', { verb: 'list', limit: 1 });
  const refused = Object.entries({ urgent: 'priority', flow: 'steps', spread: 'shards', everywhere: 'broadcast' });
  expect(JSON.parse((await at('n1', 'schedule diff tasks.yaml --json')).stdout)).toEqual([
    { taskId: 'plain', change: 'add', fields: [] },
    ...refused.map(([taskId, field]) => ({ taskId, change: 'reject', fields: [field] })),
  ]);
  const { stdout } = await at('n1', 'task submit tasks.yaml');
  for (const [taskId, field] of refused) expect(stdout).toContain(`${taskId}\trejected: ${field}: `);
  expect(await at('n1', 'member list')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('only a Raft cluster'),
  });
  expect((await at('n1', 'task workers')).stderr).toContain('with the gossip coordinator');
});

it('a store-only lease node reports its role, and the data of its cluster can be moved to raft', async () => {
  await nodes.configure('old', ['n1', 's1'], { coordinator: 'lease', stores: ['s1'], coordinatorOptions: undefined });
  nodes.amend('s1', { tasks: 'tasks.yaml', coordinatorOptions: undefined });
  expect((await at('s1', 'node --check')).stderr).toContain('tasks: s1 only holds the store');
  nodes.amend('s1', { tasks: undefined });
  nodes.start('n1', 's1');
  await nodes.ask('n1', { verb: 'list', limit: 1 });
  await nodes.ask('s1', { verb: 'status' });
  expect((await at('s1', 'task list')).stderr).toContain('store-only node');

  await expect.poll(() => at('n1', 'task submit tasks.yaml --only plain')).toMatchObject({ code: 0 });
  expect(await runHere(nodes.folder, 'backup', 'old.backup', '--config', 'n1.json')).toMatchObject({ code: 0 });
  await nodes.configure('new', ['m1']);
  expect(await runHere(nodes.folder, 'restore', 'old.backup', '--config', 'm1.json')).toMatchObject({ code: 0 });
  expect(readFileSync(join(nodes.folder, 'm1/coordinator.json'), 'utf8')).toContain('"raft"');
  nodes.start('m1');
  expect(await nodes.ask('m1', { verb: 'schedules', limit: 9 })).toMatchObject({
    schedules: [{ task: { id: 'plain' } }],
  });
});
