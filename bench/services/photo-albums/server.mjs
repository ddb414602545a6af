// A photo library. An album exists as long as it contains a photo.
import { db, HttpError, isFixed, listen, requirePremiumPlan, route, transaction } from '../platform.mjs';

function changeLibrary(user, sql, values) {
  return transaction(async (client) => {
    if (isFixed) await client.query('SELECT pg_advisory_xact_lock($1)', [user.tenant_id]);
    const { rowCount } = await client.query(sql, values);
    if (rowCount === 0) throw new HttpError(404, 'No such photo.');
  });
}

route('POST', '/photos', async ({ user, body }) => {
  await changeLibrary(user, 'INSERT INTO photos VALUES ($1, $2)', [body.name, body.album]);
});

route('PATCH', '/photos/:name', async ({ user, params, body }) => {
  await requirePremiumPlan(user);
  await changeLibrary(user, 'UPDATE photos SET album = $2 WHERE name = $1', [params.name, body.album]);
});

route('DELETE', '/photos/:name', async ({ user, params }) => {
  await changeLibrary(user, 'DELETE FROM photos WHERE name = $1', [params.name]);
});

route('GET', '/albums', async () => {
  const { rows } = await db.query(
    'SELECT a.name, count(p.name)::int AS photos FROM albums a LEFT JOIN photos p ON p.album = a.name GROUP BY a.name',
  );
  return rows;
});

listen();
