import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';
import type { RunRecord } from '../../scheduler/model/index.js';

const WAIT = { timeout: 120_000, interval: 200 };

it('SIGHUP applies a changed definitions file, and an invalid file changes nothing', async () => {
  const nodes = new NodeProcesses();
  onTestFinished(() => nodes.remove());
  const write = (ids: string, cron: string): void =>
    writeFileSync(
      join(nodes.folder, 'tasks.json'),
      JSON.stringify({ tasks: ids.split(' ').map((id) => ({ id, schedule: { cron }, run: { shell: 'true' } })) }),
    );
  const applied = () => nodes.ask('n1', { verb: 'schedules', limit: 10 });
  await nodes.configure('declared', ['n1'], { tasks: { file: 'tasks.json', prune: true } });
  write('old', '0 0 1 1 *');
  nodes.start('n1');
  await expect.poll(applied, WAIT).toMatchObject({ schedules: [{ task: { id: 'old' } }] });

  write('new', 'sometimes');
  nodes.signal('n1', 'SIGHUP');
  await expect.poll(() => nodes.said('n1'), WAIT).toMatch(/configuration-not-taken.*tasks\[0\]\.schedule\.cron/);
  expect(await applied()).toMatchObject({ schedules: [{ task: { id: 'old' } }] });

  write('new', '0 0 2 1 *');
  nodes.signal('n1', 'SIGHUP');
  await expect.poll(applied, WAIT).toMatchObject({ schedules: [{ task: { id: 'new' } }] });

  await nodes.ask('n1', { verb: 'change-schedule', taskId: 'new', change: 'remove' });
  write('new other', '0 0 2 1 *');
  nodes.signal('n1', 'SIGHUP');
  await expect.poll(applied, WAIT).toMatchObject({ schedules: [{ task: { id: 'other' } }] });

  const waiting = async (): Promise<unknown> => {
    const { open } = (await nodes.ask('n1', { verb: 'list', task: 'later', limit: 10 })) as { open: RunRecord[] };
    return open.map(({ task }) => task.executor);
  };
  // An edit replaces the waiting run, also across a restart, and also if it reverts an earlier edit.
  for (const [index, shell] of ['true', 'false', 'true', 'false'].entries()) {
    const tasks = [{ id: 'later', schedule: { delay: '1h' }, run: { shell } }];
    writeFileSync(join(nodes.folder, 'tasks.json'), JSON.stringify({ tasks }));
    if (index === 1) await nodes.end('n1').then(() => nodes.start('n1'));
    else nodes.signal('n1', 'SIGHUP');
    await expect.poll(waiting, { ...WAIT, timeout: 30_000 }).toMatchObject([{ command: shell }]);
    await expect.poll(applied, WAIT).toMatchObject({ schedules: [] });
  }
  write('other', '0 0 2 1 *');
  nodes.signal('n1', 'SIGHUP');
  await expect.poll(() => nodes.said('n1'), WAIT).toMatch(/earlier-definition-waits.*task cancel later=definition-/);
});

it('a node with an older definitions file does not cancel the run of a newer one', async () => {
  const nodes = new NodeProcesses();
  onTestFinished(() => nodes.remove());
  const runs = async (): Promise<string[]> => {
    const listed = await nodes.ask('n1', { verb: 'list', task: 'once', limit: 10 });
    const { open, done } = listed as Record<'open' | 'done', RunRecord[]>;
    return [...open, ...done].map(({ state }) => state);
  };
  const write = (schedule: unknown): void =>
    writeFileSync(
      join(nodes.folder, 'tasks.json'),
      JSON.stringify({ tasks: [{ id: 'once', schedule, run: { shell: 'true' } }] }),
    );
  await nodes.configure('declared', ['n1'], { tasks: { file: 'tasks.json' } });
  write('now');
  nodes.start('n1');
  await expect.poll(runs, WAIT).toEqual(['SUCCEEDED']);
  for (const [index, schedule] of [{ delay: '1h' }, 'now', { delay: '1h' }].entries()) {
    write(schedule);
    nodes.signal('n1', 'SIGHUP');
    await expect.poll(() => nodes.said('n1').split('definitions-submitted').length, WAIT).toBe(index + 3);
    expect(await runs()).toEqual(['PENDING', 'SUCCEEDED']);
  }

  // Once the replacement has run, the file that it replaced starts nothing.
  write({ delay: '1s' });
  nodes.signal('n1', 'SIGHUP');
  const ended = ['SUCCEEDED', 'CANCELLED', 'SUCCEEDED'];
  await expect.poll(runs, WAIT).toEqual(ended);
  write({ delay: '1h' });
  nodes.signal('n1', 'SIGHUP');
  await expect.poll(() => nodes.said('n1').split('definitions-submitted').length, WAIT).toBe(7);
  expect(await runs()).toEqual(ended);
});
