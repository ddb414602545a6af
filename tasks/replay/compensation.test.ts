import { expect, test } from 'vitest';
import { FORMAT_15 } from '../../service/journal/records.js';
import type { Effect } from '../../testing/durable/options.js';
import { DAY_MS, delay, fail, ONCE, trialOf } from '../../testing/durable/trial.fixture.js';
import { runTrial } from '../../testing/durable/trial.js';
import { PermanentFailure } from '../errors.js';
import type { DurableContext, DurableStepOptions, StepContext } from './context.js';
import { TestJournal } from './port.fixture.js';

/** Returns a version of `run.step` whose compensation is an effect. */
function sagaOf(run: DurableContext, effect: Effect) {
  return (name: string, work: (context: StepContext) => unknown = () => name, options: DurableStepOptions = ONCE) =>
    run.step(name, work, { undo: (result) => effect(`undo ${name}: ${String(result)}`), ...options });
}

test('a failure compensates in reverse order, except for steps that deny an effect or never started', async () => {
  const { outcome } = await trialOf(async (run, effect) => {
    const step = sagaOf(run, effect);
    await Promise.all([step('slow', () => delay(10).then(() => 'slow')), step('fast')]);
    await step('timed out', ({ signal }) => delay(50, signal), { ...ONCE, timeoutMs: 5 }).catch(() => undefined);
    await step('denied', () => Promise.reject(new PermanentFailure('no'))).catch(() => undefined);
    await step('threw', () => fail('declined')).finally(() => void step('never started'));
  });
  expect(outcome).toMatchObject({ state: 'FAILED', reason: 'step "threw": declined', undo: 'UNDONE' });
  expect(outcome.effects).toEqual([
    // The function has caught this failure, so it was compensated before the next step.
    'undo timed out: undefined',
    'undo threw: undefined',
    'undo slow: slow',
    'undo fast: fast',
  ]);
});

test.each([
  ['nothing', 0, [], []],
  ['another error', 1, [], ['undo a: undefined']],
  ['a crash', 0, ['before write 2'], ['undo a: undefined']],
] as const)(
  'a step that throws PermanentFailure after %s is compensated only if in doubt',
  async (_what, errors, crashes, effects) => {
    const work = ({ attempt }: StepContext) =>
      attempt <= errors ? fail('refused', { code: 'ECONNREFUSED' }) : Promise.reject(new PermanentFailure('no'));
    const options = { retry: { maxAttempts: 2, initialMs: DAY_MS } };
    const { outcome } = await trialOf((run, effect) => sagaOf(run, effect)('a', work, options), { crashes });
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
            step('obeys', ({ signal }) => delay(50_000, signal)),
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
    'undo obeys: undefined',
    'undo finishes: late',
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
  expect(outcome).toMatchObject({ state: 'FAILED', undo: 'UNDO_FAILED', effects: ['undo stuck: undefined'] });
});

test('a function that returns aborts the losers of a race', async () => {
  const { outcome, problem } = await runTrial((scheduler, effect) => {
    const slow = scheduler.handle('slow', (_input: null, { signal }: StepContext) =>
      delay(1_000, signal).catch(() => effect('child aborted')),
    );
    return scheduler.durable('main', (_input: null, run: DurableContext) =>
      Promise.race([
        run.call('child', slow, null),
        run.step('step', ({ signal }) => delay(1_000, signal).catch(() => effect('step aborted'))),
        run.sleep('deadline', { ms: 10 }).then(() => 'too late'),
      ]),
    );
  }, {});
  expect(problem).toBeUndefined();
  expect(outcome).toMatchObject({ state: 'FAILED', undo: undefined, effects: ['step aborted', 'child aborted'] });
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
    expect(await journal.execute(durable, { nowMs: () => 2_000 })).toMatchObject({
      type: 'failed',
      undo: { state: 'UNDONE' },
    });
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

test('the result of a compensation is dropped, even if it cannot be stored', async () => {
  const { outcome } = await trialOf(async (run, effect) => {
    await sagaOf(run, effect)('charge');
    await run.step('reserve', () => 1, { undo: () => new Response('released') });
    fail('no stock');
  });
  expect(outcome).toMatchObject({ undo: 'UNDONE', effects: ['undo charge: charge'] });
});

test('a worker of 0.5.0 pauses before a compensation in a run that goes on, and at version 14 before no other', async () => {
  const recordsOf = async (catches: boolean): Promise<string[]> => {
    const journal = new TestJournal();
    const order = (run: DurableContext) =>
      run
        .step('charge', () => Promise.reject({ status: 402 }), { ...ONCE, undo: () => 0 })
        .catch(() => (catches ? run.step('backup', () => 1) : fail('no')));
    await journal.execute(order, { isClusterOld: true });
    const shown = journal.records.filter((record) => record.type === 'patch' || record.type === 'ended');
    return shown.map((record) => (record.type === 'patch' ? record.name : record.kind));
  };
  // That release pauses at a patch that its function has not asked for.
  expect(await recordsOf(true)).toEqual(['step', FORMAT_15.name, 'undo', 'step']);
  expect(await recordsOf(false)).toEqual(['step', 'undo']);
});

test('a run that is cancelled between a signal and its first step names that signal', async () => {
  const journal = new TestJournal();
  const wait = { kind: 'signal', step: 'paid', atMs: 0 } as const;
  journal.records.push({ type: 'started', ...wait }, { type: 'ended', ...wait, value: 1, messageId: 'm' });
  const cancel = { id: 'cancel', sequence: 2, atMs: 0, body: { kind: 'cancel', reason: 'no' } } as const;
  const order = (run: DurableContext) => run.waitFor('paid').then(() => run.step('accept', () => 1, { undo: () => 1 }));
  const outcome = await journal.execute(order, { subscribe: (listener) => listener(cancel), isResumed: false });
  expect(outcome).toMatchObject({ type: 'cancelled', note: '; it has not read signal "paid"' });
});

test('a run that is cancelled while it records the start of that step names the signal too', async () => {
  const journal = new TestJournal();
  const [wait, step] = [
    { kind: 'signal', step: 'paid', atMs: 0 } as const,
    { kind: 'step', step: 'accept', atMs: 0 } as const,
  ];
  journal.records.push(
    { type: 'started', ...wait },
    { type: 'ended', ...wait, value: 1, messageId: 'm' },
    { type: 'started', ...step, hasUndo: true },
    { type: 'stopped', atMs: 0, cause: 'cancelled', reason: 'no' },
    { type: 'ended', ...step, error: { name: 'AbortError', message: 'no' }, attempts: 0, hadNoEffect: true },
  );
  const order = (run: DurableContext) => run.waitFor('paid').then(() => run.step('accept', () => 1, { undo: () => 1 }));
  expect(await journal.execute(order)).toMatchObject({ note: '; it has not read signal "paid"' });
});
