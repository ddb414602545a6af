// A fake store of invoices that supports fencing tokens.
import express from 'express';
import { observe } from 'orrery/process';

let last = 0;
let highestToken = 0;

express()
  .use((request, response, next) => {
    const token = Number(request.get('Fencing-Token') ?? highestToken);
    if (token < highestToken) return response.sendStatus(409);
    highestToken = token;
    next();
  })
  .get('/last', (_request, response) => response.json(last))
  .post('/invoices/:number', ({ params }, response) => {
    last = Number(params.number);
    observe({ type: 'effect', what: `invoice ${last} was issued` });
    response.json(last);
  })
  .listen(80);
