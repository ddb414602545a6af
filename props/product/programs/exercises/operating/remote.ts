// Remote workers and producers that come, go and reconnect.
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { once } from 'node:events';
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scheduler, SchedulerUnavailable } from '../../../../../tasks/index.js';
import { API_PORT } from '../../environment.js';
import { api, MEMBER, remoteScheduler } from '../api.js';
import {
  expect,
  expectMention,
  expectMs,
  expectSoon,
  fail,
  ONCE,
  outcomeOf,
  recordingTask,
  resultsOf,
  upTo,
  HOLD,
} from '../expect.js';

/**
 * Starts a TCP relay to each member. A relay cuts a connection at `cutPercent` of its chunks. In the result, `url` has
 * the relays' addresses, setting `isDown` makes them drop all data, and `cut()` destroys their connections.
 */
async function startRelays(cutPercent: number) {
  const { members } = await api<{ members: string[] }>('GET members');
  const sockets = new Set<Socket>();
  const relays = { url: [] as string[], isDown: false, cut: () => sockets.forEach((socket) => socket.destroy()) };
  let cutMs = -Infinity;
  const forward = (from: Socket, to: Socket): void => {
    sockets.add(from.on('error', () => undefined).on('close', () => to.destroy()));
    from.on('data', (data) => {
      // The pause between cuts lets a heartbeat through in every lease.
      if (randomInt(100) < cutPercent && performance.now() > cutMs + 300) {
        cutMs = performance.now();
        from.destroy();
      } else if (!relays.isDown) to.write(data);
    });
  };
  // A sole member gets two relays, so that the client can fail over.
  for (const member of members.length > 1 ? members : [MEMBER, MEMBER]) {
    const server = createServer((client) => {
      const upstream = connect(API_PORT, member);
      forward(client, upstream);
      forward(upstream, client);
    });
    await once(server.listen(0), 'listening');
    relays.url.push(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  }
  return relays;
}

/** Runs reach the workers whose queues and labels match their routes. */
export async function routing(scheduler: Scheduler): Promise<void> {
  const start = async (name: string, labels: string[], queues: string[]): Promise<Scheduler> => {
    const worker = remoteScheduler({ name, labels, queues });
    worker.handle('routed', () => name);
    await worker.start();
    return worker;
  };
  const task = scheduler.task('routed');
  const workers = [
    await start('plain', ['region=eu'], ['default']),
    await start('video', ['gpu', 'region=us'], ['video']),
  ];
  const waiting = await task.submit(null, { route: { labels: ['gpu', 'region'] } });
  const routes = [{}, {}, { queue: 'video' }, { labels: ['region'] }, { queue: 'video', labels: ['region=us'] }];
  expect(
    'the chosen workers',
    await resultsOf(await Promise.all(routes.map((route) => task.submit(null, { route })))),
    ['plain', 'plain', 'video', 'plain', 'video'],
  );
  expectMention('why a routed run waits', await waiting.heldBack(), 'gpu');
  workers.push(await start('late', ['gpu', 'region=us'], ['default']));
  expect('the worker of a run that waited', await waiting.result(), 'late');
  expect(
    'the workers of a label',
    await resultsOf(await task.submitMany([1, 2], { route: { labels: ['region=eu'] } })),
    ['plain', 'plain'],
  );
  expect(
    'the owners of a shard',
    new Set(await resultsOf(await task.submitMany(upTo(4), { route: { shard: 'one' } }))).size,
    1,
  );
  expect(
    'the workers of a broadcast',
    Object.values(await (await task.broadcast().submit(null)).result())
      .map(String)
      .sort(),
    ['late', 'plain'],
  );
  await Promise.all(workers.map((worker) => worker.close()));
}

/** A worker that closes lets its attempts finish for `graceMs`, and hands the rest over with their checkpoints. */
export async function handOver(scheduler: Scheduler): Promise<void> {
  const worker = remoteScheduler({ concurrency: 3 });
  let starts = 0;
  worker.handle('moved', async (ms: number, { signal, progress }) => {
    starts++;
    return sleep(ms, 'first worker', { signal }).finally(() => progress('saved'));
  });
  await worker.start();
  const submit = (ms: number, maxAttempts: number) =>
    scheduler.task('moved', { retry: { maxAttempts, initialMs: 10 } }).submit(ms);
  const runs = await Promise.all([submit(900, 1), submit(9_000, 1), submit(9_000, 2)]);
  await expectSoon('the starts before a shutdown', () => starts, 3);
  const closingMs = performance.now();
  await Promise.all([worker.close({ graceMs: 1_500 }), submit(0, 2).then((run) => runs.push(run))]);
  expectMs('a shutdown', performance.now() - closingMs, 1_500);
  scheduler.handle('moved', (_ms: number, { attempt, checkpoint }) =>
    attempt === 2 ? fail() : [attempt, checkpoint ?? 'none'],
  );
  // One finished in time, one had no second attempt, one resumed from its checkpoint, and one came after the close.
  expect('the runs after a shutdown', await resultsOf(runs), ['first worker', 'FAILED', [3, 'saved'], [1, 'none']]);
  expectMs('a hand-over', performance.now() - closingMs, 1_500, 1_500);
}

/** Lost requests and responses neither repeat nor lose anything, as long as the worker keeps its lease. */
export async function cutConnections(scheduler: Scheduler): Promise<void> {
  const relays = await startRelays(20);
  const remote = remoteScheduler({ url: relays.url, concurrency: 3 });
  const { task, seen, started } = recordingTask(remote, 'cut', {}, 300);
  const steps: string[] = [];
  const durable = remote.durable('cut-durable', async (_input: null, run) => {
    for (let count = 0; count < 3; count++) {
      const item = await run.waitFor<string>('item');
      await run.step('use', ({ log }) => {
        log.info(item);
        return steps.push(item);
      });
    }
  });
  await remote.start();
  const held = await task.submit(HOLD);
  const durableRun = await durable.submit(null);
  await started(1);
  for (const item of ['a', 'b', 'c']) {
    const inputs = [`${item}1`, `${item}2`];
    setTimeout(relays.cut, randomInt(400));
    const [results] = await Promise.all([task.submitMany(inputs).then(resultsOf), durableRun.signal('item', item)]);
    expect('the results over cut connections', results, inputs);
  }
  await durableRun.result();
  expect('the attempts that survived the cuts', seen.running, 1);
  relays.isDown = true;
  await scheduler.run(held.id).cancel();
  await sleep(200);
  relays.isDown = false;
  relays.cut();
  await expectSoon('the running attempts after a missed cancellation', () => seen.running, 0);
  expect('the starts and steps over cut connections', [seen.inputs.length, steps], [7, ['a', 'b', 'c']]);
  await remote.close();
}

/** A worker that is cut off aborts its attempts when its lease ends, before the cluster reclaims them. */
export async function lostLease(scheduler: Scheduler): Promise<void> {
  const leaseMs = 2_000;
  const relays = await startRelays(0);
  const remote = remoteScheduler({ url: relays.url, leaseMs, requestTimeoutMs: 1_000 });
  const { task, seen, gate, started } = recordingTask(remote, 'leased', { retry: { initialMs: 10 } });
  await remote.start();
  const retried = await task.submit(HOLD);
  const unretried = await remote.task('leased', ONCE).submit(HOLD);
  const results = resultsOf([retried, unretried]);
  await started(2);
  await sleep(randomInt(1.5 * leaseMs));
  relays.isDown = true;
  // This request is sent into the outage, and never answered.
  const lost = remote
    .run('leased=none')
    .cancel()
    .catch((error: SchedulerUnavailable) => error.mayHaveHappened);
  await sleep(leaseMs / 2);
  expect('the attempts within their lease', seen.running, 2);
  const reclaimed = outcomeOf(scheduler.run(unretried.id).result()).then(() => seen.running);
  await sleep(leaseMs / 2 + 50);
  expect('the attempts after their lease', seen.running, 0);
  const expiredMs = performance.now();
  expect('the attempts that still ran when they were reclaimed', await reclaimed, 0);
  expectMs('the time to reclaim an attempt', performance.now() - expiredMs, 0, leaseMs);
  expect('whether an unanswered request may have happened', await lost, true);
  gate.open();
  relays.isDown = false;
  relays.cut();
  expect('the results and starts after an outage', [await results, seen.inputs.length], [[HOLD, 'FAILED'], 3]);
  await remote.close();
}
