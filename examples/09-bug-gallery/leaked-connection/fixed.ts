import express from 'express';
import { acquire } from './pool.js';

express()
  .get('/stock', async (_request, response) => {
    const connection = await acquire();
    // Fix: the connection is released on every path.
    try {
      response.json(await connection.query('stock'));
    } finally {
      connection.release();
    }
  })
  .listen(80);
