// Durable runs that are large enough to need several appends, pages or groups of signals. They get their own scheduler,
// because a seed's store may be too small.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scheduler } from '../../../../../tasks/index.js';
import { collect } from '../../host/probes.js';
import { expect, failFirst, Gate, ONCE, outcomeOf, REACTION_MS, upTo } from '../expect.js';
import { OwnScheduler } from '../interruptions.js';
import { endOf } from './ledger.js';

/** Of 70 concurrent steps, 64 run at first. A retry keeps all their results, and all 40 signals. */
async function longJournal(scheduler: Scheduler): Promise<void> {
  // The first three results are so large that they need several appends.
  const resultOf = (index: number): string => String(index).repeat(index < 3 ? 110_000 : 1);
  const counts = { calls: 0, running: 0, peak: 0, tries: 0 };
  const work = async (index: number): Promise<string> => {
    counts.calls++;
    counts.running++;
    // `peak` counts the steps that start before the first one ends.
    const noneHasEnded = counts.calls === counts.running;
    if (noneHasEnded) counts.peak = counts.running;
    await sleep(50);
    counts.running--;
    return resultOf(index);
  };
  const task = scheduler.durable('long-journal', async (_input: null, run) => {
    const results = await Promise.all(upTo(70).map((index) => run.step('item', () => work(index))));
    expect(
      'the wrong results of a long run',
      upTo(70).filter((index) => results[index] !== resultOf(index)),
      [],
    );
    const items: unknown[] = [];
    for (const _ of upTo(3)) items.push(await run.sleep('rest', { ms: 300 }).then(() => run.waitFor('item')));
    await run.step('flaky', () => failFirst(++counts.tries), ONCE);
    return [...items, ...(await Promise.all(upTo(37).map(() => run.waitFor('item'))))];
  });
  const run = await task.submit(null);
  await Promise.all(upTo(40).map((index) => run.signal('item', index, { key: `event${index}` })));
  await endOf(run);
  const items = (await (await run.retry({ fromFailedStep: true })).result()) as number[];
  expect(
    'the signals of a long run',
    items.sort((left, right) => left - right),
    upTo(40),
  );
  expect('the steps of a long run', counts, { calls: 70, running: 0, peak: 64, tries: 2 });
}

/** Cancelling a parent cancels all of its 55 children, which no worker handles. */
async function manyChildren(scheduler: Scheduler): Promise<void> {
  const child = scheduler.task('unhandled');
  const waiting = new Gate();
  const parent = scheduler.durable('many-children', (_input: null, run) => {
    waiting.open();
    return Promise.all(upTo(55).map((index) => run.call('child', child, index)));
  });
  const run = await parent.submit(null);
  await waiting.opened.then(() => sleep(2 * REACTION_MS));
  await run.cancel();
  const end = await endOf(run);
  const cancelled = await collect(scheduler.runs({ task: child.name, state: 'CANCELLED' }));
  expect('a cancelled parent and its children', [end, cancelled.length], ['CANCELLED', 55]);
}

/** A run's unread signals have a size limit, but a short signal still fits behind the long ones. */
async function fullInbox(scheduler: Scheduler): Promise<void> {
  const task = scheduler.durable('full-inbox', (_input: null, run) => {
    run.allowUnread('long');
    return run.waitFor('last');
  });
  await task.pause();
  const run = await task.submit(null);
  // The limit is 32 signals of this size.
  const replies = await Promise.all(upTo(34).map(() => outcomeOf(run.signal('long', 'x'.repeat(65_537)))));
  expect('the refusals of 34 long signals', replies.filter(Boolean), ['TaskRejected', 'TaskRejected']);
  await run.signal('last', 'read');
  await task.resume();
  expect('a signal behind long ones', await run.result(), 'read');
}

export async function longRuns(): Promise<void> {
  const own = await new OwnScheduler(() => undefined).start();
  for (const part of [longJournal, manyChildren, fullInbox]) await part(own.scheduler);
  await own.close();
}
