import { describe, expect, test, vi } from 'vitest';
import { checkCrashes } from '../../testing/durable/check-crashes.js';
import { checkDeploy } from '../../testing/durable/check-deploy.js';
import { defining, delay, fail, failureOf, ONCE, trialOf, type Body } from '../../testing/durable/trial.fixture.js';
import { PermanentFailure } from '../errors.js';
import type { DurableContext, StepContext } from './context.js';
import { TestJournal } from './port.fixture.js';

const slow = (run: DurableContext, name: string, ms = 50) => run.step(name, ({ signal }) => delay(ms, signal));

describe('a step with a single attempt', () => {
  const transfer: Body = (run, effect) =>
    run.step('transfer', () => effect('sent'), { ...ONCE, undo: (result) => effect(`checked ${String(result)}`) });

  test('has an unknown outcome after a crash, and is compensated', async () => {
    const { writes } = await trialOf(transfer);
    const { outcome } = await trialOf(transfer, { crashes: [`before write ${writes.length}`] });
    const reason = expect.stringContaining('may have had its effect');
    expect(outcome).toMatchObject({ state: 'FAILED', effects: ['sent', 'checked undefined'], reason });
  });

  test('is not repeated by a crash at any point', async () => {
    expect((await checkCrashes({ define: defining(transfer) })).undisturbed.effects).toEqual(['sent']);
  });

  test('still runs if its worker starts to close after the start was recorded', async () => {
    const [closing, journal, send] = [new AbortController(), new TestJournal(), vi.fn(() => 'sent')];
    const body = (run: DurableContext) => run.step('transfer', send, ONCE);
    const nowMs = () => (journal.records.length > 0 && closing.abort(), 1_000);
    await journal.execute(body, { closing: closing.signal, nowMs });
    expect([await journal.execute(body), send.mock.calls.length]).toEqual([{ type: 'returned', value: 'sent' }, 1]);
  });
});

test.each([1, 2])(
  'a step that is never handed over is not repeated after its attempt %i was interrupted',
  async (last) => {
    const [journal, stop, attempts] = [new TestJournal(), new AbortController(), [] as number[]];
    const charge = ({ attempt }: StepContext) =>
      Promise.resolve(attempts.push(attempt)).then(() => (attempt < last ? fail('busy') : stop.abort()));
    const body = (run: DurableContext) =>
      run
        .step('charge', charge, { retry: { never: ['handed-over'], immediately: ['Error'] } })
        .catch(({ name }: Error) => name);
    await journal.execute(body, { signal: stop.signal });
    expect([await journal.execute(body), attempts.length]).toEqual([
      { type: 'returned', value: 'OutcomeUnknown' },
      last,
    ]);
  },
);

test('an interrupted compensation is repeated only after its request has had time to arrive', async () => {
  const [journal, stop] = [new TestJournal(), new AbortController()];
  const undo = vi.fn(() => stop.abort());
  const body = (run: DurableContext) => run.step('charge', () => 1, { undo, ...ONCE }).then(() => fail('sold out'));
  const executeAt = (nowMs: number) => journal.execute(body, { nowMs: () => nowMs }, { abortGraceMs: 30_000 });
  await journal.execute(body, { signal: stop.signal });
  expect(await executeAt(2_000)).toMatchObject({ type: 'suspended', untilMs: 32_000 });
  expect(await executeAt(10_000)).toMatchObject({ type: 'suspended', untilMs: 32_000 });
  expect(undo).toHaveBeenCalledOnce();
  expect(await executeAt(32_000)).toMatchObject({ type: 'failed', undo: { state: 'UNDONE' } });
});

test.each([
  [1, new Error('in use')],
  [2, new Error('in use')],
  [1, new PermanentFailure('in use')],
  [2, new PermanentFailure('in use')],
])('the compensation waits for the interrupted attempt %i, although its repeat throws %s', async (last, error) => {
  const [journal, stop, undo] = [new TestJournal(), new AbortController(), vi.fn()];
  const charge = ({ attempt }: StepContext) =>
    stop.signal.aborted ? Promise.reject(error) : attempt < last ? fail('busy') : stop.abort();
  const body = (run: DurableContext) =>
    run.step('charge', charge, { undo, retry: { maxAttempts: 3, immediately: ['Error'] } });
  const executeAt = (nowMs: number) => journal.execute(body, { nowMs: () => nowMs }, { abortGraceMs: 30_000 });
  await journal.execute(body, { signal: stop.signal });
  expect(await executeAt(2_000)).toMatchObject({ type: 'suspended', untilMs: 32_000 });
  expect(await executeAt(10_000)).toMatchObject({ type: 'suspended', untilMs: 32_000 });
  expect(undo).not.toHaveBeenCalled();
  expect(await executeAt(32_000)).toMatchObject({ type: 'failed', undo: { state: 'UNDONE' } });
});

test('a step that is renamed while a crash interrupts it pauses the run', async () => {
  const named = (name: string) =>
    defining((run, effect) => run.step(name, ({ idempotencyKey }) => (effect('paid', idempotencyKey), delay(500))));
  const { writes } = await trialOf((run) => slow(run, 'pay', 500));
  const point = `before write ${writes.length}` as const;
  const { message } = await failureOf(checkDeploy({ from: named('pay'), to: named('charge'), point }));
  expect(message).toContain('the journal has step "pay" next');
});

test.each([0, 1])(
  'a step that is renamed after a crash in its first moment pauses the run (step %i)',
  async (index) => {
    const [journal, crash, keys] = [new TestJournal(), new AbortController(), new Set<string>()];
    const named = (name: string) => async (run: DurableContext) => {
      if (index > 0) await run.step('quote', () => 1);
      await run.step(name, ({ idempotencyKey }) => Promise.resolve(keys.add(idempotencyKey)).then(() => crash.abort()));
    };
    await journal.execute(named('pay'), { signal: crash.signal });
    expect([(await journal.execute(named('charge'))).type, keys.size]).toEqual(['paused', 1]);
  },
);

test('the retry of a run that ended before it could compensate only compensates', async () => {
  const [journal, undo, ship] = [new TestJournal(), vi.fn(), vi.fn()];
  const body = async (run: DurableContext) => {
    await run.step('charge', () => 1, { undo });
    await run.sleep('nap', { ms: 1 });
    await run.step('ship', ship);
  };
  await journal.execute(body);
  journal.records.push({ type: 'undo-resumed', runId: 'retry' });
  const outcome = await journal.execute(body, { nowMs: () => 2_000 });
  expect([outcome, undo.mock.calls.length, ship.mock.calls]).toMatchObject([{ undo: { state: 'UNDONE' } }, 1, []]);
});
