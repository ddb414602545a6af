// The tables of "Retrying from the failed step" in docs/scheduler/durable.md. The first round of a case is its run, and
// each later one a retry. So `{ broken: ['b'], calls: 'a b' }, { calls: 'b' }` expects the retry to keep `a` and repeat
// `b`. `ledger.ts` has the whole notation.
import { setTimeout as sleep } from 'node:timers/promises';
import { schemaOf } from '../../host/tasks.js';
import { expect, fail, untilAborted } from '../expect.js';
import { durableCases, type Script } from './durable-cases.js';
import { typed, type Round } from './ledger.js';

const REFUSED: Round = { calls: '', end: 'refused' };

/** Handles three items, and then throws their errors. */
async function eachItem(handle: (item: string) => Promise<unknown>): Promise<void> {
  const errors: unknown[] = [];
  for (const item of ['x', 'y', 'z']) await handle(item).catch((error: unknown) => errors.push(error));
  if (errors.length > 0) throw new AggregateError(errors);
}

/** A compensated step that returns another value in the retry. */
function changing({ run, ledger }: Script, first: unknown, later: unknown): Promise<unknown> {
  return run.step('choose', () => (ledger.round === 1 ? first : later), { undo: () => undefined });
}

/** A retry keeps the steps before the failure, and repeats the failed and the compensated ones. */
export const stepRetries = durableCases({
  keptValues: {
    signal: 'go',
    async main({ run, ledger, step, book }) {
      ledger.expectConstant('the first values', [run.id, run.now(), run.uuid(), await run.waitFor('go')]);
      await step('a');
      await book('b').catch(() => step('caught'));
      ledger.expectConstant('the later values', [run.random(), run.uuid(), run.patched('new')]);
      await step('c');
    },
    rounds: [
      { broken: ['c'], calls: 'a b c -b' },
      { broken: ['c'], calls: 'b2 c -b2' },
      { broken: ['b'], calls: 'b3' },
      { calls: 'b3 c' },
      REFUSED,
    ],
  },
  caughtFailure: {
    async main({ step }) {
      await step('a').catch(() => step('fallback'));
      await step('b');
    },
    rounds: [
      { broken: ['a', 'b'], calls: 'a fallback b' },
      { broken: ['b'], calls: 'b' },
      { calls: 'b' },
      { isPlainRetry: true, calls: 'a2 b2' },
    ],
  },
  wrappedFailure: {
    main: ({ step }) =>
      step('a').catch(async (cause: unknown) => {
        await step('alert');
        throw new Error('wrapped', { cause });
      }),
    rounds: [{ broken: ['a'], calls: 'a alert' }, { calls: 'a' }],
  },
  finallyBlock: {
    main: ({ step }) => step('a').finally(() => step('release')),
    rounds: [{ broken: ['a'], calls: 'a release' }, { calls: 'a release' }],
  },
  laterItems: {
    main: ({ step }) => eachItem(step),
    rounds: [{ broken: ['y'], calls: 'x y z' }, { calls: 'y z' }],
  },
  // The compensated step is slow in the retry, but must still come first.
  concurrentChains: {
    async main({ run, ledger, step }) {
      const delaysMs = ledger.round === 1 ? [0, 300] : [300, 0];
      const chains = delaysMs.map((ms, index) => run.step(`chain${index}`, () => sleep(ms, index), { undo: () => 0 }));
      ledger.expectConstant('the winner of a race', await Promise.race(chains));
      await Promise.all(chains);
      await step('a');
    },
    rounds: [{ broken: ['a'], calls: 'a' }, { calls: 'a' }],
  },
  missedDeadline: {
    main: ({ run, ledger }) =>
      Promise.race([
        run.step('a', (context) => {
          ledger.call('a', context);
          return ledger.round === 1 ? untilAborted(context.signal) : true;
        }),
        run.sleep('deadline', { ms: 600 }).then(() => fail()),
      ]),
    rounds: [{ calls: 'a', end: 'FAILED' }, { calls: 'a' }],
  },
});

