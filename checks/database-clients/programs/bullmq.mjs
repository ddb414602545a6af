import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';

export async function connect(host, tls) {
  const connection = { host, tls, maxRetriesPerRequest: null, socketTimeout: 8000 };
  const options = { connection, lockDuration: 1000, stalledInterval: 1000, maxStalledCount: 9 };
  const made = new Set();
  const queue = new Queue('deposits', { connection }).on('error', () => {});
  new Worker('deposits', async ({ data }) => void made.add(data.id), options).on('error', () => {});
  return {
    async deposit(id) {
      await queue.add('deposit', { id }, { jobId: `d${id}`, delay: 50 }); // Sends the id.
      while ((await queue.getJobState(`d${id}`)) !== 'completed') await sleep(500);
    },
    total: () => made.size,
  };
}
