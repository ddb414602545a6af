import { expect, test } from 'vitest';
import type { Effect } from '../../testing/durable/options.js';
import { DAY_MS, delay, fail, ONCE, trialOf } from '../../testing/durable/trial.fixture.js';
import { runTrial } from '../../testing/durable/trial.js';
import { retriedJournal } from '../../service/journal/retried-journal.js';
import type { DurableContext, DurableStepOptions, StepContext } from './context.js';
import { TestJournal } from './port.fixture.js';

/** Returns a version of `run.step` whose compensation is an effect. */
function sagaOf(run: DurableContext, effect: Effect) {
  return (name: string, work: (context: StepContext) => unknown = () => name, options: DurableStepOptions = ONCE) =>
    run.step(name, work, { undo: (result) => effect(`undo ${name}: ${String(result)}`), ...options });
}

test('a failure compensates in reverse order, except for steps that threw or never started', async () => {
  const { outcome } = await trialOf(async (run, effect) => {
    const step = sagaOf(run, effect);
    await Promise.all([step('slow', () => delay(10).then(() => 'slow')), step('fast')]);
    await step('timed out', ({ signal }) => delay(50, signal), { ...ONCE, timeoutMs: 5 }).catch(() => undefined);
    await step('threw', () => fail('declined')).finally(() => void step('never started'));
  });
  expect(outcome).toMatchObject({ state: 'FAILED', reason: 'step "threw": declined', undo: 'UNDONE' });
  expect(outcome.effects).toEqual(['undo timed out: undefined', 'undo slow: slow', 'undo fast: fast']);
});

test.each([
  ['its first attempt', 'before write 1', ['undo a: undefined']],
  ['its backoff', 'after write 1', []],
  ['its retry', 'before write 3', ['undo a: undefined']],
] as const)(
  'a failed step whose worker crashed in %s is compensated only if in doubt',
  async (_when, crash, effects) => {
    const options = { retry: { maxAttempts: 2, initialMs: DAY_MS } };
    const { outcome } = await trialOf((run, effect) => sagaOf(run, effect)('a', () => fail('no'), options), {
      crashes: [crash],
    });
    expect(outcome.effects).toEqual(effects);
  },
);

test('a cancellation aborts steps and children, waits for them, and then compensates', async () => {
  const { outcome } = await runTrial(
    (scheduler, effect) => {
      const child = scheduler.durable('child', async (_input: null, run: DurableContext) => {
        await run.step('book', () => 1, { undo: () => delay(DAY_MS / 10_000).then(() => effect('undo in the child')) });
        await run.waitFor('never');
      });
      return scheduler.durable('main', async (_input: null, run: DurableContext) => {
        const step = sagaOf(run, effect);
        await step('first');
        try {
          await Promise.all([
            run.call('child', child, null),
            step('obeys', ({ signal }) => delay(1_000, signal)),
            step('finishes', () => delay(1_000).then(() => 'late')),
          ]);
        } finally {
          effect('the function was resumed');
        }
      });
    },
    { cancelAtMs: 100 },
  );
  expect(outcome).toMatchObject({ state: 'CANCELLED', reason: 'cancelled by the test', undo: 'UNDONE' });
  expect(outcome.effects).toEqual([
    'undo in the child',
    'undo finishes: late',
    'undo obeys: undefined',
    'undo first: first',
  ]);
});

test('a compensation inherits the retries, has its own key, and stops the earlier ones if it fails', async () => {
  const { outcome } = await trialOf(async (run, effect) => {
    await sagaOf(run, effect)('a');
    const undo = (_result: unknown, { idempotencyKey }: StepContext) => (effect(idempotencyKey), fail('down'));
    await run.step('b', () => 1, { undo, retry: { maxAttempts: 2, initialMs: DAY_MS } });
    fail('out of stock');
  });
  expect(outcome).toMatchObject({ state: 'FAILED', reason: 'out of stock', undo: 'UNDO_FAILED' });
  expect(outcome.effects).toEqual(['main=test+b+undo', 'main=test+b+undo']);
});

test('a step that outlasts the grace period is compensated, but the compensation counts as failed', async () => {
  const { outcome } = await trialOf((run, effect) => sagaOf(run, effect)('stuck', () => delay(DAY_MS)), {
    cancelAtMs: 1,
  });
  expect(outcome).toMatchObject({ state: 'CANCELLED', undo: 'UNDO_FAILED', effects: ['undo stuck: undefined'] });
});

