import { expect, test } from 'vitest';
import { runRepeatably } from './repeat.fixture.js';

const HELPERS = `
  import { setTimeout as sleep } from 'node:timers/promises';
  const seconds = () => Math.round(performance.now() / 1000);`;

test('p-queue limits concurrency and rate, and times tasks out', async () => {
  const n1 = `${HELPERS}
    import PQueue from 'p-queue';
    const queue = new PQueue({ concurrency: 2, intervalCap: 3, interval: 10_000 });
    const run = async () => { const start = seconds(); await sleep(2000 + Math.random() * 100); return start; };
    console.log((await queue.addAll(Array(7).fill(run))).join());
    await queue.add(() => sleep(9000), { timeout: 3000 }).catch((error) => console.log(error.name, seconds()));`;
  expect(await runRepeatably({ n1 })).toEqual(['0,0,2,10,10,12,20', 'TimeoutError 25']);
});

test('p-retry backs off exponentially, with jitter from the seed', async () => {
  const n1 = `${HELPERS}
    import pRetry from 'p-retry';
    const times = [];
    const flaky = (attempt) => { times.push(performance.now()); if (attempt < 5) throw new Error('not yet'); return attempt; };
    console.log(await pRetry(flaky, { randomize: true }));
    console.log(times.slice(1).map((ms, i) => (ms - times[i]) / 2 ** i).join());`;
  const [attempts, delays] = await runRepeatably({ n1 });
  expect(attempts).toBe('5');
  const baseDelaysMs = delays!.split(',').map(Number);
  expect(new Set(baseDelaysMs).size).toBe(4);
  for (const ms of baseDelaysMs) expect(ms).toSatisfy((each) => each >= 1000 && each <= 2001);
});

test('async-mutex prevents a lost update, and gives up after a timeout', async () => {
  const n1 = `${HELPERS}
    import { E_TIMEOUT, Mutex, withTimeout } from 'async-mutex';
    const mutex = new Mutex();
    for (const guard of [(work) => work(), (work) => mutex.runExclusive(work)]) {
      let count = 0;
      const add = async () => { const read = count; await sleep(Math.random() * 10); count = read + 1; };
      await Promise.all(Array.from({ length: 10 }, () => guard(add)));
      console.log(count);
    }
    await mutex.acquire();
    await withTimeout(mutex, 20_000).acquire().catch((error) => console.log(error === E_TIMEOUT, seconds()));`;
  expect(await runRepeatably({ n1 })).toEqual(['1', '10', 'true 20']);
});

test('opossum opens the circuit after timeouts, and closes it when the service is back', async () => {
  const n1 = `${HELPERS}
    import CircuitBreaker from 'opossum';
    const call = () => sleep(seconds() < 10 ? 5000 : Math.random() * 10, 'ok');
    const breaker = new CircuitBreaker(call, { timeout: 1000, resetTimeout: 15_000, volumeThreshold: 2 });
    for (const event of ['open', 'halfOpen', 'close']) breaker.on(event, () => console.log(event, seconds()));
    for (const pauseMs of [0, 0, 0, 20_000]) console.log(await sleep(pauseMs).then(() => breaker.fire()).catch(({ code }) => code));`;
  expect((await runRepeatably({ n1 })).join()).toBe('ETIMEDOUT,open 2,ETIMEDOUT,EOPENBREAKER,halfOpen 17,close 22,ok');
});

test('bottleneck spaces jobs out and refills its reservoir', async () => {
  const n1 = `${HELPERS}
    import Bottleneck from 'bottleneck';
    const limiter = new Bottleneck({ minTime: 1000, reservoir: 3, reservoirRefreshAmount: 3, reservoirRefreshInterval: 10_000 });
    // The refill timer does not keep a process running.
    const keepAlive = setInterval(() => {}, 60_000);
    console.log((await Promise.all(Array.from({ length: 7 }, () => limiter.schedule(async () => seconds())))).join());
    clearInterval(keepAlive);`;
  expect(await runRepeatably({ n1 })).toEqual(['0,1,2,10,11,12,20']);
});
