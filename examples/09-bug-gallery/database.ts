// A fake database that stores numbers by key.
import express from 'express';

const values = new Map<string, number>();

express()
  .get('/:key', ({ params }, response) => response.json(values.get(params.key) ?? 0))
  .put('/:key/:value', ({ params }, response) => {
    values.set(params.key, Number(params.value));
    response.json(values.get(params.key));
  })
  .post('/:key/increment', ({ params }, response) => {
    values.set(params.key, (values.get(params.key) ?? 0) + 1);
    response.json(values.get(params.key));
  })
  .listen(80);
