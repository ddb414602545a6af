import express from 'express';
import { listOrders, saveOrder } from './orders.js';

express()
  .put('/orders/:id', async ({ params }, response) => {
    // Fix: the response waits until the order is on disk.
    await saveOrder(params.id);
    response.json('accepted');
  })
  .get('/orders', async (_request, response) => response.json(await listOrders()))
  .listen(80);