/** A retry that could give a step another step's result is refused, or stops before that step. */
export const unsafeRetries = durableCases({
  repeatedName: {
    main: ({ step }) => eachItem((item) => step(item, 'pay')),
    rounds: [{ broken: ['y'], calls: 'x y z' }, REFUSED],
  },
  lateRandomValue: {
    main: ({ run, step }) =>
      step('a').finally(() => {
        run.uuid();
        return step('b');
      }),
    rounds: [{ broken: ['a'], calls: 'a b' }, REFUSED],
  },
  lateSignal: {
    signal: 'go',
    main: ({ run, step }) => step('a').finally(() => run.waitFor('go')),
    rounds: [{ broken: ['a'], calls: 'a' }, REFUSED],
  },
  otherFailure: {
    async main({ run, ledger, step }) {
      for (const item of ['x', 'y'])
        await step(item).catch(async (error: unknown) => {
          await run.step('alert', (context) => ledger.call(`alert-${item}`, context));
          throw error;
        });
    },
    rounds: [{ broken: ['x'], calls: 'x alert-x' }, { broken: ['y'], calls: 'x y', end: 'stopped' }, { calls: 'y' }],
  },
  earlierItem: {
    main: ({ run, ledger, step }) =>
      eachItem((item) => step(item).then(() => run.step('mail', (context) => ledger.call(`mail-${item}`, context)))),
    rounds: [
      { broken: ['x', 'y'], calls: 'x y z mail-z' },
      { calls: 'x', end: 'stopped' },
    ],
  },
  changedList: {
    main: async (script) => script.step(String(await changing(script, ['x'], ['y'])), 'pay'),
    rounds: [
      { broken: ['x'], calls: 'x' },
      { calls: '', end: 'stopped' },
    ],
  },
  changedPath: {
    async main(script) {
      if (await changing(script, true, false)) await script.step('a');
      await script.step('b');
    },
    rounds: [
      { broken: ['b'], calls: 'a b' },
      { calls: '', end: 'stopped' },
    ],
  },
  changedOrder: {
    async main(script) {
      for (const item of String(await changing(script, 'xy', 'yx'))) await script.step(item, 'pay');
    },
    rounds: [
      { broken: ['y'], calls: 'x y' },
      { calls: '', end: 'stopped' },
    ],
  },
});

/** The same rules apply to children. */
export const childRetries = durableCases({
  continuedChild: {
    async main(script, _input, child) {
      const input = await changing(script, 1n, 2n);
      expect('the input of a retried child', await script.run.call('child', child, input), 2n);
    },
    async child({ step, book }, input) {
      await step('a');
      await book('b');
      await step('c');
      return input;
    },
    rounds: [{ broken: ['c'], calls: 'a b c -b' }, { broken: ['c'], calls: 'b2 c -b2' }, { calls: 'b3 c' }],
  },
  compensatedChild: {
    async main({ run, ledger, step, undoing }, _input, child) {
      ledger.expectResult('a', await run.call('kept', child, 'a'));
      await run.call('undone', child, 'b', undoing('b'));
      await step('c');
    },
    child: ({ step }, input) => step(String(input)).then(() => typed(String(input))),
    rounds: [{ broken: ['c'], calls: 'a b c -b' }, { calls: 'b2 c' }],
  },
  laterHandlers: {
    main: ({ run }, _input, child) => eachItem((item) => run.call(item, child, item)),
    rounds: [{ broken: ['y'], calls: 'x y z' }, { broken: ['y'], calls: 'y z' }, { calls: 'y z' }],
  },
  laterDurables: {
    main: ({ run }, _input, child) => eachItem((item) => run.call(item, child, item)),
    child: ({ step }, input) => step(String(input)),
    rounds: [{ broken: ['y'], calls: 'x y z' }, { calls: 'y' }],
  },
  changedDefault: {
    main: async (script, _input, child) => script.run.call('child', child, { item: await changing(script, 1, 2) }),
    child: ({ step }) => step('a'),
    childOptions: { schema: schemaOf((input) => ({ ...(input as object), id: Math.random() })) },
    rounds: [
      { broken: ['a'], calls: 'a' },
      { calls: '', end: 'stopped' },
    ],
  },
  renewedChild: {
    main: ({ run }, _input, child) => run.call('child', child, null),
    child: ({ run, step }, input) => (input === null ? run.continueAsNew(1) : step('a')),
    rounds: [{ broken: ['a'], calls: 'a' }, REFUSED],
  },
});
