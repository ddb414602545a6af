// Sales reports. A user defines a report and starts it, and a background worker computes it.
import { connectRedis, db, first, HttpError, isFixed, listen, redis, route } from '../platform.mjs';

async function computeReport(id) {
  const region = await redis.hget('reports:pending', id);
  if (region === null) return;
  const sold = await first(db, 'SELECT sum(cents)::int FROM sales WHERE region = $1', [region]);
  const refunded = await first(
    db,
    'SELECT sum(r.cents)::int FROM refunds r JOIN sales s ON s.id = r.sale_id WHERE s.region = $1',
    [region],
  );
  const cents = sold.sum - refunded.sum;
  await redis.multi().set(`result:${id}`, cents, 'EX', 86_400).hdel('reports:pending', id).exec();
}

async function runWorker() {
  const queue = connectRedis();
  for (;;) {
    const [, id] = await queue.blpop('reports:queue', 0);
    await computeReport(id);
  }
}

async function readReport(id) {
  if (isFixed) {
    const [[, cents], [, isPending]] = await redis.multi().get(`result:${id}`).hexists('reports:pending', id).exec();
    return { cents, isPending };
  }
  const cents = await redis.get(`result:${id}`);
  return { cents, isPending: cents === null && (await redis.hexists('reports:pending', id)) };
}

route('POST', '/reports', async ({ body }) => {
  const id = await redis.incr('reports:last-id');
  await redis.hset('reports:pending', id, body.region);
  return { id };
});

route('POST', '/reports/:id/start', async ({ params }) => {
  await redis.rpush('reports:queue', params.id);
});

route('GET', '/reports/:id', async ({ params }) => {
  const { cents, isPending } = await readReport(params.id);
  if (cents !== null) return { state: 'ready', cents: Number(cents) };
  if (isPending) return { state: 'pending' };
  throw new HttpError(404, 'No such report.');
});

runWorker();

listen();
