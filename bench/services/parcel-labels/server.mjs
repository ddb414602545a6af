// A shipping service. A background worker creates a label for each dispatched parcel.
import { setTimeout as sleep } from 'node:timers/promises';
import { connectRedis, db, first, HttpError, isFixed, listen, logError, redis, route } from '../platform.mjs';

const QUEUE = 'labels:queue';
const queue = connectRedis({ socketTimeout: 8000 });

async function retry(action) {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      logError(error);
      await sleep(500);
    }
  }
}

async function nextParcel() {
  if (isFixed) return queue.brpoplpush(QUEUE, QUEUE, 5);
  return (await queue.brpop(QUEUE, 5))?.[1];
}

async function runWorker() {
  for (;;) {
    const reference = await retry(nextParcel);
    if (!reference) continue;
    const text = 'INSERT INTO labels (parcel) VALUES ($1) ON CONFLICT DO NOTHING';
    await retry(() => db.query({ text, values: [reference], query_timeout: 5000 }));
    if (isFixed) await retry(() => queue.lrem(QUEUE, 0, reference));
  }
}

route('PUT', '/parcels/:reference', async ({ params, body }) => {
  await db.query('INSERT INTO parcels VALUES ($1, $2) ON CONFLICT DO NOTHING', [params.reference, body.address]);
});

route('POST', '/parcels/:reference/dispatch', async ({ params }) => {
  const parcel = await first(db, 'SELECT reference FROM parcels WHERE reference = $1', [params.reference]);
  if (!parcel) throw new HttpError(404, 'No such parcel.');
  await redis.lpush(QUEUE, parcel.reference);
});

route('GET', '/labels', async () => {
  const waiting = await redis.llen(QUEUE);
  const { rows } = await db.query('SELECT parcel, tracking_number FROM labels');
  return { waiting, labels: rows };
});

runWorker();

listen();
