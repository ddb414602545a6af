import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { runHere } from '../../cli/command-line.fixture.js';
import { createCalendar } from '../../runtime/node/index.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import { NEWEST_VERSION } from '../../scheduler/model/cluster-versions.js';
import { parseSource } from '../parsing/source-text.js';
import { readDefinitions } from '../../scheduler/index.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';

let nodes: NodeProcesses;
beforeEach(() => void (nodes = new NodeProcesses()));
afterEach(() => nodes.remove());

const WAIT = { timeout: 60_000, interval: 200 };
const FOUNDERS = ['n1', 'n2', 'n3'];
const ALL = [...FOUNDERS, 'n4'];
const TEXT = "tasks: [{ id: quick, schedule: now, run: { shell: 'true' } }]";
const [quick] = readDefinitions('tasks.yaml', parseSource('tasks.yaml', TEXT), createCalendar()).tasks as [
  TaskDefinition,
];

it('a member that has lost its disk reports it and stops voting, and is replaced while the others serve', async () => {
  await nodes.configure('shop', ALL, { members: FOUNDERS });
  nodes.start(...ALL);
  await nodes.ask('n1', { verb: 'submit', submissionId: 'before', task: quick });
  await nodes.end('n4');
  await expect.poll(() => FOUNDERS.every((node) => nodes.said(node).includes('peer-connected'))).toBe(true);
  await expect.poll(() => nodes.ask('n1', { verb: 'status' }), WAIT).toMatchObject({ version: NEWEST_VERSION });
  await nodes.end('n3');
  rmSync(join(nodes.folder, 'n3'), { recursive: true });
  nodes.start('n3', 'n4');
  await expect.poll(() => nodes.said('n3'), { timeout: 60_000 }).toContain('"message":"disk-lost"');
  const status = await runHere(nodes.folder, 'status', '--config', 'n3.json');
  expect([status.code, status.stderr]).toEqual([1, expect.stringContaining('orrery member replace n3 NEW')]);
  const asked = await runHere(nodes.folder, 'task', 'list', '--config', 'n3.json');
  expect([asked.code, asked.stderr]).toEqual([1, expect.stringContaining('has lost its disk')]);
  const diskProblems = [{ node: 'n3', problem: 'disk-lost' }];
  for (const node of ['n1', 'n2']) {
    await expect.poll(() => nodes.ask(node, { verb: 'status' }), WAIT).toMatchObject({ diskProblems });
    const { stdout, stderr } = await runHere(nodes.folder, 'status', '--config', `${node}.json`);
    expect(stdout).toMatch(/n3 +\S+ +\S+ +reachable, has lost its disk/);
    expect(stderr).toContain('orrery member replace n3 NEW');
  }
  const removal = await runHere(nodes.folder, 'member', 'remove', 'n2', '--config', 'n1.json');
  expect([removal.code, removal.stderr]).toEqual([1, expect.stringContaining('n3 has lost its disk')]);
  // The new node may start more slowly than n3 did.
  const statusOfNewcomer = async (): Promise<string> =>
    (await runHere(nodes.folder, 'status', '--config', 'n4.json')).stderr;
  await expect.poll(statusOfNewcomer, { timeout: 60_000 }).toContain('n4 is not a member of its cluster');
  await nodes.end('n3');

  let isOver = false;
  const submissions = (async () => {
    for (let n = 0; !isOver; n++) {
      const response = await nodes.ask('n1', { verb: 'submit', submissionId: `during-${n}`, task: quick });
      expect(response).toMatchObject({ type: 'accepted' });
    }
  })();
  const replaced = await runHere(nodes.folder, 'member', 'replace', 'n3', 'n4', '--config', 'n2.json');
  expect(replaced).toMatchObject({ code: 0, stdout: 'members are now n1, n2, n4\n' });
  isOver = true;
  await submissions;

  // The new member has a vote: it forms a majority with one old member. It also has the data written before it joined.
  await nodes.end('n1');
  expect(await nodes.ask('n4', { verb: 'submit', submissionId: 'after', task: quick })).toMatchObject({
    type: 'accepted',
  });
  await expect
    .poll(() => nodes.ask('n4', { verb: 'show', executionId: 'quick=before' }))
    .toMatchObject({ execution: { state: 'SUCCEEDED' } });
  nodes.start('n1');
  await nodes.ask('n1', { verb: 'list', limit: 1 });
  expect((await runHere(nodes.folder, 'status', '--config', 'n1.json')).stdout).toMatch(/n3 +\S+ +- +not a member\n/);
}, 200_000);

