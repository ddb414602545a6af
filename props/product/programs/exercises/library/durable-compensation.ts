// Which steps a failed durable run compensates, and how a retry resumes. A round `{ broken: ['b'], calls: 'a b -a' }`
// expects that `a` succeeds, `b` fails and `a` is compensated. `ledger.ts` has the whole notation.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, fail, ONCE, outcomeOf, untilAborted } from '../expect.js';
import { durableCases } from './durable-cases.js';
import { typed } from './ledger.js';

const TWICE = { retry: { maxAttempts: 2, initialMs: 10 } };

export const durableCompensations = durableCases({
  // A compensation that fails stops the earlier ones. Only a plain retry resumes them.
  resumedUndo: {
    async main({ book }) {
      for (const name of ['a', 'b', 'c', 'd']) await book(name);
    },
    rounds: [
      { broken: ['d', '-b'], calls: 'a b c d -c -b' },
      { calls: '', end: 'refused' },
      { isPlainRetry: true, broken: ['-a'], calls: '-b -a' },
      { isPlainRetry: true, calls: '-a', end: 'FAILED' },
      { calls: 'a2 b2 c2 d2' },
    ],
  },
  // A step that timed out, or whose result cannot be stored, is compensated without a result, before the next step.
  unknownOutcomes: {
    async main({ run, ledger, undoing }) {
      const once = { ...ONCE, timeoutMs: 100, ...undoing('late') };
      const errors = [
        await outcomeOf(run.step('late', () => sleep(200, typed('late')), once)),
        await outcomeOf(
          run.step(
            'code',
            (context) => {
              ledger.call('code', context);
              return { fail };
            },
            undoing('code'),
          ),
        ),
      ];
      expect('the errors of steps with unknown outcomes', errors, ['TimeoutError', 'TypeError']);
      fail();
    },
    rounds: [{ calls: '-late? code -code?', end: 'FAILED' }],
  },
  // The same holds for an earlier attempt. This is a case of its own, because each timeout delays a compensation by 30 s.
  earlierTimeout: {
    async main({ run, undoing }) {
      const twice = { ...TWICE, timeoutMs: 100, ...undoing('doubt') };
      const doubt = run.step('doubt', ({ attempt, signal }) => (attempt > 1 ? fail() : untilAborted(signal)), twice);
      expect('the error of a step that had timed out', await outcomeOf(doubt), 'Error');
      fail();
    },
    rounds: [{ calls: '-doubt?', end: 'FAILED' }],
  },
  // A compensation is retried like its step, unless it has options of its own.
  undoOptions: {
    async main({ run, ledger }) {
      await run.step('a', () => 1, {
        ...TWICE,
        undo: (_result, context) => {
          ledger.call('-a', context);
          return fail();
        },
      });
      await run.step('b', () => 1, {
        ...ONCE,
        undo: (_result, context) => {
          ledger.call('-b', context);
          return context.attempt === 1 ? untilAborted(context.signal) : true;
        },
        undoOptions: { ...TWICE, timeoutMs: 100 },
      });
      fail();
    },
    rounds: [{ calls: '-b -b -a -a', end: 'FAILED' }],
  },
  // When `a` fails, the run lets the step `slow` finish, and compensates it. It also compensates the step that is
  // waiting for a retry.
  unfinishedSteps: {
    main: ({ run, ledger, step, undoing }) =>
      Promise.all([
        run.step(
          'slow',
          async (context) => {
            await sleep(1_000, undefined, { signal: context.signal });
            return ledger.call('slow', context);
          },
          undoing('slow'),
        ),
        run.step('backing-off', () => fail(), { retry: { initialMs: 600_000 }, ...undoing('backing-off') }),
        step('a'),
      ]),
    rounds: [{ broken: ['a'], calls: 'a slow -slow -backing-off?' }],
  },
  // Only the steps since `continueAsNew` are compensated.
  renewedRun: {
    async main({ run, ledger, book }, input) {
      ledger.expectConstant('the run id', run.id);
      await book('a');
      if (input === null) return run.continueAsNew(typed('input'));
      ledger.expectResult('input', input);
      return book('b');
    },
    rounds: [
      { broken: ['b', '-a'], calls: 'a a2 b -a' },
      { isPlainRetry: true, calls: '-a', end: 'FAILED' },
      // The run has read no signal before `continueAsNew`, so the compensation cannot have refunded one.
      { calls: 'a3 b2' },
    ],
  },
  // The parent's earlier steps may pay for the effect that remains, so they are not compensated either.
  failedUndoOfChild: {
    main: ({ run, book }, _input, child) => book('a').then(() => run.call('child', child, null)),
    child: ({ book }) => book('b').then(() => book('c')),
    rounds: [
      { broken: ['c', '-b'], calls: 'a b c -b' },
      { calls: '', end: 'refused' },
    ],
  },
});
