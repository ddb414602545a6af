import { describe, expect, test } from 'vitest';
import { databaseScenario, hasDatabases, serviceScenario } from '../../database/database.fixture.js';
import { postgres } from '../../database/databases.js';
import { HELPERS, SCHEMA } from '../search/bugs.fixture.js';
import { searchedRuns } from '../search/search.fixture.js';
import { causeOfFailure } from '../cause-of-failure.js';
import { simulate } from '../../process/simulate.fixture.js';
import { OPAQUE_QUEUES, TRACEABLE_QUEUES } from './queues.fixture.js';

/** Three requests each send two statements through the queue, and one after it. Returns the owners, with `?` if uncertain. */
async function ownersBehind(queue: string): Promise<string[]> {
  const client = `const db = await connect();
    ${queue}
    load('http').createServer(async ({ url }, response) => {
      const query = async () => void (await db.query('select pg_sleep(0.1) as ' + url[1]));
      await enqueue(async () => { await query(); await query(); }, query);
      response.end(await query());
    }).listen(80);
    await Promise.all([...'abc'].map((name) => fetch('http://localhost/' + name)));`;
  const scenario = databaseScenario(postgres({ init: SCHEMA }), { client });
  const { result, violation } = await simulate(scenario, { seed: 1 }, { keepAccesses: true, narrate: false });
  expect(violation).toBeUndefined();
  return [...'abc'].map((name) =>
    result.accessLog.accesses
      .filter(({ text, work }) => text.endsWith(name) && work.kind === 'request')
      .map(({ work, mayBeQueued }) => work.label.at(-1) + (mayBeQueued ? '?' : ''))
      .join(''),
  );
}

async function searchedCause(queue: string, routes: string, calls: string) {
  const client = `await Promise.all([${calls}]); await sleep(1500); assert.equal(await call('get', 1), 2);`;
  const background = `${HELPERS} ${queue} const raise = async () => set(1, (await get(1)) + 1);`;
  const scenario = serviceScenario({ init: SCHEMA, routes, client, background });
  for await (const { violations, seed, setup, plan } of searchedRuns(scenario))
    if (violations.length > 0) return causeOfFailure(scenario, { seed, setup, plan }, violations[0]);
  return undefined;
}

describe.skipIf(!hasDatabases)('a statement that waits in memory', () => {
  test.each(Object.entries(TRACEABLE_QUEUES))('keeps its owner behind %s', async (name, queue) => {
    // The request does not wait for the statement that follows an early result.
    const expected = name.includes('early') ? 'xx?x' : 'xxx';
    expect(await ownersBehind(queue)).toEqual([...'abc'].map((owner) => expected.replaceAll('x', owner)));
  });

  test.each(Object.entries(OPAQUE_QUEUES))('is not said to come from another request behind %s', async (_, queue) => {
    expect((await ownersBehind(queue)).join().replaceAll(/.\?/g, '')).toMatch(/^a+,b+,c+$/);
  });

  test("is its request's own inside that request's transaction, even if nothing awaits it", async () => {
    const queue = `const enqueue = async (_, query) => { await db.query('begin'); await query(); void query(); };`;
    expect(await ownersBehind(queue)).toEqual(['aaa', 'bbb', 'ccc']);
  });

  test.each(Object.entries(OPAQUE_QUEUES))('races with a request behind %s', { tags: 'long' }, async (_, queue) => {
    const routes = 'queued: () => enqueue(raise), direct: () => raise()';
    const cause = await searchedCause(queue, routes, "call('queued'), call('direct')");
    expect(cause?.summary).toMatch(/^Cause: a race on counters/);
  });

  test.each([
    ['waits', 'new Promise((resolve) => push(resolve))'],
    ['does not wait', 'void push(() => {})'],
  ])('races in a pool of workers for which the request %s', { tags: 'long' }, async (_, route) => {
    // One worker takes both tasks if the requests take turns.
    const pool = `const idle = [];
      const push = (done) => idle.pop()(done);
      for (const _ of 'ab') (async () => { for (;;) (await new Promise((wake) => idle.push(wake)))(await raise()); })();`;
    const cause = await searchedCause(pool, `raise: () => ${route}`, "call('raise'), call('raise')");
    expect(cause?.summary).toMatch(/^Cause: a race on counters/);
  });

  test('is reported as work that a request started if its owner is unknown', async () => {
    const routes = `first: () => void enqueue(() => query('select pg_sleep(0.5)')),
      queued: () => void enqueue(raise), direct: () => sleep(600).then(raise)`;
    const calls = "call('first').then(() => call('queued')).then(() => call('direct'))";
    const { summary, titles } = await searchedCause(OPAQUE_QUEUES['a queue that returns nothing'], routes, calls);
    expect(summary).toMatch(/^Cause: a race on counters/);
    expect(titles.slice(0, 2)).toEqual(['A: api, work started by GET /first', 'B: api, GET /direct']);
  });
});
