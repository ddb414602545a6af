import pg from 'pg';

export function createPool(host, ssl) {
  const pool = new pg.Pool({ host, ssl, user: 'postgres', max: 2, query_timeout: 3000, connectionTimeoutMillis: 3000 });
  return pool.on('error', () => {}).on('connect', (client) => client.on('error', () => {}));
}

const DEPOSIT = `with made as (insert into deposits values ($1) on conflict do nothing returning id)
  update totals set n = n + (select count(*) from made)`;

export function connect(host, ssl) {
  const pool = createPool(host, ssl);
  return {
    async deposit(id) {
      await pool.query(DEPOSIT, [id]); // Sends the id.
    },
    total: async () => (await pool.query('select n from totals')).rows[0].n,
  };
}
