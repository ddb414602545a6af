import knex from 'knex';

export function connect(host, ssl) {
  const db = knex({ client: 'mysql2', connection: { host, ssl, user: 'root', database: 'test' } });
  return {
    deposit: (id) =>
      db.transaction(async (tx) => {
        if (await tx('deposits').where({ id }).first()) return; // Sends the id.
        await tx('deposits').insert({ id });
        await tx('totals').increment('n');
      }),
    total: async () => (await db('totals').first()).n,
  };
}
