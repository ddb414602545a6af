import { describe, expect, test } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { postgres } from '../../database/databases.js';
import { entriesIn, report, TURNS, WAS_OVERTAKEN } from './service.fixture.js';

const SCHEMA = `${TURNS}
  CREATE ROLE clerk; GRANT ALL ON turns TO clerk;
  ALTER DATABASE postgres SET app.region = 'eu';
  CREATE FUNCTION enter(tenant text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
    PERFORM set_config('app.tenant', tenant, false), pg_advisory_lock(7); END $$;
  CREATE FUNCTION leave() RETURNS void LANGUAGE plpgsql AS $$ BEGIN
    RESET app.tenant; PERFORM pg_advisory_unlock(7); END $$;
  CREATE FUNCTION choose(name text, value text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
    EXECUTE format('SET %s = %L', name, value); END $$;
  CREATE FUNCTION hurry() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN SET work_mem = '9MB'; RETURN NULL; END $$;
  CREATE TABLE visits (); CREATE TRIGGER hurry BEFORE INSERT ON visits FOR EACH ROW EXECUTE FUNCTION hurry();`;

/** `always` runs in each request, and `overtaken` only after a conflict. The pool closes a connection after `idleMs`. */
function service(always: string, overtaken: string, idleMs = 0): string {
  return `pool.options.idleTimeoutMillis = ${idleMs};
    async function handle() {
      const isOvertaken = ${WAS_OVERTAKEN};
      await pool.query(${JSON.stringify(always)});
      if (isOvertaken) await pool.query(${JSON.stringify(overtaken)});
    }`;
}

describe.skipIf(!hasDatabases)('session state that the database sets itself', () => {
  const servers = () => ({ db: postgres({ init: SCHEMA }) });

  test('shows a race, also if the pool closes the connection before the trial ends', async () => {
    const leaks = `SELECT enter('ann'), choose('app.plan', 'free'); INSERT INTO visits DEFAULT VALUES;
      DO $$ BEGIN SET ROLE clerk; END $$`;
    const text = await report(service("SELECT enter('bob'), leave()", leaks, 1500), servers(), 1, { healMs: 3000 });
    const names = ['SET app.plan', 'SET app.tenant', 'SET role', 'SET work_mem', 'advisory lock'];
    expect(entriesIn(text), text).toEqual(names.map((name) => `send + send: ${name}`));
  });

  test('raises no alarm if it is taken back, or if every request leaves it', async () => {
    const always = "SELECT choose('app.request', gen_random_uuid()::text); INSERT INTO visits DEFAULT VALUES";
    const overtaken = `SELECT enter('ann'), leave(), choose('app.region', 'eu'), set_config('app.local', 'x', true);
      DO $$ BEGIN SET app.undone = 1; RAISE 'undo'; EXCEPTION WHEN OTHERS THEN END $$`;
    const job = `setInterval(async () => {
      const session = await pool.connect();
      await session.query('SELECT pg_advisory_lock_shared($1)', [Date.now()]);
      await sleep(20);
      await session.query('SELECT pg_advisory_unlock_all()');
      session.release();
    }, 170);`;
    const text = await report(job + service(always, overtaken, 1500), servers(), 1, { healMs: 3000 });
    expect(text).toMatch(/^0 failures and 0 warnings/);
  });

  test('is named if it cannot be compared', async () => {
    const overtaken = `DO $$ BEGIN ALTER ROLE clerk SET work_mem = '9MB'; END $$;
      SELECT set_config('app.n' || n, 'x', false) FROM turns`;
    const text = await report(service('SELECT 1', overtaken), servers());
    expect(entriesIn(text), text).toEqual(['pg_db_role_setting', 'set_config']);
  });
});
