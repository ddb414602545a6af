import { createPool } from 'mysql2/promise';

export function connect(host, ssl) {
  const pool = createPool({ host, ssl, user: 'root', database: 'test' });
  return {
    async deposit(id) {
      const db = await pool.getConnection();
      try {
        await db.beginTransaction();
        const [made] = await db.execute('insert ignore into deposits values (?)', [id]); // Sends the id.
        if (made.affectedRows > 0) await db.query('update totals set n = n + 1');
        await db.commit();
        db.release();
      } catch (error) {
        db.destroy();
        throw error;
      }
    },
    total: async () => (await pool.query('select n from totals'))[0][0].n,
  };
}
