import { sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import { integer, pgTable } from 'drizzle-orm/pg-core';
import { createPool } from './pg.mjs';

const deposits = pgTable('deposits', { id: integer() });
const totals = pgTable('totals', { n: integer() });

export function connect(host, ssl) {
  const db = drizzle(createPool(host, ssl));
  return {
    deposit: (id) =>
      db.transaction(async (tx) => {
        const made = await tx.insert(deposits).values({ id }).onConflictDoNothing().returning(); // Sends the id.
        await tx.update(totals).set({ n: sql`n + ${made.length}` });
      }),
    total: async () => (await db.select().from(totals))[0].n,
  };
}
