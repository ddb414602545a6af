import { setTimeout as sleep } from 'node:timers/promises';
import express from 'express';
import { pool } from '../postgres.js';
import { redis } from '../redis.js';

// Fix: readers and writers both fill the cache, and an older version never replaces a newer one.
const SET_IF_NEWER = `if tonumber(ARGV[1]) > tonumber(redis.call('GET', KEYS[1]) or -1) then
  redis.call('SET', KEYS[1], ARGV[1]) end`;

express()
  .get('/page', async (_request, response) => {
    const cached = await redis.get('page');
    if (cached !== null) return response.json(Number(cached));
    const { rows } = await pool.query('SELECT version FROM pages');
    await sleep(20); // Renders the page.
    await redis.eval(SET_IF_NEWER, 1, 'page', rows[0].version);
    return response.json(rows[0].version);
  })
  .post('/page', async (_request, response) => {
    const { rows } = await pool.query('UPDATE pages SET version = version + 1 RETURNING version');
    await redis.eval(SET_IF_NEWER, 1, 'page', rows[0].version);
    response.json(rows[0].version);
  })
  .listen(80);
