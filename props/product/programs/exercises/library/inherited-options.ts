// The options that steps and children get from their run.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scheduler, SubmitOptions } from '../../../../../tasks/index.js';
import { schemaOf } from '../../host/tasks.js';
import {
  allSucceed,
  expect,
  expectMention,
  fail,
  ONCE,
  REACTION_MS,
  recordingTask,
  resultsOf,
  upTo,
  HOLD,
} from '../expect.js';
import { endOf } from './ledger.js';

/** A step or child joins a busy limit behind four runs. Returns its place among the starts: 1 is first, and 5 last. */
async function placeInLine(scheduler: Scheduler, kind: 'step' | 'child', options: SubmitOptions): Promise<number> {
  const name = `line-${kind}-${Object.keys(options)[0]}`;
  const limit = { key: name, concurrency: 1 };
  const { task, seen, gate, started } = recordingTask(scheduler, name, { limit });
  const parent =
    kind === 'step'
      ? scheduler.workflow<null>(`${name}-run`, { limit }).step('a', [], () => seen.inputs.push(kind))
      : scheduler.durable(`${name}-run`, (_input: null, run) =>
          run.call('a', task, kind, options.priority ? options : {}),
        );
  await task.submit(HOLD);
  await started(1);
  const runs = [...(await task.submitMany(upTo(4))), await parent.submit(null, options)];
  await sleep(2 * REACTION_MS);
  expect(`the starts behind the limit of ${name}`, seen.inputs, [HOLD]);
  gate.open();
  await allSucceed(runs);
  return seen.inputs.indexOf(kind);
}

/** A parent whose deadline has passed gets the next slot, ahead of its waiting children. */
async function urgentParent(scheduler: Scheduler): Promise<void> {
  const options = { limit: { key: 'urgent', concurrency: 1 } };
  const { task, seen } = recordingTask(scheduler, 'slow-child', options, 700);
  const parent = scheduler.durable(
    'urgent-parent',
    async (_input: null, run) => {
      await Promise.race([
        Promise.all(upTo(5).map((index) => run.call('a', task, index, { undo: 'harmless' }))),
        run.sleep('b', { ms: 400 }),
      ]);
      // The parent was urgent if it got here before the fourth of its five children started.
      return run.step('count', () => seen.inputs.length < 4);
    },
    options,
  );
  expect('whether a parent overtakes its children', await (await parent.submit(null)).result(), true);
}

/** A workflow's parsed input, order key and route also apply to its steps, compensations and nested workflows. */
async function workflowOptions(scheduler: Scheduler): Promise<void> {
  const calls: unknown[] = [];
  const inner = scheduler.workflow<unknown>('plain-inner').step('inner', [], (input) => calls.push(input));
  const workflow = scheduler
    .workflow('parsed-workflow', { schema: schemaOf((input) => [input]), orderKey: 'workflows' })
    .step('a', [], () => 'result', {
      ...ONCE,
      heartbeatMs: 1_000,
      undo: (input, _result, { signal }) => sleep(1_200, 0, { signal }).then(() => calls.push(input)),
    })
    .workflow('b', 'a', inner)
    .workflow('c', ['b'], inner)
    .step('d', ['c'], ([input]) => (input === 2n ? true : fail()), ONCE);
  await resultsOf([await workflow.submit(1n), await workflow.submit(2n)]);
  // In each run, `b` gets the result of `a`, and `c` the parsed input. The first run then fails, and compensates `a`.
  expect('the inputs within two ordered workflows', calls, ['result', [1n], [1n], 'result', [2n]]);

  const routed = await scheduler
    .workflow<null>('routed-workflow', { route: { labels: ['outer'] } })
    .step('a', [], () => fail(), { route: { labels: [] } })
    .submit(null);
  await sleep(2 * REACTION_MS);
  expectMention('why a routed step waits', await routed.heldBack('a'), 'outer');
  await routed.cancel();
  expect('the end of a cancelled routed workflow', await endOf(routed), 'CANCELLED');
}

/** A step or child with a high priority, or with another fairness key, overtakes runs that have waited longer. */
export async function inheritedOptions(scheduler: Scheduler): Promise<void> {
  for (const kind of ['step', 'child'] as const)
    for (const options of [{ priority: 9 }, { fairnessKey: 'other' }]) {
      const place = await placeInLine(scheduler, kind, options);
      expect(`whether a ${kind} with ${JSON.stringify(options)} overtakes older runs`, place > 0 && place <= 3, true);
    }
  await Promise.all([urgentParent(scheduler), workflowOptions(scheduler)]);
}
