import { setTimeout as sleep } from 'node:timers/promises';
import express from 'express';
import { pool } from '../postgres.js';
import { redis } from '../redis.js';

express()
  .get('/page', async (_request, response) => {
    const cached = await redis.get('page');
    if (cached !== null) return response.json(Number(cached));
    const { rows } = await pool.query('SELECT version FROM pages');
    await sleep(20); // Renders the page.
    // Bug: an edit may have changed the row and deleted the key since the SELECT.
    await redis.set('page', rows[0].version);
    return response.json(rows[0].version);
  })
  .post('/page', async (_request, response) => {
    const { rows } = await pool.query('UPDATE pages SET version = version + 1 RETURNING version');
    await redis.del('page');
    response.json(rows[0].version);
  })
  .listen(80);
