import { setTimeout as sleep } from 'node:timers/promises';
import { PgBoss } from 'pg-boss';

export async function connect(host, ssl) {
  const options = { host, ssl, user: 'postgres', query_timeout: 3000, connectionTimeoutMillis: 3000 };
  const boss = new PgBoss({ ...options, schedule: false, maintenanceIntervalSeconds: 3 }).on('error', () => {});
  const made = new Set();
  await boss.start();
  await boss.createQueue('deposits');
  await boss.work('deposits', { pollingIntervalSeconds: 0.5 }, async ([{ data }]) => void made.add(data.id));
  return {
    async deposit(id) {
      const options = { id: String(id).repeat(8), expireInSeconds: 2, retryLimit: 9 };
      await boss.send('deposits', { id }, options); // Sends the id.
      while ((await boss.getJobById('deposits', options.id)).state !== 'completed') await sleep(500);
    },
    total: () => made.size,
  };
}
