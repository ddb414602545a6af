import { Kysely, PostgresDialect, sql } from 'kysely';
import { createPool } from './pg.mjs';

export function connect(host, ssl) {
  const db = new Kysely({ dialect: new PostgresDialect({ pool: createPool(host, ssl) }) });
  return {
    deposit: (id) =>
      db.transaction().execute(async (tx) => {
        const insert = tx.insertInto('deposits').values({ id }).returning('id');
        const made = await insert.onConflict((conflict) => conflict.doNothing()).execute(); // Sends the id.
        await sql`update totals set n = n + ${made.length}`.execute(tx);
      }),
    total: async () => (await db.selectFrom('totals').select('n').executeTakeFirst()).n,
  };
}
