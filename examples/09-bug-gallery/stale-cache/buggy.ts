import express from 'express';
import { call } from '../requests.js';

const cache = new Map<string, number>();

async function read(key: string): Promise<number> {
  // Bug: a write can invalidate the key during the await. The old value then goes into the cache and stays there.
  if (!cache.has(key)) cache.set(key, await call('GET', `http://database/${key}`));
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
