// Exercises of submissions: debouncing, keys, schemas, and the conversion of an input for storage.
import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scheduler } from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import { schemaOf } from '../../host/tasks.js';
import { expect, expectMs, expectSoon, fail, outcomeOf, REACTION_MS, resultsOf, upTo } from '../expect.js';
import { endOf, typed } from './ledger.js';

const KEY = { key: 'one' };

/** All submissions of a burst get the result of the last input. Another key has a run of its own. */
async function debouncedBurst(scheduler: Scheduler): Promise<void> {
  const task = scheduler.handle('burst', (input: unknown) => input, { debounceMs: 1_500 });
  // The last submission also replaces the options.
  const first = await task.submit('first', { route: { queue: 'nobody' } });
  const runs = await Promise.all([...upTo(5).map((index) => task.submit(typed(index))), task.submit('other', KEY)]);
  expect('the results of a burst', await resultsOf([first, ...runs]), [...Array(6).fill(typed(4)), 'other']);
}

/** A run that has started takes no more inputs, even while it waits for a retry. */
async function debouncedRetry(scheduler: Scheduler): Promise<void> {
  const startsMs: number[] = [];
  const task = scheduler.handle(
    'debounced-retry',
    (input: number) => {
      startsMs.push(performance.now());
      return startsMs.length > 1 ? input : fail();
    },
    { debounceMs: 100, retry: { initialMs: 1_500 } },
  );
  const first = await task.submit(1, KEY);
  await expectSoon('the starts of a debounced run', () => startsMs.length, 1);
  await sleep(REACTION_MS);
  expect('a submission during a backoff', await resultsOf([first, await task.submit(2, KEY)]), [1, 2]);
}

/** A run takes no more inputs after `debounceMaxWaitMs`, even if a pause keeps it from starting. */
async function maximumWait(scheduler: Scheduler, isPaused: boolean): Promise<void> {
  const options = { debounceMs: 1_800, debounceMaxWaitMs: 2_000 };
  const task = scheduler.handle(`maximum-wait-${isPaused}`, (input: number) => input, options);
  if (isPaused) await task.pause();
  const first = await task.submit(1);
  const firstMs = performance.now();
  await sleep(isPaused ? 2_100 : 1_200);
  const second = await task.submit(2);
  if (isPaused) await task.resume();
  expect('the inputs around the maximum wait', await resultsOf([first, second]), [isPaused ? 1 : 2, 2]);
  if (!isPaused) expectMs('the maximum wait', performance.now() - firstMs, 2_000 - REACTION_MS, 2 * REACTION_MS);
}

export async function debouncing(scheduler: Scheduler): Promise<void> {
  await Promise.all([
    debouncedBurst(scheduler),
    debouncedRetry(scheduler),
    maximumWait(scheduler, false),
    maximumWait(scheduler, true),
  ]);
}

/** Keys that differ only in a separator or after 128 characters get their own runs, and so does an expired key. */
async function distinctKeys(scheduler: Scheduler): Promise<void> {
  const later = { delayMs: 600_000 };
  const task = scheduler.task('keyed');
  const expiring = scheduler.task('keyed', { dedupeForMs: 300 });
  const keys = ['one', 'a b', 'a/b', `${'k'.repeat(128)}1`, `${'k'.repeat(128)}2`];
  const runs = await Promise.all(keys.map((key) => task.submit(null, { key, ...later })));
  const joined = await expiring.submit(null, { key: itemAt(keys, 0), ...later });
  expect('a key that was submitted without dedupeForMs', joined.id, itemAt(runs, 0).id);
  runs.push(await expiring.submit(null, { key: 'expiring', ...later }));
  await sleep(400);
  runs.push(await expiring.submit(null, { key: 'expiring', ...later }));
  expect('the runs of distinct or expired keys', new Set(runs.map(({ id }) => id)).size, runs.length);
  await Promise.all(runs.map((run) => run.cancel()));
  const again = await task.submit(null, { key: itemAt(keys, 1) });
  expect('the key of a cancelled run', [again.id, again.isDuplicate], [itemAt(runs, 1).id, true]);
}

/** A retry can replace the input, which passes through the schema again. */
async function retriedInputs(scheduler: Scheduler): Promise<void> {
  const keys = new Set<string>();
  // The caller's async context, which must not leak into a handler.
  const request = new AsyncLocalStorage<string>();
  const task = scheduler.handle(
    'parsed',
    (input, { idempotencyKey }) => {
      expect("a handler's async context", request.getStore(), undefined);
      keys.add(idempotencyKey);
      return input;
    },
    { schema: schemaOf((input) => (input === 'invalid' ? undefined : [input])), retry: { initialMs: 600_000 } },
  );
  // Three runs are cancelled, and each is retried with one of these. The schema wraps a valid input in an array.
  const changes = [{}, { input: typed(2) }, { input: null }];
  const submit = (_change: unknown, index: number) => task.submit(typed(1), { key: `k${index}` });
  await task.pause();
  const runs = await request.run('request', () => Promise.all(changes.map(submit)));
  const run = itemAt(runs, 0);
  expect('the retry of an open run', await outcomeOf(run.retry()), 'TaskRejected');
  await Promise.all(runs.map((one) => one.cancel()));
  expect('a retry with an invalid input', await outcomeOf(run.retry({ input: 'invalid' })), 'TaskRejected');
  await task.resume();
  expect('a retry with an invalid input', await outcomeOf(run.retry({ input: 'invalid' })), 'TaskRejected');
  const retries = await request.run('request', () => Promise.all(runs.map((one, index) => one.retry(changes[index]))));
  expect('a second retry', await outcomeOf(run.retry({ input: typed(2) })), 'TaskRejected');
  expect('the results of retries', await resultsOf(retries), [[typed(1)], [typed(2)], [null]]);
  expect('the idempotency keys of retries', keys.size, 3);
  expect('the retried run', await endOf(run), 'CANCELLED');
}

/** Inputs, step results and results are all converted in the same way. */
async function convertedValues(scheduler: Scheduler): Promise<void> {
  const date = new Date(1);
  const error = Object.assign(new RangeError('far'), { at: date });
  const given = (): unknown[] => [{ gone: undefined }, [undefined], { toJSON: () => 'json' }, error, { 'a.b': date }];
  const stored = [{}, [undefined], 'json', { name: 'RangeError', message: 'far', at: date }, { 'a.b': date }];
  const task = scheduler.durable('converted', async (input: unknown, run) => {
    const results = await Promise.all([run.step('values', given), run.step('nothing', () => undefined)]);
    expect('a converted input and step results', [input, ...results], [stored, stored, undefined]);
    return given();
  });
  expect('a converted result', await (await task.submit(given(), { at: date })).result(), stored);
}

/** A schema sees a field that is `undefined`, although storing the input would drop it. */
async function undefinedFields(scheduler: Scheduler): Promise<void> {
  const schema = schemaOf((input) => ('note' in (input as object) ? Object.keys(input as object) : undefined));
  const task = scheduler.handle('strict', (names) => names, { schema });
  const parent = scheduler.durable('strict-parent', (_input: null, run) =>
    run.call('child', task, { note: undefined }),
  );
  const runs = await Promise.all([task.submit({ note: undefined }), parent.submit(null)]);
  expect('an undefined field that a schema needs', await resultsOf(runs), [['note'], ['note']]);
}

export async function submittedValues(scheduler: Scheduler): Promise<void> {
  await Promise.all([distinctKeys, retriedInputs, convertedValues, undefinedFields].map((part) => part(scheduler)));
}
