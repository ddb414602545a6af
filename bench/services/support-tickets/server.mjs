// A help desk. A background job removes uploads that are still unused after a week.
import { db, first, HttpError, isFixed, listen, logError, route } from '../platform.mjs';

async function removeExpiredUploads(cleanupId) {
  const { rows } = await db.query(
    "SELECT id FROM uploads WHERE ticket_id IS NULL AND uploaded_at < now() - interval '7 days' ORDER BY id",
  );
  for (const { id } of rows) {
    const upload = await first(db, 'SELECT ticket_id FROM uploads WHERE id = $1', [id]);
    if (upload?.ticket_id !== null) continue;
    if (isFixed) await db.query('DELETE FROM uploads WHERE id = $1 AND ticket_id IS NULL', [id]);
    else await db.query('DELETE FROM uploads WHERE id = $1', [id]);
  }
  await db.query('UPDATE cleanups SET done = true WHERE id = $1', [cleanupId]);
}

route('POST', '/cleanups', async () => {
  const cleanup = await first(db, 'INSERT INTO cleanups DEFAULT VALUES RETURNING id');
  removeExpiredUploads(cleanup.id).catch(logError);
  return cleanup;
});

route('GET', '/cleanups/:id', ({ params }) => first(db, 'SELECT done FROM cleanups WHERE id = $1', [params.id]));

route('POST', '/tickets', ({ body }) =>
  first(db, 'INSERT INTO tickets (subject) VALUES ($1) RETURNING id', [body.subject]),
);

route('POST', '/tickets/:id/attachments', async ({ params, body }) => {
  const { rowCount } = await db.query('UPDATE uploads SET ticket_id = $1 WHERE file = $2 AND ticket_id IS NULL', [
    params.id,
    body.file,
  ]);
  if (rowCount === 0) throw new HttpError(410, 'Upload the file again.');
});

route('GET', '/tickets/:id/attachments', async ({ params }) => {
  const { rows } = await db.query('SELECT file FROM uploads WHERE ticket_id = $1', [params.id]);
  return rows;
});

listen();
