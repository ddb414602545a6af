// An SMS gateway. The carrier allows each sender a number of messages per second.
import { db, first, HttpError, isFixed, listen, redis, route } from '../platform.mjs';

const SPEND_SCRIPT = `
  redis.call('SET', KEYS[1], ARGV[1], 'EX', 1, 'NX')
  return redis.call('DECR', KEYS[1])`;

/** Returns the remaining allowance, which is negative if the sender is over its limit. */
async function spendAllowance(sender) {
  const key = `allowance:${sender.name}`;
  if (isFixed) return redis.eval(SPEND_SCRIPT, 1, key, sender.messages_per_second);
  if (!(await redis.exists(key))) await redis.set(key, sender.messages_per_second, 'EX', 1, 'NX');
  return redis.decr(key);
}

route('POST', '/senders/:name/messages', async ({ params, body }) => {
  const sender = await first(db, 'SELECT * FROM senders WHERE name = $1', [params.name]);
  if (!sender) throw new HttpError(404, 'No such sender.');
  const optOut = await first(db, 'SELECT 1 FROM opt_outs WHERE recipient = $1', [body.to]);
  if (optOut) throw new HttpError(409, 'The recipient has opted out.');
  if ((await spendAllowance(sender)) < 0) throw new HttpError(429, 'Try again in a second.');
  return first(db, 'INSERT INTO messages (sender, recipient, body) VALUES ($1, $2, $3) RETURNING id', [
    sender.name,
    body.to,
    body.text,
  ]);
});

listen();
