// Work that ignores its abort signal for longer than `abortGraceMs`.
import type { Scheduler } from '../../../../../tasks/index.js';
import { expect, expectGaps, Gate, ONCE } from '../expect.js';
import { sideBySide } from '../interruptions.js';
import { scriptOf } from './durable-cases.js';
import { Ledger, type Round } from './ledger.js';

const TIMEOUT_MS = 200;
const GRACE_MS = 800;
const TWICE = { timeoutMs: TIMEOUT_MS, retry: { maxAttempts: 2, initialMs: 10 } };
/** The stuck step may still have its effect after its compensation, so a confirmed retry compensates it again. */
const ROUNDS: Round[] = [
  { calls: 'a -stuck? -a', end: 'FAILED' },
  { isPlainRetry: true, calls: '', end: 'refused' },
  { isPlainRetry: true, options: { keepOthers: true }, calls: '-stuck?', end: 'FAILED' },
];

const forever = (): Promise<void> => new Gate().opened;

/** The run fails after the grace period, without a retry, and the next run under its limit starts. */
async function stuckHandler(scheduler: Scheduler): Promise<void> {
  const startsMs: number[] = [];
  const task = scheduler.handle(
    'stuck-handler',
    async (isStuck: boolean) => {
      startsMs.push(performance.now());
      if (isStuck) await forever();
    },
    { ...TWICE, limit: { concurrency: 1 } },
  );
  const [stuck, next] = [await task.submit(true), await task.submit(false)];
  await next.result();
  expect('the state of a stuck run, and the starts', [await stuck.state(), startsMs.length], ['FAILED', 2]);
  expectGaps('starts after a stuck handler', startsMs, [TIMEOUT_MS + GRACE_MS]);
}

/** A durable step that is stuck is not started again. The run compensates it without a result. */
async function stuckStep(scheduler: Scheduler): Promise<void> {
  const ledger = new Ledger('stuck-step');
  let starts = 0;
  const task = scheduler.durable(ledger.name, async (_input: null, run) => {
    const { book, undoing } = scriptOf(run, ledger);
    await book('a');
    const hang = (): Promise<void> => {
      starts++;
      return forever();
    };
    await run.step('stuck', hang, { ...TWICE, ...undoing('stuck') });
  });
  await ledger.play(() => task.submit(null), ROUNDS);
  expect('the starts of a stuck step', starts, 1);
}

/** Like `stuckStep`, for a step of a nested workflow. */
function stuckSaga(scheduler: Scheduler): Promise<void> {
  const ledger = new Ledger('stuck-saga');
  const inner = scheduler.workflow<null>('stuck-inner').step('stuck', [], forever, {
    ...ONCE,
    timeoutMs: TIMEOUT_MS,
    leaseMs: 1_500,
    undo: (_input, result, context) => ledger.undo('stuck', result, context),
  });
  const saga = scheduler
    .workflow<null>(ledger.name)
    .step('a', [], (_input, _before, context) => ledger.call('a', context), {
      undo: (_input, result, context) => ledger.undo('a', result, context),
    })
    .workflow('inner', ['a'], inner);
  return ledger.play(() => saga.submit(null), ROUNDS);
}

export function ignoredAborts(): Promise<void> {
  return sideBySide([stuckHandler, stuckStep, stuckSaga], { abortGraceMs: GRACE_MS });
}
