import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { LocalClients } from '../../runtime/node/local-clients.js';
import { CHANGE_RELAY_ACTOR } from '../backup/change-relay.js';
import { SchedulerClient } from '../client/scheduler-client.js';
import { BACKENDS, testScheduler } from '../../tasks/open-schedulers.fixture.js';

const CALLERS = 20_000;
const TOMORROW = { delayMs: 86_400_000 };
const POLL = { timeout: 120_000 };

/** Counts the runs that the nodes in this process read. */
function countReads(): () => number {
  const ask = vi.spyOn(SchedulerClient.prototype, 'ask');
  onTestFinished(() => ask.mockRestore());
  return () => ask.mock.calls.filter(([{ type }]) => type === 'show').length;
}

describe.each(BACKENDS)('%s', (_backend, settings) => {
  async function started() {
    const { scheduler } = testScheduler(await settings());
    const echo = scheduler.handle('echo', (input: unknown) => input);
    await scheduler.start();
    return echo;
  }

  it('20,000 waiting callers cause one read each, and none while they wait or when a run ends', async () => {
    const echo = await started();
    const runs = await echo.submitMany(Array(CALLERS).fill(null), TOMORROW);
    const reads = countReads();
    const results = runs.map((run) => run.result().catch(({ name }: Error) => name));
    await expect.poll(reads, POLL).toBeGreaterThanOrEqual(CALLERS);
    await sleep(2_500);
    await runs[7]!.cancel();
    expect(await results[7]).toBe('TaskFailed');
    expect(await (await echo.submit('new')).result()).toBe('new');
    expect(reads()).toBe(CALLERS);
  }, 180_000);

  it('a new run with a key needs no read, and a duplicate gets its result too', async () => {
    const echo = await started();
    await (await echo.submit('opens the watch')).result();
    const reads = countReads();
    expect(await (await echo.submit('first', { key: 'k' })).result()).toBe('first');
    expect(reads()).toBe(0);
    expect(await (await echo.submit('second', { key: 'k' })).result()).toBe('first');
  });

  it('a result arrives although the watch broke instead of reporting it', async () => {
    const run = await (await started()).submit(null, TOMORROW);
    const reads = countReads();
    const result = run.result().catch(({ name }: Error) => name);
    await expect.poll(reads, POLL).toBe(1);
    await run.state();
    const { take } = LocalClients.prototype;
    const broken = vi.spyOn(LocalClients.prototype, 'take').mockImplementation(function (this: LocalClients, envelope) {
      const isEvent = envelope.from.endsWith(CHANGE_RELAY_ACTOR) && envelope.message.type === 'watch-events';
      return take.call(
        this,
        isEvent ? { ...envelope, message: { type: 'watch-ended', error: 'compacted' } } : envelope,
      );
    });
    onTestFinished(() => broken.mockRestore());
    await run.cancel();
    expect(await result).toBe('TaskFailed');
  });

  it('each caller gets its own copy of a result, even if the copies exceed the buffers', async () => {
    const value = { text: 'x'.repeat(60_000) };
    const run = await (await started()).submit(value, { delayMs: 200 });
    const results = await Promise.all(Array.from({ length: 300 }, () => run.result()));
    expect(new Set(results).size).toBe(300);
    expect(results).toEqual(Array(300).fill(value));
  });
});

it('a read from before a run existed does not answer a later caller', async () => {
  const { scheduler } = testScheduler();
  await scheduler.start();
  const { ask } = SchedulerClient.prototype;
  let release: (() => void) | undefined;
  const delayed = vi.spyOn(SchedulerClient.prototype, 'ask').mockImplementationOnce(async function (
    this: SchedulerClient,
    request,
  ) {
    const reply = await ask.call(this, request);
    return new Promise((resolve) => (release = () => resolve(reply)));
  });
  onTestFinished(() => delayed.mockRestore());
  const early = scheduler.run('late~k').result().catch(String);
  await vi.waitUntil(() => release, POLL);
  const run = await scheduler.task('late').submit(null, { key: 'k' });
  const late = run.result().catch(String);
  release!();
  expect(await early).toContain(`there is no run ${run.id}`);
  await run.cancel();
  expect(await late).toContain('was cancelled');
});
