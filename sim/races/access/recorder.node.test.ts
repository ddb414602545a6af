import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { describe, expect, test } from 'vitest';
import { databaseScenario, hasDatabases } from '../../database/database.fixture.js';
import { postgres } from '../../database/databases.js';
import { simulate, writeProject } from '../../process/simulate.fixture.js';
import type { AccessLog } from './access.js';
import { AccessRecorder } from './recorder.js';

const database = postgres({ init: 'create table t (id int primary key, n int); insert into t values (1, 0), (2, 0)' });

async function run(client: string, expected?: unknown) {
  const { result, violation } = await simulate(
    databaseScenario(database, { client }),
    { seed: 1 },
    { keepAccesses: true },
  );
  expect(violation).toEqual(expected);
  return { ...result.accessLog, narration: result.narration };
}

/** The last word of each statement, grouped by work. */
const chainsOf = ({ accesses, works }: AccessLog): string[] =>
  works.map((own) => accesses.flatMap(({ work, text }) => (work === own ? text.split(' ').at(-1) : [])).join(' '));

const PROJECT = {
  'db.ts': `import pg from 'pg';
    import { send } from 'helper';
    const pool: pg.Pool = new pg.Pool({ host: 'db', user: 'postgres', max: 1 });
    export const query = (sql: string) => send(pool, sql);
    export async function later(sql: string) {
      const client = await pool.connect();
      await client.query(sql).finally(() => client.release());
    }`,
  'node_modules/helper/index.js': 'export function send(pool, sql) { return pool.query(sql); }',
  'main.ts': `import { later, query } from './db.ts';
    interface Unused {}
    const [FIRST, SECOND] = ['select id from t', 'select n from t'];
    async function handle() {
      await query(FIRST);
      await query(SECOND);
      await later('select from t');
    }
    export const done = Promise.all([handle(), handle()]);`,
};

describe.skipIf(!hasDatabases)('the accesses of a run', () => {
  test.each([
    ['main.ts', undefined],
    ['out/main.cjs', { format: 'cjs', sourcemap: 'linked' }],
    ['out/main.mjs', { format: 'esm', sourcemap: 'inline' }],
  ] as const)('have the lines that call a wrapper, in %s', async (file, bundle) => {
    const folder = writeProject(PROJECT);
    const [entryPoints, outfile] = [[join(folder, 'main.ts')], join(folder, file)];
    if (bundle)
      buildSync({ entryPoints, outfile, bundle: true, minify: true, platform: 'node', external: ['pg'], ...bundle });
    const { accesses } = await run(`await (await import(${JSON.stringify(outfile)})).done;`);
    expect(accesses.map(({ caller }) => caller.place)).toEqual(
      [5, 5, 6, 6, 7, 7].map((line) => `${entryPoints[0]}:${line}`),
    );
  });

  test('form one piece of background work for each chain of awaits, and can be taken in parts', async () => {
    const log = await run(`
      const pool = new (load('pg').Pool)({ host: 'db', user: 'postgres', max: 1 });
      async function chain(name) {
        for (const n of [1, 2]) {
          const client = await pool.connect();
          await client.query({ name, text: 'select 1 as ' + name });
          client.release();
          await sleep(n);
        }
      }
      setTimeout(chain, 5, 'c');
      await Promise.all([chain('a'), chain('b'), sleep(1000)]);`);
    expect(chainsOf(log)).toEqual(['a a', 'b b', 'c c']);
    const finished = ({ accesses }: AccessLog) =>
      accesses.filter(({ reply }) => reply?.received).map(({ text, offset, reply }) => [text, offset, reply]);
    for (const at of log.narration.keys()) {
      const recorder = new AccessRecorder(new Set(['db']));
      const parts = [log.narration.slice(0, at), log.narration.slice(at)].map((part) =>
        recorder.take(part, () => ({ touches: [] })),
      );
      expect(parts.flatMap(finished)).toEqual(finished(log));
    }
  });

  test('belong to each message of a WebSocket', async () => {
    const log = await run(`
      const [db, { WebSocket, WebSocketServer }] = [await connect(), load('ws')];
      new WebSocketServer({ port: 80 }).on('connection', (socket) =>
        socket.on('message', (name) => db.query('select 1 as ' + name, () => db.query('select 2 as ' + name))));
      const socket = new WebSocket('ws://localhost');
      for (const name of 'ab') socket.send(await sleep(500, name));
      await sleep(500);`);
    expect(chainsOf(log)).toEqual(['', 'a a', 'b b']);
  });

  test('leave a request when they repeat after its response', async () => {
    const { accesses } = await run(`
      const db = await connect();
      load('http').createServer((_, response) => response.end(void setInterval(() => db.query('select'), 300))).listen(80);
      await fetch('http://localhost?api_key=1&n=2');
      await sleep(800);`);
    expect(accesses.map(({ work }) => work.label)).toEqual(['GET /?api_key=***&n=2', 'background work']);
  });

  test('show who waits for a lock and for the pool at the end', async () => {
    const { accesses, works } = await run(
      `
      const pool = new (load('pg').Pool)({ host: 'db', user: 'postgres', max: 3 });
      for (const id of [1, 2]) await (await pool.connect()).query('begin; delete from t where id = ' + id);
      for (const id of [2, 1]) pool.query('update t set n = 1 where id = $1', [id]);
      await new Promise(() => {});`,
      expect.stringMatching(/^clientsFinish(?!.*its timer).*waits for a lock held by/),
    );
    expect(accesses.map(({ wait }) => wait)).toEqual([undefined, undefined, { holder: 'client#2' }]);
    expect(works.filter(({ waitsForPool }) => waitsForPool)).toHaveLength(1);
  });
});