test('a function that returns aborts the losers of a race, and compensates nothing', async () => {
  const { outcome, problem } = await runTrial((scheduler, effect) => {
    const slow = scheduler.handle('slow', (_input: null, { signal }: StepContext) =>
      delay(1_000, signal).catch(() => effect('child aborted')),
    );
    return scheduler.durable('main', (_input: null, run: DurableContext) =>
      Promise.race([
        run.call('child', slow, null),
        sagaOf(run, effect)('step', ({ signal }) => delay(1_000, signal).catch(() => effect('step aborted'))),
        run.sleep('deadline', { ms: 10 }).then(() => 'too late'),
      ]),
    );
  }, {});
  expect(problem).toBeUndefined();
  expect(outcome).toMatchObject({ result: 'too late', undo: undefined, effects: ['step aborted', 'child aborted'] });
});

test('a resumed compensation repeats the one that failed, and those whose steps were still running', async () => {
  const journal = new TestJournal();
  const effects: string[] = [];
  let isDown = true;
  const durable = async (run: DurableContext) => {
    const step = sagaOf(run, (effect) => effects.push(effect) > 0);
    await step('first');
    await run.step('failing', () => 1, { ...ONCE, undo: () => (isDown ? fail('down') : effects.push('undo failing')) });
    await step('done');
    await step('stuck');
  };
  const ended = { type: 'ended', kind: 'step', atMs: 0 } as const;
  const error = { name: 'TimeoutError', message: 'timed out' };
  journal.records.push(...['first', 'failing', 'done'].map((step) => ({ ...ended, step, value: 1 })));
  journal.records.push({ ...ended, step: 'stuck', error, mayHaveHappened: true, isStillRunning: true });
  expect(await journal.execute(durable)).toMatchObject({ type: 'failed', undo: { state: 'UNDO_FAILED' } });
  expect(effects.splice(0)).toEqual(['undo stuck: undefined', 'undo done: 1']);

  isDown = false;
  journal.records.push({ type: 'undo-resumed', runId: 'retry' });
  for (let replay = 0; replay < 2; replay++)
    expect(await journal.execute(durable)).toMatchObject({ type: 'failed', undo: { state: 'UNDONE' } });
  expect(effects).toEqual(['undo stuck: undefined', 'undo failing', 'undo first: 1']);
});

test('a child that has timed out is compensated', async () => {
  const { outcome } = await runTrial((scheduler, effect) => {
    const slow = scheduler.handle('slow', (_input: null) => delay(50), { ...ONCE, timeoutMs: 5 });
    return scheduler.durable('main', (_input: null, run: DurableContext) =>
      run.call('slow', slow, null, { undo: () => effect('undo slow') }),
    );
  }, {});
  expect(outcome).toMatchObject({ state: 'FAILED', effects: ['undo slow'] });
});

test.each([
  ['failed', false],
  ['paused', true],
])('a retry whose new input skips a patch is %s (a step may have started: %s)', async (type, isResumed) => {
  const first = new TestJournal();
  await first.execute((run) => run.patched('p') && run.step('book', () => fail('down'), ONCE));
  const records = retriedJournal(first.records, 'run') as typeof first.records;
  const retry = new TestJournal().execute(
    (run) => run.step('old', () => 1),
    { records, isResumed },
    { hasNewInput: true },
  );
  expect(await retry).toMatchObject({ type, reason: expect.stringContaining('patch "p"') });
});

test.each([
  ['failed', 'skips the patch', (run: DurableContext) => run.step('old', () => 1)],
  [
    'paused',
    'passes the patch, and throws while a step runs',
    (run: DurableContext) => run.patched('p') && Promise.all([run.step('book', () => delay(5)), fail('invalid')]),
  ],
])('a retry that lacks a patch is %s if a lost execution %s', async (type, _, body) => {
  const first = new TestJournal();
  await first.execute((run) => run.patched('p') && run.step('book', () => fail('down'), ONCE));
  const retry = new TestJournal();
  retry.records.push(...(retriedJournal(first.records, 'run') as typeof first.records));
  await retry.execute(body, {}, { hasNewInput: true });
  retry.records.length = retry.records.findIndex((record) => record.type === 'stopped') + 1;
  expect(await retry.execute((run) => run.step('old', () => 1), {}, { hasNewInput: true })).toMatchObject({ type });
});
