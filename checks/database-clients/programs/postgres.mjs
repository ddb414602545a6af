import postgres from 'postgres';

export function connect(host, ssl) {
  const sql = postgres({ host, ssl, user: 'postgres', connect_timeout: 3 });
  return {
    deposit: (id) =>
      sql.begin(async (tx) => {
        const made = await tx`insert into deposits values (${id}) on conflict do nothing returning id`; // Sends the id.
        await tx`update totals set n = n + ${made.length}`;
      }),
    total: async () => (await sql`select n from totals`)[0].n,
  };
}
