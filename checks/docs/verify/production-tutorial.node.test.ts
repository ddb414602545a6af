import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { freePort } from '../../../testing/cluster/free-port.js';
import { testScheduler } from '../../../service/tasks/open-schedulers.fixture.js';
import { Deployment, type Started } from './deployment.fixture.js';

const WAIT = { timeout: 90_000, interval: 1_000 };

it('ten commands turn a folder into a cluster that keeps its runs, even without the first member', async () => {
  let page = readFileSync('docs/getting-started/production.md', 'utf8');
  for (const port of new Set(page.match(/:7[12]0\d\b/g))) page = page.replaceAll(port, `:${await freePort()}`);
  const [app, settings, ...scripts] = [...page.matchAll(/```\w+\n([^]*?)```/g)].map(([, code]) => code!);
  const [source, ...commands] = scripts.join('').trim().split('\n');
  expect(commands.length).toBeLessThan(10);
  const site = new Deployment();
  site.write('app.mjs', app!);
  site.write('cluster.env', settings!);

  const embedded = testScheduler({ folder: join(site.folder, 'data') }).scheduler;
  await embedded.start();
  const finished = await embedded.handle('old', (_, { log }) => log.info('before the move')).submit(null);
  await finished.result();
  await embedded.task('greet').pause();
  const waiting = await embedded.task('greet').submit('Ann');
  await embedded.close();

  const started: Started[] = [];
  for (const command of commands) {
    if (command.endsWith('&')) started.push(site.start(['bash', '-c', `${source}; exec env ${command.slice(0, -1)}`]));
    else await expect.poll(() => site.shell(`${source}; ${command}`), WAIT).toBeDefined();
  }
  const status = () => JSON.parse(site.shell(`${source}; orrery status --json`));
  await expect.poll(status, WAIT).toMatchObject({ members: ['n1', 'n2', 'n3'], remoteWorkers: { count: 2 } });
  const read = (file: string) => readFileSync(join(site.folder, file), 'utf8').trim();
  await expect.poll(() => read('n2.log'), WAIT).toMatch(/archive-logs-copied.*"n1"/);
  site.shell(`${source}; orrery backup a.backup`);
  const restore = (members: string) =>
    site.shell(`${source}; ${members} ORRERY_NODE=n2 ORRERY_DATA_DIRECTORY=restored orrery restore a.backup`);
  expect(() => restore('')).toThrow('add n2 to "members" (ORRERY_MEMBERS)');
  expect(restore(/`(ORRERY_MEMBERS=\S+)`/.exec(page)![1]!)).toContain('restored the backup');
  await site.kill(started[0]!);
  await expect(testScheduler({ folder: join(site.folder, 'data') }).scheduler.start()).rejects.toThrow(
    'a cluster of n1, n2, n3',
  );

  const url = /url: '(.*)'/.exec(app!)![1]!;
  const { scheduler } = testScheduler({
    url,
    token: read('app.token'),
    ca: read('certificates/ca.pem'),
    requestTimeoutMs: 90_000,
  });
  await scheduler.start();
  await scheduler.task('greet').resume();
  await scheduler.run(waiting.id).result();
  await expect.poll(() => started.map(({ output }) => output).join(), WAIT).toContain('Hello, Ann');
  const lines: string[] = [];
  for await (const { text } of scheduler.run(finished.id).logs()) lines.push(text);
  expect(lines).toEqual(['before the move']);
}, 300_000);
