// The same services on PostgreSQL and on MySQL, each at its default isolation level.
import { describe, expect, it } from 'vitest';
import { hasDatabases, hasMysql, serviceScenario } from '../database/database.fixture.js';
import { causeLines } from '../explanation/format/cause-text.js';
import { causeOfFailure } from './cause-of-failure.js';
import { searchedRuns } from './search/search.fixture.js';

const init = `create table counters (id int primary key, n int); insert into counters values (1, 0);
  create table users (name varchar(20)); create table names (name varchar(20) primary key);
  create table doctors (id int primary key, on_call int); insert into doctors values (1, 1), (2, 1);
  create table carts (id int primary key); insert into carts values (100);`;

/** Requests 1 and 2 run `buggy` or `fixed` in a transaction. `check` counts rows afterwards. */
const BUGS = {
  'a lost update': {
    buggy: `const [{ n }] = await query('select n from counters where id = 1');
      await query('update counters set n = $1 where id = 1', n + 1);`,
    fixed: `const [{ n }] = await query('select n from counters where id = 1 for update');
      await query('update counters set n = $1 where id = 1', n + 1);`,
    check: ['counters where n = 2', 1],
    cause: /^Cause: a race on counters\. .'s SELECT ran before .'s (UPDATE|COMMIT)\b.*\n.*returns 1 row: \(n = 1\)/,
  },
  'a duplicate from check-then-insert': {
    buggy: `if ((await query('select name from users where name = $1', 'ann')).length === 0)
      await query('insert into users values ($1)', 'ann');`,
    fixed: `if (await query('insert into names values ($1)', 'ann').catch(() => false))
      await query('insert into users values ($1)', 'ann');`,
    check: ['users', 1],
    cause: /^Cause: a race on users\. .'s SELECT ran before .'s (INSERT|COMMIT)\b.*\n.*returns 1 row: \(name = 'ann'\)/,
  },
  'write skew': {
    buggy: `if ((await query('select id from doctors where on_call = 1')).length > 1)
      await query('update doctors set on_call = 0 where id = $1', id);`,
    fixed: `if ((await query('select id from doctors where on_call = 1 order by id for update')).length > 1)
      await query('update doctors set on_call = 0 where id = $1', id);`,
    check: ['doctors where on_call = 1', 1],
    cause: /^Cause: a race on doctors\. .'s SELECT ran before .'s (UPDATE|COMMIT)\b.*\n.*returns 1 row/,
  },
  // In MySQL, the last SELECT sees the other row as of the first SELECT.
  'write skew that is checked after the write': {
    buggy: `await query('select n from counters');
      await query('update doctors set on_call = 0 where id = $1', id);
      if ((await query('select id from doctors where on_call = 1')).length === 0) await query('rollback');`,
    fixed: `await query('select n from counters for update');
      await query('update doctors set on_call = 0 where id = $1', id);
      if ((await query('select id from doctors where on_call = 1')).length === 0) await query('rollback');`,
    check: ['doctors where on_call = 1', 1],
    cause: /^Cause: a race on doctors\. .'s SELECT (ran|used a snapshot from) before .'s UPDATE\b.*\n.*returns 0 rows/,
  },
  // The two requests use different rows. Only InnoDB locks the gap in which both are missing.
  'a gap-lock deadlock': {
    buggy: `if ((await query('select id from carts where id = $1 for update', id)).length === 0)
      await query('insert into carts values ($1)', id);`,
    fixed: "await query('insert into carts values ($1)', id);",
    check: ['carts', 3],
    cause:
      /^Deadlock: (.)'s INSERT waits for a lock that (.) holds, and \2's INSERT waits for a lock that \1 holds\. MySQL aborted \1\./,
  },
} as const;

/** Returns the cause of the first failure that the search finds. */
async function search(body: string, [rows, count]: readonly [string, number], isMysql: boolean) {
  const scenario = serviceScenario({
    ...{ init, isMysql },
    routes: `act: (text, id = Number(text)) => transaction(async (query) => { ${body} }), rows: () => query('select * from ${rows}')`,
    client: `await Promise.all([call('act', 1), call('act', 2)]); assert.equal((await call('rows')).length, ${count});`,
  });
  let trials = 0;
  for await (const { seed, setup, plan, violations } of searchedRuns(scenario)) {
    trials++;
    if (violations[0] === undefined) continue;
    const cause = await causeOfFailure(scenario, { seed, setup, plan }, violations[0]);
    return causeLines(cause!)
      .join('\n')
      .replaceAll(/ \(\S+\.mjs:\d+\)/g, '');
  }
  return trials > 0 ? 'passes' : 'has no conflicts';
}

describe.each([
  ['PostgreSQL', false, hasDatabases],
  ['MySQL', true, hasMysql()],
])('on %s', (_, isMysql, isInstalled) => {
  describe.skipIf(!isInstalled).each(Object.entries(BUGS))('%s', (name, { buggy, fixed, check, cause }) => {
    const occurs = isMysql || !name.includes('gap');
    const options = { timeout: 600_000, tags: isMysql && /lost|gap/.test(name) ? [] : ['long'] };

    it(occurs ? 'is found, with its cause' : 'does not occur', options, async () => {
      expect(await search(buggy, check, isMysql)).toMatch(occurs ? cause : /^(passes|has no conflicts)$/);
    });

    if (!occurs) return;
    it('passes once it is fixed', { ...options, tags: ['long'] }, async () => {
      expect(await search(fixed, check, isMysql)).toBe('passes');
    });
  });
});
