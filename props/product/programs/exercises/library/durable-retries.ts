// The rules of "Retrying a failed run" in docs/scheduler/retries.md. The first round of a case is its run, and
// each later one a retry. So `{ broken: ['b'], calls: 'a b' }, { calls: 'b' }` expects the retry to keep `a` and repeat
// `b`. `ledger.ts` has the whole notation.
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

/** A retry keeps the steps that succeeded, and repeats the failed and the compensated ones. */
export const stepRetries = durableCases({
  keptValues: {
    signal: 'go',
    async main({ run, ledger, step, book }) {
      ledger.expectConstant('the first values', [run.id, run.now(), run.uuid(), await run.waitFor('go')]);
      await step('a');
      ledger.expectConstant('the later values', [run.random(), run.uuid(), run.patched('new')]);
      // Values that only compensated steps can have used would be drawn again.
      await run.step('keep', () => undefined);
      await run.sleep('rest', { ms: 1 });
      await book('b');
      await step('c');
    },
    rounds: [
      { broken: ['c'], calls: 'a b c -b' },
      REFUSED,
      { broken: ['c'], calls: 'b2 c2 -b2', options: { repeat: ['same:values', 'same:signals'] } },
      { broken: ['b'], calls: 'b3', options: { repeat: ['same:values', 'same:signals'] } },
      { calls: 'b3 c3' },
      REFUSED,
    ],
  },
  caughtFailure: {
    async main({ step }) {
      await step('a').catch(() => step('fallback'));
      await step('b');
    },
    rounds: [{ broken: ['a', 'b'], calls: 'a fallback b' }, { broken: ['b'], calls: 'b' }, { calls: 'b' }],
  },
  wrappedFailure: {
    main: ({ step, book }) =>
      step('a').catch(async (cause: unknown) => {
        await book('alert');
        throw new Error('wrapped', { cause });
      }),
    rounds: [{ broken: ['a'], calls: 'a alert -alert' }, { calls: 'a' }],
  },
  finallyBlock: {
    main: ({ step, book }) => step('a').finally(() => book('release')),
    rounds: [{ broken: ['a'], calls: 'a release -release' }, { calls: 'a release2' }],
  },
  laterItems: {
    main: ({ book }) => eachItem(book),
    rounds: [{ broken: ['y'], calls: 'x y z -z -x' }, { calls: 'x2 y2 z2' }],
  },
  concurrentItems: {
    main: ({ step }) => Promise.all(['x', 'y', 'z'].map((item) => step(item))),
    rounds: [{ broken: ['y'], calls: 'x y z' }, { calls: 'y' }],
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

/** A retry is refused if a call that was not compensated follows the first step that it would repeat. */
export const unsafeRetries = durableCases({
  collectedErrors: {
    main: ({ step }) => eachItem(step),
    rounds: [{ broken: ['y'], calls: 'x y z' }, REFUSED],
  },
  refund: {
    main: ({ step }) => step('charge').then(() => step('ship').finally(() => step('refund'))),
    rounds: [{ broken: ['ship'], calls: 'charge ship refund' }, REFUSED],
  },
  lateSignal: {
    signal: 'go',
    main: ({ run, step }) => step('a').finally(() => run.waitFor('go')),
    rounds: [{ broken: ['a'], calls: 'a' }, REFUSED],
  },
  afterCompensatedStep: {
    main: ({ step, book }) => book('a').then(() => step('b').then(() => step('c'))),
    rounds: [{ broken: ['c'], calls: 'a b c -a' }, REFUSED],
  },
});

/** The same rules apply to children. */
export const childRetries = durableCases({
  continuedChild: {
    main: ({ run }, _input, child) => run.call('child', child, null),
    async child({ step, book }) {
      await step('a');
      await book('b');
      await step('c');
    },
    rounds: [{ broken: ['c'], calls: 'a b c -b' }, { broken: ['c'], calls: 'b2 c2 -b2' }, { calls: 'b3 c3' }],
  },
  childWithNewInput: {
    async main(script, _input, child) {
      const input = await changing(script, 1n, 2n);
      expect('the input of a retried child', await script.run.call('child', child, input), 2n);
    },
    child: ({ step, book }, input) => book('a').then(() => step('b').then(() => input)),
    rounds: [{ broken: ['b'], calls: 'a b -a' }, { calls: 'a2 b2' }],
  },
  compensatedChild: {
    async main({ run, ledger, step, undoing }, _input, child) {
      ledger.expectResult('a', await run.call('kept', child, 'a'));
      await run.call('undone', child, 'b', undoing('b'));
      await step('c');
    },
    child: ({ step }, input) => step(String(input)).then(() => typed(String(input))),
    rounds: [{ broken: ['c'], calls: 'a b c -b' }, { calls: 'b2 c2' }],
  },
  laterHandlers: {
    main: ({ run }, _input, child) => eachItem((item) => run.call(item, child, item)),
    rounds: [{ broken: ['y', 'z'], calls: 'x y z' }, { broken: ['y'], calls: 'y z2' }, REFUSED],
  },
  laterDurables: {
    main: ({ run }, _input, child) => eachItem((item) => run.call(item, child, item)),
    child: ({ step }, input) => step(String(input)),
    rounds: [{ broken: ['y'], calls: 'x y z' }, REFUSED],
  },
  renewedChild: {
    main: ({ run }, _input, child) => run.call('child', child, null),
    child: ({ run, step }, input) => (input === null ? run.continueAsNew(1) : step('a')),
    rounds: [{ broken: ['a'], calls: 'a' }, REFUSED],
  },
});
