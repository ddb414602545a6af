import { expect, test, vi } from 'vitest';
import type { WorkflowOptions } from '../../tasks/index.js';
import { deployed } from './deploys.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';
import type { TestScheduler } from './test-scheduler.js';

type Work = () => number[];
type Define = (scheduler: TestScheduler, work: Work, options?: WorkflowOptions) => unknown;

const charged = (scheduler: TestScheduler, work: Work, options?: WorkflowOptions) =>
  scheduler.workflow('order', options).step('charge', [], work);
const first = (scheduler: TestScheduler, work: Work, options?: WorkflowOptions) =>
  charged(scheduler, work, options).step('ship', ['charge'], work);
const withMail: Define = (...given) => first(...given).step('mail', ['ship'], given[1]);

/** Submits a run with the first version, which starts after the deploy of `define`. */
async function submittedBefore(define: Define, work: Work) {
  const { scheduler, warnings } = await startedScheduler();
  const { id } = await first(scheduler, work).submit(null, { delayMs: 10_000 });
  const next = await deployed(scheduler, (one) => define(one, work));
  await next.advance('20s');
  return { next, run: next.run(id), warnings };
}

test.each<[string, Define]>([
  ['a step', withMail],
  ['a condition', (one, work) => charged(one, work).stepIf('ship', ['charge'], { step: 'charge', exists: true }, work)],
  ['an undo', (one, work) => charged(one, work).step('ship', ['charge'], work, { undo: work })],
  ['a fan-out', (one, work) => charged(one, work).each('ship', 'charge', work)],
])('a run pauses on code that has added %s, and resumes on matching code', async (_what, define) => {
  const work = vi.fn(() => [1]);
  const { next, run, warnings } = await submittedBefore(define, work);
  expect(work).not.toHaveBeenCalled();
  expect(await run.heldBack()).toMatch(/its step .*charge.*acceptedGraphs/);
  expect(warnings).toContain('run-paused');
  const reverted = await deployed(next, (one) => first(one, work));
  expect(await reverted.run(run.id).result()).toEqual({ charge: [1], ship: [1] });
});

test('a paused run continues once the workflow accepts its graph', async () => {
  const work = (): number[] => [1];
  const { next, run } = await submittedBefore(withMail, work);
  const acceptedGraphs = /"(\w+)" to/.exec((await run.heldBack('charge')) ?? '')?.slice(1) ?? [];
  const accepting = await deployed(next, (one) => withMail(one, work, { acceptedGraphs }));
  expect(await accepting.run(run.id).result()).toEqual({ charge: [1], ship: [1] });
});

test('a paused step has had no effect, so a cancellation does not compensate it', async () => {
  const [{ scheduler }, work] = [await startedScheduler(), vi.fn()];
  const start = (one: TestScheduler) => one.workflow('order').step('charge', [], work, { undo: work });
  const { id } = await start(scheduler).submit(null, { delayMs: 10_000 });
  const next = await deployed(scheduler, (one) => start(one).step('mail', [], work));
  await next.advance('20s');
  await next.run(id).cancel();
  await expect(next.run(id).result()).rejects.toThrow('cancelled');
  expect(work).not.toHaveBeenCalled();
});

test('other options and another order of declaration pause no run', async () => {
  const { scheduler } = await startedScheduler();
  const define = (one: TestScheduler, [left, right]: readonly [string, string], timeoutMs: number) =>
    one
      .workflow('order', { timeoutMs })
      .step(left, [], () => 1, { timeoutMs })
      .step(right, [], () => 1)
      .step('ship', [left, right], () => 1);
  const { id } = await define(scheduler, ['a', 'b'], 60_000).submit(null, { delayMs: 10_000 });
  const next = await deployed(scheduler, (one) => define(one, ['b', 'a'], 90_000));
  expect(await next.run(id).result()).toEqual({ a: 1, b: 1, ship: 1 });
});
