// A race must not hide behind a limit of the search.
import { describe, expect, test } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { postgres, redis } from '../../database/databases.js';
import { entriesIn, report, TURNS } from './service.fixture.js';

describe.skipIf(!hasDatabases)('the search', () => {
  test('interrupts a loop in every round', { tags: 'long' }, async () => {
    // Only one round writes a value that it has read earlier. A second request waits, so starting both together finds nothing.
    const code = `let running = 0;
      async function handle() {
        if (running++ > 0) await sleep(100);
        const text = 'UPDATE turns SET n = coalesce($1, n) + $2 RETURNING n';
        for (let round = 0, n; round < 12; round++) n = await turn({ text, values: round === 6 ? [n, 1] : [null, 0] });
        running--;
      }`;
    const text = await report(code, { db: postgres({ init: TURNS }) });
    expect(entriesIn(text), text).toEqual(['send + send: turns.n']);
  });

  test('fails if a loop has too many rounds, until that is accepted', { tags: 'long' }, async () => {
    const code =
      "async function handle() { for (let round = 0; round < 60; round++) await turn('UPDATE turns SET n = 1 RETURNING n'); }";
    const servers = { db: postgres({ init: TURNS }) };
    const accept = entriesIn(await report(code, servers));
    expect(accept).toEqual(['send + send: long loop']);
    expect(await report(code, servers, 1, { accept })).toMatch(/^0 failures and 0 warnings/);
  });

  test('compares a key that soon expires, beside one that expires during the request', async () => {
    const code = `const redis = connectRedis({ host: 'cache' });
      async function handle() {
        await redis.set('seen', 1, 'PX', 40);
        await redis.set('guesses', Number(await redis.get('guesses')) + 1, 'PX', 800);
      }`;
    const text = await report(code, { cache: redis() });
    expect(entriesIn(text), text).toEqual(['send + send: guesses.value']);
  });
});
