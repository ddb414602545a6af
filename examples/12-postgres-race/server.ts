import express from 'express';
import pg from 'pg';

const db = new pg.Pool({ connectionString: 'postgres://postgres@db' });
const app = express();

app.post('/orders', async (_request, response) => {
  const { rows } = await db.query('SELECT stock FROM items');
  if (rows[0].stock === 0) return response.sendStatus(409);
  await db.query('UPDATE items SET stock = $1', [rows[0].stock - 1]);
  response.sendStatus(201);
});

app.listen(3000);
