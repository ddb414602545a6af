import { Redis } from 'ioredis';

export function connect(host, tls) {
  const redis = new Redis({ host, tls, socketTimeout: 3000 }).on('error', () => {});
  return {
    async deposit(id) {
      await redis.ping();
      await redis.multi().sadd('deposits', id).type('deposits').exec(); // Sends the id.
    },
    total: () => redis.scard('deposits'),
  };
}
