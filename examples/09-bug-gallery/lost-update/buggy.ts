import express from 'express';
import { call } from '../requests.js';

express()
  .post('/likes', async (_request, response) => {
    // Bug: two requests can read the same count before either of them writes.
    const likes = await call('GET', 'http://database/likes');
    response.json(await call('PUT', `http://database/likes/${likes + 1}`));
  })
  .listen(80);
