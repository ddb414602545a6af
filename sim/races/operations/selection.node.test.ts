// A search that runs only some checks must give them the verdicts that a whole search gives.
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { hasDatabases, PRELUDE } from '../../database/database.fixture.js';
import { postgres, redis } from '../../database/databases.js';
import { searchOperations } from '../../hunt/operations-test.js';
import { writeProject } from '../../process/simulate.fixture.js';

/** The names of one check's findings, in a whole search and by itself. `routes` are functions that may return a status. */
async function findingsOf(check: string, names: readonly string[], routes: string, options = {}) {
  const folder = writeProject({
    'api.mjs': `${PRELUDE}
      const redis = connectRedis({ host: 'cache' });
      const pool = new (load('pg').Pool)({ host: 'db', user: 'postgres' });
      const value = async (sql) => (await pool.query(sql)).rows[0].n;
      const routes = { ${routes} };
      load('http').createServer(async ({ url }, response) => response.writeHead(await routes[url.slice(1)]() ?? 200).end()).listen(80);`,
    'races.mjs': `export default { servers: {}, operations: { ${names.map((name) => `${name}: () => fetch('http://api/${name}')`).join()} } };`,
  });
  const place = { file: join(folder, 'races.mjs'), test: 'races', index: 0 };
  const operations = Object.fromEntries(names.map((name) => [name, () => undefined]));
  const definition = {
    servers: { db: postgres({ init: 'CREATE TABLE posts AS SELECT 0 AS n' }), cache: redis(), api: './api.mjs' },
    operations,
    healMs: 200,
    ...options,
  };
  const search = async (only?: string) => {
    const host = { only, keep: async () => [], shouldStop: () => false };
    const { findings } = await searchOperations(place, definition, host);
    return findings.map(({ name }) => name).filter((name) => name === check);
  };
  return { whole: await search(), alone: await search(check) };
}

describe.skipIf(!hasDatabases)('a check by itself', () => {
  test('knows what a refused request writes', async () => {
    const routes = `async pay() {
      await redis.sadd('audit', crypto.randomUUID());
      if (await redis.set('paid', 1, 'NX') === null) return 409;
    }`;
    const found = await findingsOf('pay interrupted', ['pay'], routes, { faults: {} });
    expect(found).toEqual({ whole: [], alone: [] });
  });

  test('knows an operation that reads the cache only after another one, and is listed after it', async () => {
    const routes = `
      async show() { if (await value('TABLE posts') > 0) await redis.get('count'); },
      async post() { await redis.set('count', await value('UPDATE posts SET n = n + 1 RETURNING n'), 'EX', 60); }`;
    const found = await findingsOf('post + post', ['post', 'show'], routes);
    expect(found).toEqual({ whole: ['post + post'], alone: ['post + post'] });
  });
});
