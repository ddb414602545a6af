import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { batched, Snooze, type DurableContext, type Scheduler, type TaskFailed } from '../../tasks/index.js';
import { BACKENDS, testScheduler } from '../../tasks/open-schedulers.fixture.js';
import { startedScheduler } from '../clock/test-scheduler.fixture.js';
import { checkCrashes } from './check-crashes.js';
import { checkDeploy } from './check-deploy.js';
import type { DefineDurable, Effect, TestSignal, TrialOutcome } from './options.js';
import { searchRaces } from './search-races.js';
import { fail } from './trial.fixture.js';

/* Each program must end in the same way on every scheduler, and in every test tool. */

type Outcome = Pick<TrialOutcome, 'state' | 'result' | 'effects'>;
/** Returns the body of a step or compensation that has this effect once. */
type Once = (description: string) => (...args: unknown[]) => void;

interface Program extends Partial<Outcome> {
  readonly body: (scheduler: Scheduler, once: Once) => (run: DurableContext, input: unknown) => Promise<unknown>;
  readonly signal?: TestSignal;
}

const QUICK = { retry: { maxAttempts: 3, initialMs: 1 } };
const nameOf = (error: Error): string => error.name;

const PROGRAMS: Readonly<Record<string, Program>> = {
  'signal-and-sleep': {
    body: () => async (run) => [await run.sleep('a', { ms: 5 }), await run.waitFor('go')],
    signal: { name: 'go', payload: new Set([1n]) },
    result: [undefined, new Set([1n])],
  },
  'late-await': {
    body: () => async (run) => {
      const early = [
        run.step('a', () => fail('down'), { retry: { never: ['Error'] } }).then(String),
        run.step('b', () => 1).then(() => fail('wrong')),
      ];
      await run.sleep('c', { ms: 20 });
      await run.step('d', () => 1);
      return Promise.all(early.map((one) => one.catch((error: Error) => error.message)));
    },
    result: ['down', 'wrong'],
  },
  'passed-deadline': {
    body: (_scheduler, once) => async (run) => [
      await run.waitFor('a', { timeoutMs: -5 }),
      await run.sleep('b', { ms: -5 }),
      await run.step('c', once('late'), { timeoutMs: -5 }).catch(nameOf),
    ],
    result: [undefined, undefined, 'TimeoutError'],
  },
  'async-context': {
    body: (_scheduler, once) => async (run) => {
      const tenant = new AsyncLocalStorage<string>();
      const undo = (...args: unknown[]) => once(`undo for ${tenant.getStore()}`)(...args);
      await tenant.run('acme', () => run.step('a', (context) => once(`for ${tenant.getStore()}`)(context), { undo }));
      fail('no');
    },
    state: 'FAILED',
    effects: ['for acme', 'undo for acme'],
  },
  'oversized-continuation': {
    body: (_scheduler, once) => (run) =>
      run.step('a', once('done'), { undo: once('undone') }).then(() => run.continueAsNew('x'.repeat(2_000_000))),
    state: 'FAILED',
    effects: ['done', 'undone'],
  },
  continuation: {
    body: (_scheduler, once) => (run, input) => run.step('a', once('billed')).then(() => input ?? run.continueAsNew(7)),
    result: 7,
    effects: ['billed', 'billed'],
  },
  'step-that-submits': {
    body(scheduler, once) {
      const mail = scheduler.handle('mail', once('mailed'));
      return async (run) => {
        const { id } = await run.step('submit', ({ idempotencyKey: key }) => mail.submit(null, { key }));
        return run.step('wait', () => scheduler.run(id).result());
      };
    },
    result: null,
    effects: ['mailed'],
  },
  'checkpoint-and-snooze': {
    body(scheduler) {
      const copy = scheduler.handle(
        'copy',
        (_input: null, { checkpoint = 0, progress }) => {
          progress(Number(checkpoint) + 1);
          if (checkpoint === 0) throw new Snooze({ ms: 1 });
          return checkpoint === 1 ? fail('reset') : 'copied';
        },
        QUICK,
      );
      return (run) => run.call('copy', copy, null);
    },
    result: 'copied',
  },
  'lost-child-result': {
    body(scheduler, once) {
      const check = scheduler.handle('check', () => ({ isFraud: true, explain: String }));
      return (run) => run.call('check', check, null, { undo: once('undone') });
    },
    state: 'FAILED',
    effects: ['undone'],
  },
  'child-options': {
    body(scheduler, once) {
      const options = { orderKey: 'account', schema: z.coerce.number().default(30), onFailure: { shell: 'true' } };
      const post = scheduler.handle('post', (cents, context) => once(`posted ${cents}`)(context), options);
      return async (run) => (await Promise.all([1, undefined, 3].map((cents) => run.call('post', post, cents)))).length;
    },
    result: 3,
    effects: ['posted 1', 'posted 30', 'posted 3'],
  },
  'batched-children': {
    body(scheduler) {
      const double = scheduler.handle(
        'double',
        batched((all: number[]) => all.map((n) => 2 * n), { maxSize: 2, maxWaitMs: 5 }),
      );
      return (run) => Promise.all([1, 2].map((n) => run.call('double', double, n)));
    },
    result: [2, 4],
  },
  'invalid-children': {
    body(scheduler) {
      const tasks = [
        scheduler.handle('debounced', () => 1, { debounceMs: 5 }),
        scheduler.handle('sharded', () => 1).sharded(2),
      ];
      return (run) =>
        run.step('a', () => 1).then(() => Promise.all(tasks.map((task) => run.call('b', task, null).catch(nameOf))));
    },
    result: ['TaskRejected', 'TaskRejected'],
  },
  cancellation: {
    body(scheduler, once) {
      const inner = scheduler.durable('inner', async (parentId: string, run) => {
        await run.step('pack', once('packed'), { undo: once('unpacked') });
        await run.step('cancel', () => scheduler.run(parentId).cancel());
        await run.waitFor('never');
      });
      return (run) =>
        run.step('charge', once('charged'), { undo: once('refunded') }).then(() => run.call('inner', inner, run.id));
    },
    state: 'CANCELLED',
    effects: ['charged', 'packed', 'unpacked', 'refunded'],
  },
};

