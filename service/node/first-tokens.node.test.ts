import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runHere } from '../../cli/command-line.fixture.js';
import { embeddedNode } from '../../tasks/embedded/embedded-node.fixture.js';
import { testScheduler } from '../../tasks/open-schedulers.fixture.js';
import type { Scheduler } from '../../tasks/scheduler.js';

const RAFT = {
  coordinator: 'raft',
  coordinatorOptions: { electionTimeoutMs: { min: 60, max: 90 }, heartbeatMs: 30, checkDisk: false },
};

/** Starts the scheduler, and returns the fencing tokens of three runs. */
async function tokensOf(scheduler: Scheduler): Promise<number[]> {
  const task = scheduler.handle('token', (_input: null, { fencingToken }) => fencingToken);
  await scheduler.start();
  const tokenOfRun = async (): Promise<number> => (await task.submit(null)).result();
  return [await tokenOfRun(), await tokenOfRun(), await tokenOfRun()];
}

it.each([RAFT, { coordinator: 'lease', stores: ['n1'] }])(
  'a new cluster on $coordinator issues higher fencing tokens than the one that it replaces',
  async (fields) => {
    const earlier = await tokensOf(embeddedNode(fields).scheduler);
    const later = await tokensOf(embeddedNode(fields).scheduler);
    expect(Math.min(...later)).toBeGreaterThan(Math.max(...earlier));
  },
);

it('a second restore of one backup issues higher fencing tokens than the first', async () => {
  const { scheduler, folder } = embeddedNode(RAFT);
  await scheduler.start();
  await runHere(folder, 'backup', 'b', '--config', 'n1.json');
  await scheduler.close();
  const restoredTokens = async (): Promise<number[]> => {
    rmSync(join(folder, 'data'), { recursive: true });
    await runHere(folder, 'restore', 'b', '--config', 'n1.json');
    const restored = testScheduler({ config: join(folder, 'n1.json') }).scheduler;
    return tokensOf(restored).finally(() => restored.close());
  };
  const earlier = await restoredTokens();
  expect(Math.min(...(await restoredTokens()))).toBeGreaterThan(Math.max(...earlier));
});
