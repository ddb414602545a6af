import express from 'express';
import pg from 'pg';

const db = new pg.Pool({ connectionString: 'postgres://postgres@db' });
const app = express();

app.post('/carts', async (_request, response) => {
  const { rows } = await db.query('INSERT INTO carts (cents) VALUES (1000) RETURNING id');
  response.json(rows[0]);
});

app.post('/carts/:id/items', async ({ params: { id } }, response) => {
  const { rowCount } = await db.query('UPDATE carts SET cents = cents + 500 WHERE id = $1 AND NOT paid', [id]);
  response.sendStatus(rowCount === 0 ? 409 : 201);
});

// To fix both races, start with: UPDATE carts SET paid = true WHERE id = $1 AND NOT paid RETURNING cents
app.post('/carts/:id/checkout', async ({ params: { id } }, response) => {
  const { rows } = await db.query('SELECT cents FROM carts WHERE id = $1 AND NOT paid', [id]);
  if (rows.length === 0) return response.sendStatus(409);
  await fetch('http://bank/charges', { method: 'POST', body: JSON.stringify(rows[0]) });
  await db.query('UPDATE carts SET paid = true WHERE id = $1', [id]);
  response.sendStatus(200);
});

app.listen(3000);
