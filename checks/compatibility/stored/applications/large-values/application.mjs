// The application that stored the data and opens it again. Its durable functions must never change: journals are replayed on them.
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { Scheduler } from 'orrery/tasks';
import { readJson, writeJson } from '../../../support/files.mjs';
import { apiAt } from '../../../support/processes.mjs';
import { all, digest, largeValues, pick } from '../../../support/values.mjs';
import { freePorts, inTime } from '../../../support/waiting.mjs';

export const kind = process.argv[2];
export const [HOUR, DAY] = [3_600_000, 86_400_000];
export const LARGE = largeValues();
const ONCE = { retry: { maxAttempts: 1 } };

const databaseUrl = `postgresql://compat@/postgres?host=${process.env.COMPAT_SOCKETS}`;
export const sqlTool = (name, ...args) =>
  execFileSync(`${process.env.COMPAT_POSTGRESQL}/${name}`, [...args, databaseUrl], {
    encoding: 'utf8',
    maxBuffer: 1 << 26,
  });

const [port] = await freePorts(1);
export const apiAs = (name) => apiAt(port, readJson('holders.json')[name]);
export function configure(more = {}) {
  writeJson('orrery.yaml', {
    node: 'n1',
    cluster: 'stored',
    listen: '127.0.0.1:0',
    dataDirectory: 'data',
    http: { listen: `127.0.0.1:${port}`, tokens: 'tokens.json' },
    coordinator: 'raft',
    coordinatorOptions: { compactAfterEntries: 100, keepEntries: 10 },
    ...(kind === 'lease' && {
      coordinator: 'lease',
      stores: ['n1'],
      coordinatorOptions: { store: { snapshotEvery: 100 } },
    }),
    ...(kind === 'etcd' && {
      coordinator: 'etcd',
      etcd: { endpoints: [process.env.COMPAT_ETCD] },
      coordinatorOptions: {},
    }),
    ...(kind === 'backup' && { node: 'm1', cluster: 'restored' }),
    ...(kind === 'postgresql' && { archive: { url: databaseUrl } }),
    ...more,
  });
}

/** `calls` has every call of a step. `isLater` is false while the data is made. */
export function application(isLater) {
  const scheduler = new Scheduler({ config: 'orrery.yaml', concurrency: 16, abortGraceMs: 0 });
  const [calls, drawn, tasks, mended] = [[], {}, {}, new Set()];
  const work =
    (name, act = () => name) =>
    ({ idempotencyKey: key, fencingToken: token }) => (calls.push({ name, key, token }), act());
  const handle = (name, ...rest) => (tasks[name] = scheduler.handle(name, ...rest));
  const durable = (name, ...rest) => (tasks[name] = scheduler.durable(name, ...rest));

  handle('echo', (input, { log }) => (log.info('echoing ü'), input));
  handle('held', (input) => input);
  handle('failing', (input) => (isLater ? input : Promise.reject(new Error('no paper'))), ONCE);
  handle('reindex', (input) => input, { debounceMs: HOUR });

  durable('delivery', async (who, run) => {
    await run.step('pack', work(`${who}: pack`));
    return run.step(
      'ship',
      work(`${who}: ship`, () => (isLater || mended.has(who) ? 'shipped' : Promise.reject(new Error('no van')))),
      ONCE,
    );
  });
  durable('order', async (who, run) => {
    drawn[who] = [run.id, run.uuid(), run.random()];
    const receipt = await run.step(
      'charge',
      work(`${who}: charge`, () => LARGE[3]),
    );
    await run.step('seat', work(`${who}: seat`), { undo: (_seat, context) => work(`${who}: undo seat`)(context) });
    const coupon = await run
      .step(
        'coupon',
        work(`${who}: coupon`, () => Promise.reject(new Error('expired'))),
        ONCE,
      )
      .catch(({ message }) => message);
    return [digest(receipt), coupon, await run.call('deliver', tasks.delivery, who), await run.waitFor('review')];
  });
  durable(
    'reader',
    async (input, run) => (await run.waitFor('go'), [digest(input), digest(await run.waitFor('document'))]),
  );
  durable('parent', (who, run) =>
    Promise.all([1, 2].map((n) => run.call(`child-${n}`, tasks.held, n, { orderKey: who, fairnessKey: 'shop' }))),
  );
  durable('hanging', (_input, run) =>
    run.step(
      'hanging',
      work('hanging', () => (isLater ? 'done' : new Promise(() => undefined))),
      { timeoutMs: DAY },
    ),
  );
  durable('outer', (_input, run) => run.call('inner', tasks.hanging, null));
  // Its schema gives another value at each call, and has a default for an absent input.
  const schema = {
    '~standard': {
      version: 1,
      vendor: 'compat',
      validate: (given = 'the default') => ({ value: { given, id: randomUUID() } }),
    },
  };
  durable('parsed', async (input, run) => ((drawn.parsed = input), await run.sleep('rest', { ms: HOUR }), input), {
    schema,
  });
  handle('absent', ({ given }) => given, { schema });
  // It reads one item and ends, so a second one must start the next run.
  durable(
    'cart',
    async (input, run) => {
      const item = await run.waitFor('add');
      await run.step('keep', work(`cart ${input}: ${item}`));
      if (input === 1) await run.sleep('rest', { ms: HOUR });
    },
    { dedupeWhileOpen: true },
  );
  return { scheduler, tasks, calls, drawn, mended };
}

/** What can be asked about the runs that only the archive has. */
export async function readArchive(scheduler) {
  const runs = await all(scheduler.runs({ until: new Date('2026-12-15T00:00Z') }));
  return {
    runs: runs.map(({ id, input }) => [id, digest(input)]).sort(),
    results: await Promise.all(
      LARGE.map(async (_value, n) => digest(await inTime('a result', scheduler.run(`echo~early${n}`).result()))),
    ),
    logs: (await all(scheduler.run('echo~early0').logs())).map((line) => pick(line, 'stream text attempt')),
    steps: (await apiAs('operator').get('tasks/order~archived/steps')).steps.map((step) =>
      pick(step, 'name kind state'),
    ),
  };
}
