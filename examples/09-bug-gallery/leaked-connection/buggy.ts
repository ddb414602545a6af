import express from 'express';
import { acquire } from './pool.js';

express()
  .get('/stock', async (_request, response) => {
    const connection = await acquire();
    // Bug: a query that fails skips the release. When the pool is empty, every request waits forever.
    response.json(await connection.query('stock'));
    connection.release();
  })
  .listen(80);
