// An application with a folder and `http`, which commands reach with --folder; and one that takes its settings from the environment.
import { existsSync } from 'node:fs';
import { Scheduler } from 'orrery/tasks';
import { apiAt, printed } from '../../support/processes.mjs';
import { outcome, say } from '../../support/values.mjs';
import { freePorts, inTime } from '../../support/waiting.mjs';

const [port] = await freePorts(1);
const scheduler = new Scheduler({ folder: 'data', http: `127.0.0.1:${port}`, log() {} });
const trip = scheduler.handle('trip', () => Promise.reject(new Error('no car')), { retry: { maxAttempts: 1 } });
await scheduler.start();
await outcome((await trip.submit(null, { key: 'k' })).result());
const api = apiAt(port);
say(
  'dashboard, reading, changing',
  (await api.send('GET', '/')).status,
  (await api.get('tasks/trip~k')).state,
  (await api.send('POST', 'tasks/trip/pause')).status,
);
say(
  '--folder',
  JSON.parse(
    await printed(['task', 'list', '--state', 'failed', '--task', 'trip', '--folder', 'data', '--json']),
  ).done.map(({ executionId }) => executionId),
);
await scheduler.close();

Object.assign(process.env, {
  ORRERY_NODE: 'app',
  ORRERY_CLUSTER: 'compat',
  ORRERY_LISTEN: '127.0.0.1:0',
  ORRERY_DATA_DIRECTORY: '{node}-data',
  ORRERY_ARCHIVE_ENABLED: 'false',
});
const second = new Scheduler({ config: 'env:', log() {} });
let tell;
const told = new Promise((done) => (tell = done));
const ticking = second.durable('ticking', async (_input, run) => tell(run.dueAt));
await second.start();
await ticking.schedule('often', { cron: '* * * * * *', overlap: 'skip' }, null);
say('env:, dueAt', existsSync('app-data'), (await inTime('a tick', told)) instanceof Date);
await second.close();
