import express from 'express';
import { call } from '../requests.js';

express()
  .post('/likes', async (_request, response) => {
    // Fix: the database reads and writes in one atomic operation.
    response.json(await call('POST', 'http://database/likes/increment'));
  })
  .listen(80);
