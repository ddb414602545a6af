// A fake payment service that supports idempotency keys.
import express from 'express';
import { observe } from 'orrery/process';

const keys = new Set<string>();

express()
  .post('/charges/:order', (request, response) => {
    const key = request.get('Idempotency-Key') ?? crypto.randomUUID();
    if (!keys.has(key)) observe({ type: 'effect', what: `order ${request.params.order} was charged` });
    keys.add(key);
    response.json('paid');
  })
  .listen(80);
