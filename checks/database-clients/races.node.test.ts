// BullMQ and Redlock reach Redis only through Lua scripts. The search must see through those, within one block of seeds.
import { describe, expect, test } from 'vitest';
import { hasDatabases, serviceScenario, type Service } from '../../sim/database/database.fixture.js';
import { HELPERS, SCHEMA } from '../../sim/races/search/bugs.fixture.js';
import { searchedRuns } from '../../sim/races/search/search.fixture.js';
import { hasPackages } from '../../test-support/installed-packages.fixture.js';
import { FOLDER } from './scenarios.js';

const LIBRARIES = `
  const library = createRequire(${JSON.stringify(`${FOLDER}/programs/`)});
  const connection = { host: 'cache', maxRetriesPerRequest: null };
  const raise = async () => set(1, (await get(1)) + 1);`;
const bullmq = (handler: string): string => `
  const { Queue, Worker } = library('bullmq');
  const queue = new Queue('mail', { connection }).on('error', () => {});
  new Worker('mail', ${handler}, { connection, concurrency: 2 }).on('error', () => {});`;
const expectCounter = (n: number): string => `await sleep(3000); assert.equal(await call('get', 1), ${n});`;
const TWICE = `await sleep(500); await Promise.all([call('send'), call('send')]);`;

/** Each service has one race, and the search names the order that shows it. */
const RACES: Readonly<Record<string, readonly [Service, trial: RegExp]>> = {
  'a BullMQ job that runs before the commit of its request': [
    {
      routes: `send: () => transaction(async (run) => { await set(2, 1, run); await queue.add('send', {}); })`,
      background: bullmq('async () => set(1, await get(2))'),
      client: `await sleep(500); await call('send'); ${expectCounter(1)}`,
    },
    /job from bull:mail/,
  ],
  'two BullMQ jobs that lose an update': [
    {
      routes: `send: async () => void (await queue.add('send', {}))`,
      background: bullmq('raise'),
      client: TWICE + expectCounter(2),
    },
    /job from bull:mail/,
  ],
  'two requests that both find a BullMQ queue empty': [
    {
      routes: `async send() { if ((await queue.getDelayedCount()) === 0) await queue.add('send', {}, { delay: 2000 }); }`,
      background: bullmq('() => add(1, 1)'),
      client: TWICE + expectCounter(1),
    },
    /EVAL/,
  ],
  'a lock of Redlock that expires': [
    {
      routes: `async send() {
        const lock = await redlock.acquire(['counter'], 4000);
        await raise();
        await redlock.release(lock, { retryCount: 0 }).catch(() => {});
      }`,
      background: `const redlock = new (library('redlock').default)([redis], { retryCount: -1 });`,
      client: TWICE + expectCounter(2),
    },
    /expired after 4000 ms/,
  ],
  'a read before the lock of Redlock': [
    {
      routes: `async send() {
        const n = await get(1);
        await redlock.using(['counter'], 60_000, () => set(1, n + 1));
      }`,
      background: `const redlock = new (library('redlock').default)([redis], { retryCount: -1 });`,
      client: TWICE + expectCounter(2),
    },
    /held/,
  ],
};

describe.skipIf(!hasDatabases || !hasPackages(`${FOLDER}/programs`))('the search', () => {
  test.each(Object.entries(RACES))('finds %s', async (_, [service, trial]) => {
    const background = LIBRARIES + HELPERS + service.background;
    const failedTrials: (string | undefined)[] = [];
    const databases = { init: SCHEMA, hasRedis: true, redisSettings: { appendfsync: 'always' } };
    for await (const run of searchedRuns(serviceScenario({ ...service, background, ...databases }))) {
      if (run.verdict !== 'failed') continue;
      expect(run.violations[0]!.message).toContain('AssertionError');
      failedTrials.push(run.trial);
      break;
    }
    expect(failedTrials).toEqual([expect.stringMatching(trial)]);
  });
});
