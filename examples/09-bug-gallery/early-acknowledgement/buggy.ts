import express from 'express';
import { listOrders, saveOrder } from './orders.js';

express()
  .put('/orders/:id', async ({ params }, response) => {
    // Bug: a crash after the response loses an order that the client considers safe.
    response.json('accepted');
    await saveOrder(params.id);
  })
  .get('/orders', async (_request, response) => response.json(await listOrders()))
  .listen(80);
