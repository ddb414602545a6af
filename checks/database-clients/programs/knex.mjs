import knex from 'knex';

export function connect(host, ssl) {
  const db = knex({ client: 'pg', connection: { host, ssl, user: 'postgres', query_timeout: 3000 } });
  return {
    deposit: (id) =>
      db.transaction(async (tx) => {
        const made = await tx('deposits').insert({ id }, 'id').onConflict().ignore(); // Sends the id.
        if (made.length > 0) await tx('totals').increment('n');
      }),
    total: async () => (await db('totals').first()).n,
  };
}
