import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { inThread, Snooze, type Handler } from './index.js';
import { temporaryFolder, testScheduler } from './open-schedulers.fixture.js';

const ONCE = { retry: { maxAttempts: 1 } };

const poll: Handler<null, number> = (_input, { checkpoint, progress, attempt }) => {
  if (checkpoint === 3) return attempt;
  progress(Number(checkpoint ?? 0) + 1);
  throw new Snooze({ ms: 1 });
};

function settingsOf(fields: object): object {
  const config = join(temporaryFolder(), 'n1.json');
  const coordinatorOptions = { electionTimeoutMs: { min: 60, max: 90 }, heartbeatMs: 30, checkDisk: false };
  const node = { cluster: 'c', node: 'n1', listen: '127.0.0.1:0', dataDirectory: 'data' };
  writeFileSync(config, JSON.stringify({ ...node, coordinator: 'raft', coordinatorOptions, ...fields }));
  return { config };
}

it.each([
  { coordinator: 'raft', fields: {} },
  { coordinator: 'gossip', fields: { coordinator: 'gossip', coordinatorOptions: null } },
])('a snooze spends no attempt and is not reported as a failure on $coordinator', async ({ fields }) => {
  const { scheduler, warnings } = testScheduler(settingsOf(fields));
  const events: string[] = [];
  for (const event of ['completed', 'retrying', 'failed'] as const) scheduler.on(event, () => events.push(event));
  const task = scheduler.handle('poll', poll, { ...ONCE, leaseMs: 60_000 });
  await scheduler.start();
  expect(await (await task.submit(null)).result()).toBe(1);
  expect([events, warnings.filter(({ event }) => event.startsWith('attempt'))]).toEqual([['completed'], []]);
});

it('a step and a function in a thread can snooze, by throwing or by returning', async () => {
  const module = join(temporaryFolder(), 'poll.mjs');
  const snooze = pathToFileURL('dist/service/executors/function/snooze.js').href;
  writeFileSync(
    module,
    `import { Snooze } from '${snooze}';
     export const poll = (_input, { checkpoint, progress }) => checkpoint ?? (progress('again'), new Snooze({ ms: 0 }));`,
  );
  const { scheduler } = testScheduler();
  const threaded = scheduler.handle('poll', inThread(module, 'poll'), ONCE);
  const flow = scheduler.workflow('flow').step('poll', [], (input, _before, context) => poll(input, context), ONCE);
  await scheduler.start();
  expect(await (await threaded.submit(null)).result()).toBe('again');
  expect(await (await flow.submit(null)).result()).toEqual({ poll: 1 });
});

it.each(['pause', 'remove'] as const)(
  'a snoozing run has started, so schedules.%s does not cancel it',
  async (change) => {
    const { scheduler } = testScheduler();
    const task = scheduler.handle('poll', (_input: null, { progress }) => {
      progress('started');
      throw new Snooze({ ms: 3_600_000 });
    });
    await scheduler.start();
    await task.schedule('often', { cron: '* * * * * *' }, null);
    const lastRun = async () => scheduler.run((await scheduler.schedules.get('often'))?.lastRunId ?? 'none');
    await expect.poll(async () => (await lastRun()).progress(), { timeout: 20_000 }).toBeDefined();
    const run = await lastRun();
    await expect.poll(() => run.state(), { timeout: 20_000 }).toBe('PENDING');
    await scheduler.schedules[change]('often');
    expect(await run.state()).toBe('PENDING');
  },
);

it.each([{ ms: -1 }, { ms: NaN }, { ms: '5s' }, { ms: 1e12 }, 5_000, undefined])('rejects the delay %j', (delay) => {
  expect(() => new Snooze(delay as never)).toThrow(RangeError);
});
