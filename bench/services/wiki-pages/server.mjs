// A wiki whose pages form a tree.
import { db, first, HttpError, isFixed, listen, route, transaction } from '../platform.mjs';

route('POST', '/pages', async ({ body }) => {
  await db.query('INSERT INTO pages (slug) VALUES ($1)', [body.slug]);
});

route('PUT', '/pages/:slug/parent', ({ user, params: { slug }, body }) =>
  transaction(async (client) => {
    if (isFixed) await client.query('SELECT pg_advisory_xact_lock($1)', [user.tenant_id]);
    const { breadcrumbs } = await first(client, 'SELECT breadcrumbs($1)', [body.parent]);
    if (!breadcrumbs) throw new HttpError(404, 'No such page.');
    const { rows } = await client.query('SELECT * FROM pages WHERE slug = ANY($1) ORDER BY slug FOR NO KEY UPDATE', [
      [slug, ...breadcrumbs],
    ]);
    const parents = new Map(rows.map((page) => [page.slug, page.parent]));
    for (let ancestor = body.parent; ancestor; ancestor = parents.get(ancestor)) {
      if (ancestor === slug) throw new HttpError(409, 'A page cannot be moved below itself.');
    }
    await client.query('UPDATE pages SET parent = $2 WHERE slug = $1', [slug, body.parent]);
  }),
);

route('GET', '/sidebar', async () => {
  const { rows } = await db.query('SELECT slug FROM sidebar');
  return rows;
});

listen();
