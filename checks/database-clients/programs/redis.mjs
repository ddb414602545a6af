import { createClient } from 'redis';

export async function connect(host, tls) {
  const redis = createClient({ url: `${tls ? 'rediss' : 'redis'}://${host}` }).on('error', () => {});
  await redis.connect();
  return {
    async deposit(id) {
      await redis.multi().sAdd('deposits', String(id)).type('deposits').exec(); // Sends the id.
    },
    total: () => redis.sCard('deposits'),
  };
}
