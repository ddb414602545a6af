// Shards and broadcasts while workers join and leave.
import { setTimeout as sleep } from 'node:timers/promises';
import { PermanentFailure, type Scheduler } from '../../../../../tasks/index.js';
import { itemAt, required } from '../../../../required.js';
import { remoteScheduler } from '../api.js';
import {
  allSucceed,
  expect,
  expectMs,
  expectSoon,
  outcomeOf,
  REACTION_MS,
  recordingTask,
  resultsOf,
  upTo,
  HOLD,
} from '../expect.js';
import { OwnScheduler, sideBySide } from '../interruptions.js';
import { resultOf } from './parts.js';

async function startWorker(name: string, concurrency: number) {
  const worker = remoteScheduler({ concurrency });
  const recorded = recordingTask(worker, name);
  await worker.start();
  return { worker, ...recorded };
}

/** The runs of a shard stay on one worker, and move only when its attempts have ended. */
export async function shardOwners(scheduler: Scheduler): Promise<void> {
  const task = scheduler.task('owned');
  const route = { shard: 'one' };
  const workers = await Promise.all([startWorker('owned', 2), startWorker('owned', 2)]);
  const runs = await task.submitMany([HOLD, HOLD, HOLD], { route });
  await sleep(2 * REACTION_MS);
  const [owner, other] = workers.sort((left, right) => right.seen.running - left.seen.running);
  expect('the attempts of a shard on two workers', [owner.seen.running, other.seen.running], [2, 0]);
  // While the owner drains, the shard's third run must not move. Another namespace's shard of that name is free to.
  const closing = owner.worker.close();
  const states = await Promise.all(runs.map((run) => run.state()));
  await itemAt(runs, states.indexOf('RUNNING')).cancel();
  await sleep(REACTION_MS);
  await resultOf(task.submit('other namespace', { route, namespace: 'other' }));
  expect('the starts on the next owner during a drain', other.seen.inputs, ['other namespace']);
  const endedMs = performance.now();
  for (const { gate } of workers) gate.open();
  await Promise.all([resultsOf(runs), closing]);
  expectMs('the move of a shard', itemAt(other.seen.startsMs, 1) - endedMs, 0);
  const larger = await startWorker('owned', 9);
  await sleep(REACTION_MS);
  await allSucceed(await task.submitMany(upTo(3)));
  expect('the starts on the freest worker', larger.seen.inputs.length, 3);
  await Promise.all([other.worker.close(), larger.worker.close()]);
}

/** A broadcast runs on the workers that were there when it started, and waits `graceMs` for one that has left. */
export async function leavingWorkers(scheduler: Scheduler): Promise<void> {
  const task = scheduler.task('everywhere').broadcast({ graceMs: 1_000 });
  const early = await task.submit('early');
  const staying = await startWorker('everywhere', 2);
  expect('a broadcast that waited for a worker', Object.values(await early.result()), ['early']);
  const leaving = await startWorker('everywhere', 2);
  await sleep(REACTION_MS);
  const run = await task.submit(HOLD);
  await leaving.started(1);
  const late = await startWorker('everywhere', 2);
  staying.gate.open();
  const leftMs = performance.now();
  await leaving.worker.close({ graceMs: 0 });
  expect('a broadcast that a worker has left', Object.values(await run.result()), [HOLD]);
  expectMs('the wait for that worker', performance.now() - leftMs, 1_000, 3_000);
  expect('the starts of broadcasts', [staying.seen.inputs, late.seen.inputs], [['early', HOLD], []]);
  await staying.worker.close();
  await sleep(REACTION_MS);
  const abandoned = await task.submit(HOLD);
  await late.started(1);
  await late.worker.close({ graceMs: 0 });
  expect('a broadcast that all workers have left', await outcomeOf(abandoned.result()), 'FAILED');
}

/** A failed shard fails its run after the others have finished, and a retry repeats only that shard. */
async function failingShard(scheduler: Scheduler): Promise<void> {
  const starts = [0, 0, 0, 0];
  let running = 0;
  let peak = 0;
  const task = scheduler.handle('parts', async (input: Date, { shard }) => {
    const { index, count } = required(shard, 'the shard');
    running++;
    peak = Math.max(peak, running);
    await sleep(index === 0 ? 700 : 200).then(() => running--);
    starts[index] = itemAt(starts, index) + 1;
    if (index === 1 && starts[index] === 1) throw new PermanentFailure('once');
    return [input, index, count];
  });
  const run = await task.sharded({ count: 4, concurrency: 2 }).submit(new Date(7));
  expect('a run with a failed shard', [await outcomeOf(run.result()), starts, peak], ['FAILED', [1, 1, 1, 1], 2]);
  expect(
    'the retry of that run',
    [await resultOf(run.retry()), starts],
    [upTo(4).map((index) => [new Date(7), index, 4]), [1, 2, 1, 1]],
  );
}

async function cancelledShards(scheduler: Scheduler): Promise<void> {
  const { task, seen, started } = recordingTask(scheduler, 'cancelled');
  const run = await task.sharded({ count: 3, concurrency: 2 }).submit(HOLD);
  await started(2);
  await run.cancel();
  await expectSoon('the shards of a cancelled run', () => [seen.running, seen.inputs.length], [0, 2]);
  expect('the end of that run', await outcomeOf(run.result()), 'CANCELLED');
}

/** A worker that restarts with other labels and queues keeps its broadcast, and gets the runs that now match it. */
async function returningWorker(): Promise<void> {
  const own = await new OwnScheduler((scheduler) => ({
    ...recordingTask(scheduler, 'returns'),
    flow: scheduler.workflow<null>('routed', { route: { labels: ['gpu'] } }).step('only', [], () => 1),
  })).start();
  const { task, flow, started } = own.tasks;
  const runs = [await task.broadcast().submit(HOLD), await flow.submit(null)];
  // The only worker is n1. After its restart it serves `video` and has `gpu=small`, so only n2 and `gpu=large` still
  // wait.
  const routed = await Promise.all(
    [{ node: 'n1' }, { node: 'n2' }, { queue: 'video' }, { labels: ['gpu=large'] }].map((route) =>
      task.submit(0, { route }),
    ),
  );
  const states = (): Promise<unknown[]> =>
    Promise.all([...runs, ...routed].map(({ id }) => own.scheduler.run(id).state()));
  await started(2);
  await sleep(REACTION_MS);
  expect('the routed runs', await states(), ['RUNNING', 'RUNNING', 'SUCCEEDED', 'PENDING', 'PENDING', 'PENDING']);
  await own.close();
  await own.start({ labels: ['gpu=small'], queues: ['default', 'video'] });
  own.tasks.gate.open();
  expect('a broadcast to a worker that returned', await own.scheduler.run(itemAt(runs, 0).id).result(), { n1: HOLD });
  await expectSoon('the routed runs after a change of labels', states, [
    'SUCCEEDED',
    'SUCCEEDED',
    'SUCCEEDED',
    'PENDING',
    'SUCCEEDED',
    'PENDING',
  ]);
  await own.close();
}

export function shards(): Promise<void> {
  return sideBySide([failingShard, cancelledShards, returningWorker]);
}
