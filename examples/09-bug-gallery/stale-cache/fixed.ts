import express from 'express';
import { call } from '../requests.js';

const cache = new Map<string, Promise<number>>();

function read(key: string): Promise<number> {
  // Fix: the cache holds the promise, so an invalidation also removes a read that is in flight.
  if (!cache.has(key)) {
    const value = call('GET', `http://database/${key}`);
    cache.set(key, value);
    value.catch(() => cache.delete(key));
  }
  return cache.get(key)!;
}

express()
  .get('/:key', async ({ params }, response) => response.json(await read(params.key)))
  .post('/:key', async ({ params }, response) => {
    const value = await call('POST', `http://database/${params.key}/increment`);
    cache.delete(params.key);
    response.json(value);
  })
  .listen(80);
