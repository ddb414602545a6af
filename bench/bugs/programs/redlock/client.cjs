const { setTimeout: sleep } = require('node:timers/promises');
const Redis = require('ioredis');
const { default: Redlock } = require('redlock');
const { retry } = require('../instances.cjs');

const redlock = new Redlock([new Redis({ host: 'redis' })], { retryCount: process.env.FIXED ? 0 : 50 });

async function work() {
  const lock = await retry(() => redlock.acquire(['report'], 1000));
  await sleep(500);
  await (await lock.extend(1000)).release();
}

Promise.all([work(), work()]).then(() => process.exit());
