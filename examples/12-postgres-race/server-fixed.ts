import express from 'express';
import pg from 'pg';

const db = new pg.Pool({ connectionString: 'postgres://postgres@db' });
const app = express();

app.post('/orders', async (_request, response) => {
  const { rowCount } = await db.query('UPDATE items SET stock = stock - 1 WHERE stock > 0');
  response.sendStatus(rowCount === 0 ? 409 : 201);
});

app.listen(3000);