function definitionOf(name: string, { body }: Program) {
  return (scheduler: Scheduler, effect: Effect) => {
    const once: Once =
      (description) =>
      (...args) =>
        void effect(description, (args.at(-1) as { idempotencyKey: string }).idempotencyKey);
    const main = body(scheduler, once);
    return scheduler.durable(name, (input: unknown, run) => main(run, input));
  };
}

const outcomeOf = ({ state = 'SUCCEEDED', result, effects = [] }: Partial<Outcome>): Outcome => ({
  state,
  result,
  effects,
});

const SCHEDULERS: readonly (readonly [string, () => Promise<{ scheduler: Scheduler }>])[] = [
  ...BACKENDS.map(([name, settingsOf]) => [name, async () => testScheduler(await settingsOf())] as const),
  ['test', startedScheduler],
];

test.each(SCHEDULERS)('the %s scheduler', async (_name, open) => {
  const { scheduler } = await open();
  await scheduler.start();
  for (const [name, program] of Object.entries(PROGRAMS)) {
    const effects: string[] = [];
    const run = await definitionOf(name, program)(scheduler, (effect) => effects.push(effect) > 0).submit(null);
    if (program.signal !== undefined) await run.signal(program.signal.name, program.signal.payload);
    const end = await run.result().then(
      (result) => ({ result }),
      ({ state }: TaskFailed) => ({ state }),
    );
    expect(outcomeOf({ ...end, effects }), name).toEqual(outcomeOf(program));
  }
});

describe('every trial of the three checks', () => {
  test.each(Object.entries(PROGRAMS))('%s', async (name, program) => {
    const define: DefineDurable<unknown, unknown> = definitionOf(name, program);
    const check = (outcome: Outcome) => expect(outcomeOf(outcome)).toEqual(outcomeOf(program));
    const options = { check, signals: program.signal ? [program.signal] : [] };
    const { points } = await checkCrashes({ define, ...options });
    await checkDeploy({ from: define, to: define, ...options, point: points.at(-2)! });
    await searchRaces({ define, ...options, seeds: 2 });
  });
});
