import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { inThread, Snooze, TaskRejected, type LogOptions, type Run, type RunLogLine } from '../index.js';
import { BACKENDS, temporaryFolder, testScheduler } from '../open-schedulers.fixture.js';

async function linesOf(run: Run<unknown>, options?: LogOptions): Promise<RunLogLine[]> {
  const lines: RunLogLine[] = [];
  for await (const line of run.logs(options)) lines.push(line);
  return lines;
}

const texts = (lines: readonly RunLogLine[]): string[] => lines.map(({ text }) => text);

describe.each(BACKENDS)('%s', (_name, settings) => {
  test('the log of a finished run has the lines of every attempt, step and thread', async () => {
    const { scheduler } = testScheduler(await settings());
    const module = join(temporaryFolder(), 'steps.mjs');
    writeFileSync(module, `export const threaded = (_input, _before, { log }) => log.warn('100%s', '%d');`);
    let calls = 0;
    const flaky = scheduler.handle(
      'flaky',
      (_input, { log }) => {
        log.info('call %d\nof', ++calls, { run: 1 });
        if (calls === 1) throw new Error('not yet');
        return calls === 2 ? new Snooze({ ms: 0 }) : null;
      },
      { retry: { initialMs: 1 } },
    );
    const flow = scheduler
      .workflow('flow')
      .step('first', [], (_input, _before, { log }) => log.error('\u001b[2J\0'))
      .step('second', ['first'], inThread(module, 'threaded'));
    await scheduler.start();
    const [run, flowRun] = [await flaky.submit(null), await flow.submit(null)];
    await Promise.all([run.result(), flowRun.result()]);

    expect((await linesOf(run)).map(({ attempt, text }) => `${attempt} ${text}`)).toEqual([
      '1 call 1',
      '1 of { run: 1 }',
      '2 call 2',
      '2 of { run: 1 }',
      '2 call 3',
      '2 of { run: 1 }',
    ]);
    expect(texts(await linesOf(run, { attempt: 1 }))).toEqual(['call 1', 'of { run: 1 }']);
    expect(await linesOf(run, { tail: 1 })).toMatchObject([{ text: 'of { run: 1 }', omittedBefore: 5 }]);
    expect(await linesOf(flowRun)).toMatchObject([
      { step: 'first', stream: 'error', text: '\u001b[2J\0' },
      { step: 'second', stream: 'warn', text: '100%d' },
    ]);
    expect(texts(await linesOf(flowRun, { step: 'second' }))).toEqual(['100%d']);
    await expect(linesOf(scheduler.run('flaky=unknown'))).rejects.toThrow(TaskRejected);
  });

  test('following yields the lines of a running attempt, and those that it writes while it is cancelled', async () => {
    const { scheduler } = testScheduler(await settings());
    const hung = scheduler.handle('hung', async (_input, { log, signal }) => {
      log.info('started');
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      log.info('stopped');
    });
    await scheduler.start();
    const run = await hung.submit(null);
    const seen: string[] = [];
    for await (const { text } of run.logs({ follow: true })) {
      if (seen.push(text) > 1) continue;
      const quiet = run.logs({ follow: true });
      await quiet.next();
      expect(await Promise.all([quiet.next(), quiet.return()])).toMatchObject([{ done: true }, { done: true }]);
      await run.cancel();
      await expect.poll(async () => (await linesOf(run)).length, { timeout: 30_000 }).toBe(2);
    }
    expect(seen).toEqual(['started', 'stopped']);
  });

  test('a long log keeps its head and its tail, and counts the lines in between', async () => {
    const { scheduler } = testScheduler(await settings());
    const chatty = scheduler.handle('chatty', (_input, { log }) => {
      for (let line = 0; line < 3_000; line++) log.info(String(line).padEnd(1_000));
    });
    await scheduler.start();
    const run = await chatty.submit(null);
    const lines = await linesOf(run, { follow: true });
    expect(lines.length).toBeLessThan(1_100);
    expect(lines.filter(({ omittedBefore }) => omittedBefore > 0)).toMatchObject([
      { omittedBefore: 3_000 - lines.length },
    ]);
    expect([lines[0], lines.at(-1)].map((line) => Number(line!.text))).toEqual([0, 2_999]);
  });
});

test('a log outlives the process that wrote it', async () => {
  const folder = temporaryFolder();
  const { scheduler } = testScheduler({ folder });
  const greet = scheduler.handle('greet', (_input, { log }) => log.info('hello'));
  await scheduler.start();
  const run = await greet.submit(null);
  await run.result();
  await scheduler.close();
  const { scheduler: restarted } = testScheduler({ folder });
  await restarted.start();
  expect(texts(await linesOf(restarted.run(run.id)))).toEqual(['hello']);
});
