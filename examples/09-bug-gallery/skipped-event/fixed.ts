import express from 'express';
import { pool, transaction } from '../postgres.js';

express()
  .post('/events/:name', async ({ params: { name } }, response) => {
    await transaction(async (client) => {
      // Fix: writers take turns, so ids become visible in order.
      await client.query('SELECT pg_advisory_xact_lock(1)');
      await client.query('INSERT INTO events (name) VALUES ($1)', [name]);
    });
    response.json(name);
  })
  .get('/events/after/:id', async ({ params: { id } }, response) => {
    const { rows } = await pool.query('SELECT id, name FROM events WHERE id > $1 ORDER BY id', [id]);
    response.json(rows);
  })
  .listen(80);
