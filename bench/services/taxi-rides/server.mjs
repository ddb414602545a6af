// A taxi service. The passenger's app long-polls until a driver accepts the ride.
import { connectRedis, db, first, HttpError, isFixed, listen, redis, route } from '../platform.mjs';

const LONG_POLL_MS = 25_000;
const subscriber = connectRedis();
const waiters = new Set();

subscriber.on('message', (channel, driver) => {
  for (const waiter of waiters) if (waiter.channel === channel) waiter.resolve(driver);
});

async function findDriver(id) {
  const ride = await first(db, 'SELECT driver FROM rides WHERE id = $1', [id]);
  if (!ride) throw new HttpError(404, 'No such ride.');
  return ride.driver;
}

async function waitForDriver(id) {
  const waiter = { channel: `ride:${id}` };
  const accepted = new Promise((resolve) => (waiter.resolve = resolve));
  const timer = setTimeout(() => waiter.resolve(null), LONG_POLL_MS);
  waiters.add(waiter);
  try {
    await subscriber.subscribe(waiter.channel);
    if (isFixed) return (await findDriver(id)) ?? (await accepted);
    return await accepted;
  } finally {
    clearTimeout(timer);
    waiters.delete(waiter);
    if (![...waiters].some(({ channel }) => channel === waiter.channel)) await subscriber.unsubscribe(waiter.channel);
  }
}

route('POST', '/rides', ({ body }) => first(db, 'INSERT INTO rides (pickup) VALUES ($1) RETURNING id', [body.pickup]));

route('GET', '/rides/:id/driver', async ({ params: { id } }) => ({
  driver: (await findDriver(id)) ?? (await waitForDriver(id)),
}));

route('POST', '/rides/:id/accept', async ({ user, params: { id } }) => {
  const driver = await first(db, 'SELECT on_duty FROM drivers WHERE name = $1', [user.name]);
  if (!driver?.on_duty) throw new HttpError(403, 'You are not on duty.');
  const { rowCount } = await db.query('UPDATE rides SET driver = $2 WHERE id = $1 AND driver IS NULL', [id, user.name]);
  if (rowCount === 0) throw new HttpError(409, 'The ride is taken.');
  await redis.publish(`ride:${id}`, user.name);
});

listen();
