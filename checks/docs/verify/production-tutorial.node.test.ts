import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { freePort } from '../../../test-support/free-port.js';
import { hasPrograms } from '../../../service/etcd/etcd-cluster.fixture.js';
import { testScheduler } from '../../../tasks/open-schedulers.fixture.js';
import { Deployment, type Started } from './deployment.fixture.js';

const WAIT = { timeout: 90_000, interval: 1_000 };

/** Starts nginx with the edits that the page describes. Returns its address. */
function startNginx(site: Deployment, shipped: string): string {
  const edited = shipped
    .replace('http://orrery', 'https://orrery')
    .replaceAll('# proxy_ssl', 'proxy_ssl')
    .replace('/etc/orrery', 'certificates');
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
    .map((kind) => `${kind}_temp_path tmp;`)
    .join(' ');
  site.write(
    'nginx.conf',
    `daemon off; master_process off; pid pid; events {} http { access_log off; ${folders} ${edited} }`,
  );
  site.start(['nginx', '-p', '.', '-e', 'stderr', '-c', 'nginx.conf']);
  return `http://${/listen (.*);/.exec(edited)![1]}`;
}

/** Runs commands as one shell would after `source`. `jobs` collects the commands that run in the background. */
async function follow(site: Deployment, source: string, commands: readonly string[], jobs: Started[]): Promise<void> {
  for (const command of commands) {
    const line = command.replace(/%(\d)/g, (_, job) => String(jobs[job - 1]!.child.pid));
    if (line.endsWith('&')) jobs.push(site.start(['bash', '-c', `${source}\nexec env ${line.slice(0, -1)}`]));
    else await expect.poll(() => site.shell(`${source}\n${line}`), WAIT).toBeDefined();
  }
}

it('ten commands turn a folder into a cluster that keeps its runs, and replaces its first member', async () => {
  let page = readFileSync('docs/getting-started/production.md', 'utf8');
  page += readFileSync('examples/operating/nginx.conf', 'utf8');
  for (const port of new Set(page.match(/:7[12]0\d\b/g))) page = page.replaceAll(port, `:${await freePort()}`);
  const [app, settings, peers, ...scripts] = [...page.matchAll(/```\w+\n([^]*?)```/g)].map(([, code]) => code!);
  const [select, ...replacement] = scripts.pop()!.trim().split('\n');
  const [source, ...commands] = scripts.join('').trim().split('\n');
  expect(commands.length).toBeLessThan(10);
  const site = new Deployment();
  site.write('app.mjs', app!);
  site.write('peers', peers!);
  site.write('cluster.env', settings!);

  const embedded = testScheduler({ folder: join(site.folder, 'data') }).scheduler;
  await embedded.start();
  const finished = await embedded.handle('old', (_, { log }) => log.info('before the move')).submit(null);
  await finished.result();
  await embedded.task('greet').pause();
  const waiting = await embedded.task('greet').submit('Ann');
  await embedded.close();

  const started: Started[] = [];
  await follow(site, source!, commands, started);
  const status = () => JSON.parse(site.shell(`${source}; orrery status --json`));
  await expect.poll(status, WAIT).toMatchObject({ members: ['n1', 'n2', 'n3'], remoteWorkers: { count: 2 } });
  const read = (file: string) => site.read(file).trim();
  await expect.poll(() => read('n2.log'), WAIT).toMatch(/archive-logs-copied.*"n1"/);
  site.shell(`${source}; orrery backup a.backup`);
  const restore = (members: string) =>
    site.shell(`${source}; ${members} ORRERY_NODE=n2 ORRERY_DATA_DIRECTORY=restored orrery restore a.backup`);
  expect(() => restore('')).toThrow('add n2 to "members" (ORRERY_MEMBERS)');
  expect(restore(/set `(ORRERY_MEMBERS=\S+)`/.exec(page)![1]!)).toContain('restored the backup');
  await site.kill(started[0]!);
  await expect(testScheduler({ folder: join(site.folder, 'data') }).scheduler.start()).rejects.toThrow(
    'a cluster of n1, n2, n3',
  );

  const url = hasPrograms('the load balancer of the tutorial', 'nginx')
    ? startNginx(site, page.slice(page.indexOf('upstream orrery')))
    : /url: '(.*)'/.exec(app!)![1]!;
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

  await follow(site, `${source}; ${select}`, replacement, started);
  await expect.poll(() => JSON.parse(read('data-n4/members.json')).members, WAIT).toEqual(['n2', 'n3', 'n4']);
  site.write('peers', read('peers').replace(/^n1=.*/, ''));
  started.at(-1)!.child.kill('SIGHUP');
  await expect.poll(() => read('n4.log'), WAIT).toContain('configuration-taken');
}, 300_000);