it('a founder without the backup of the others does not start an empty cluster, and reports the problem', async () => {
  await nodes.configure('old', ['n1']);
  nodes.start('n1');
  await nodes.ask('n1', { verb: 'submit', submissionId: 'before', task: quick });
  await runHere(nodes.folder, 'backup', 'a.backup', '--config', 'n1.json');
  await nodes.end('n1');
  const members = ['m1', 'm2', 'm3'];
  await nodes.configure('new', members);
  await runHere(nodes.folder, 'restore', 'a.backup', '--config', 'm1.json');
  nodes.start(...members);
  for (const node of ['m2', 'm3']) {
    await expect.poll(() => nodes.said(node), { timeout: 60_000 }).toContain('"message":"not-restored"');
    const { code, stderr } = await runHere(nodes.folder, 'status', '--config', `${node}.json`);
    expect([code, stderr]).toEqual([1, expect.stringContaining('run "orrery restore" there with the same file')]);
    await nodes.end(node);
    rmSync(join(nodes.folder, node), { recursive: true });
    expect(await runHere(nodes.folder, 'restore', 'a.backup', '--config', `${node}.json`)).toMatchObject({ code: 0 });
    nodes.start(node);
  }
  const shown = await nodes.ask('m1', { verb: 'show', executionId: 'quick=before' });
  expect(shown).toMatchObject({ execution: { executionId: 'quick=before' } });
}, 200_000);

it('an only founder with an empty disk waits for its peers, and does not found a second cluster', async () => {
  await nodes.configure('shop', ['n1', 'n2'], { members: ['n1'] });
  const status = async (): Promise<string> => (await runHere(nodes.folder, 'status', '--config', 'n1.json')).stderr;
  nodes.start('n1');
  await expect.poll(status, WAIT).toContain('waits until all its peers');
  nodes.start('n2');
  await nodes.ask('n1', { verb: 'submit', submissionId: 'before', task: quick });
  await expect
    .poll(async () => (await runHere(nodes.folder, 'member', 'add', 'n2', '--config', 'n1.json')).code, WAIT)
    .toBe(0);
  await Promise.all([nodes.end('n1'), nodes.end('n2')]);
  rmSync(join(nodes.folder, 'n1'), { recursive: true });
  nodes.start('n1');
  await expect.poll(status, WAIT).toContain('waits until all its peers');
  nodes.start('n2');
  await expect.poll(status, WAIT).toContain('n1 has lost its disk');
}, 200_000);

it('founders that have all lost their disks do not found a second cluster', async () => {
  await nodes.configure('shop', ['n1', 'n2', 'n3'], { members: ['n1', 'n2'] });
  nodes.start('n1', 'n2', 'n3');
  await nodes.ask('n2', { verb: 'submit', submissionId: 'before', task: quick });
  await expect
    .poll(async () => (await runHere(nodes.folder, 'member', 'add', 'n3', '--config', 'n1.json')).code, WAIT)
    .toBe(0);
  for (const node of ['n1', 'n2']) {
    await nodes.end(node);
    rmSync(join(nodes.folder, node), { recursive: true });
  }
  nodes.start('n1', 'n2');
  const status = async (): Promise<string> => (await runHere(nodes.folder, 'status', '--config', 'n1.json')).stderr;
  await expect.poll(status, WAIT).toContain('waits until all its peers');
  await sleep(3_000);
  expect(await status()).toContain('waits until all its peers');
}, 200_000);

it('a node does not start if its configured founders have changed', async () => {
  await nodes.configure('shop', ['n1']);
  nodes.start('n1');
  await nodes.ask('n1', { verb: 'list', limit: 1 });
  await nodes.end('n1');
  await nodes.configure('shop', ['n1', 'n2']);
  const { code, stderr } = await nodes.orrery('node', '--config', 'n1.json');
  expect([code, stderr]).toEqual([
    2,
    expect.stringContaining('set "members: [n1]", and use "orrery member" to change'),
  ]);
}, 60_000);
