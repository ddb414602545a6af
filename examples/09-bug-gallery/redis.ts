import { Redis } from 'ioredis';

export const redis = new Redis({ host: 'cache', socketTimeout: 2000 }).on('error', () => {});
