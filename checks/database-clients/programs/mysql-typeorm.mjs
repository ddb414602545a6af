import { DataSource, EntitySchema } from 'typeorm';

const Deposit = new EntitySchema({ name: 'deposits', columns: { id: { type: 'int', primary: true } } });

export async function connect(host, ssl) {
  const options = { host, ssl, username: 'root', database: 'test' };
  const db = await new DataSource({ type: 'mysql', entities: [Deposit], ...options }).initialize();
  return {
    deposit: (id) =>
      db.transaction(async (tx) => {
        if (await tx.existsBy(Deposit, { id })) return; // Sends the id.
        await tx.insert(Deposit, { id });
        await tx.query('update totals set n = n + 1');
      }),
    total: async () => (await db.query('select n from totals'))[0].n,
  };
}
