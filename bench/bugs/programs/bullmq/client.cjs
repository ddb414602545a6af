const { Queue, Worker } = require(process.env.PACKAGE);

const connection = { host: 'redis', maxRetriesPerRequest: null, keepAlive: 1000 };
new Worker('mail', async () => process.exit(), { connection }).on('error', () => {});
setTimeout(() => new Queue('mail', { connection }).on('error', () => {}).add('send', {}), 12_000);
