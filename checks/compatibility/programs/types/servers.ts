import { Client } from 'orrery/client';
import { nodeProcess, postgres, redis, scenario } from 'orrery/sim';
import { defineTask, Scheduler, type DurableContext } from 'orrery/tasks';
import { handlerScenario } from 'orrery/testing';
import { simulateServers } from 'orrery/vitest';

type Signals = { decision: { approved: boolean } };
const scheduler = new Scheduler({
  folder: 'data',
  http: { listen: '127.0.0.1:7200', changes: true, tokens: 'tokens.json' },
});
const count = scheduler.handle('count', (line: string) => line.length);
const expense = scheduler.durable('expense', async (_cents: number, run: DurableContext<Signals>) => {
  run.dueAt satisfies Date | undefined;
  run.shard?.index satisfies number | undefined;
  await run.step('report', ({ progress }) => progress(1));
  (await run.call('count', count, 'a', { fairnessKey: 'a', orderKey: 'b' })) satisfies number;
  // @ts-expect-error The name of the signal is misspelt.
  await run.waitFor('decison');
  return (await run.waitFor('decision')).approved;
});
const claim = await expense.submit(1);
await claim.signal('decision', { approved: true });
// @ts-expect-error The payload has the wrong type.
await claim.signal('decision', { approved: 'yes' });
(await (await claim.retry({ fromFailedStep: true })).result()) satisfies boolean;
claim.logs({ onGap: () => undefined });
scheduler.on('stepFailed', ({ step, retryAt }) => [
  step satisfies string | undefined,
  retryAt satisfies Date | undefined,
]);

const remote = new Client({ url: 'http://member:7200', token: 't', allowPlaintext: true }).task(
  defineTask<number, boolean>('expense').signals<Signals>(),
);
await remote.signal('key', 'decision', { approved: false });
// @ts-expect-error The name of the signal is misspelt.
await remote.signal('key', 'decison', { approved: false });

const file = new URL('./server.js', import.meta.url);
const db = postgres({
  user: 'app',
  database: 'shop',
  init: ['select 1', file, nodeProcess(file)],
  port: 5433,
  settings: { work_mem: '8MB' },
  binary: 'postgres',
  cpuLimitMs: 1,
});
scenario({
  name: 'shop',
  programs: { db: () => [db], api: () => [nodeProcess(file, { replaceModules: { bcrypt: 'bcryptjs' } })] },
  setup: () => ({ nodes: [{ id: 'db' }, { id: 'api', hostName: 'shop' }] }),
  properties: {
    always: { empty: () => ({ end: ({ query }) => (query!('db', 'select $1', [1]).length > 0 ? 'rows' : undefined) }) },
  },
});
handlerScenario(file, {
  services: { db },
  replaceModules: {},
  faults: ['database-crash', 'failover'],
  submit: [],
  check: ({ query }) => query('db', 'select 1'),
});
simulateServers('shop', {
  servers: {
    db,
    cache: redis({ settings: { appendonly: false } }),
    a: file,
    b: './b.js',
    api: { module: file, replicas: 2, role: 'sink', restart: true, env: { PORT: 80 } },
  },
  client: async () => undefined,
  faults: { alsoFaults: ['failover'] },
  faultMs: 1,
  healMs: 1,
  latencyMs: { min: 1, max: 2 },
  seeds: 1,
  shrinkRuns: 0,
  timeoutMs: 1,
  out: 'out',
});
