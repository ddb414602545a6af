// The application that stored the data and opens it again. Its durable functions must never change: journals are replayed on them.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { Scheduler, Snooze } from 'orrery/tasks';
import { readJson, writeJson } from '../../../support/files.mjs';
import { apiAt, cli } from '../../../support/processes.mjs';
import { all, everyType, outcome, pick, typed } from '../../../support/values.mjs';
import { freePorts } from '../../../support/waiting.mjs';

export const kind = process.argv[2];
export const [HOUR, DAY] = [3_600_000, 86_400_000];
const ONCE = { retry: { maxAttempts: 1 } };
export const digest = (value) => createHash('sha256').update(value).digest('hex');
export const LARGE = ['ü😀abc'.repeat(70_000), Buffer.alloc(600_000, Buffer.from([0, 1, 254, 255, 7]))];
export const LONG_KEY = `cart ü/${'x'.repeat(500)}`;

const databaseUrl = `postgresql://compat@/postgres?host=${process.env.COMPAT_SOCKETS}`;
export const newPool = () => new (createRequire(realpathSync(cli))('pg').Pool)({ connectionString: databaseUrl });
export const dump = () =>
  execFileSync(
    `${process.env.COMPAT_POSTGRESQL}/pg_dump`,
    ['--inserts', '--no-owner', '--no-privileges', databaseUrl],
    { encoding: 'utf8', maxBuffer: 1 << 26 },
  );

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

/** `calls` has every call of a step or handler. `isLater` is false while the data is made. */
export function application(isLater) {
  const scheduler = new Scheduler({ config: 'orrery.yaml', concurrency: 16, abortGraceMs: 0 });
  const [calls, drawn] = [[], {}];
  const note = (name, { idempotencyKey: key, fencingToken: token }) => void calls.push({ name, key, token });
  const work =
    (name, value = null) =>
    (context) => (note(name, context), value);
  const notYet = (name, context) => {
    note(name, context);
    if (!isLater) throw new Error('not yet');
  };
  const inAnHour = { retry: { initialMs: HOUR, maxMs: HOUR, jitterPercent: 0 } };
  const tasks = {};
  const handle = (name, ...rest) => (tasks[name] = scheduler.handle(name, ...rest));
  const durable = (name, fn) => (tasks[name] = scheduler.durable(name, fn));

  handle('echo', (input, { log }) => (log.info('echoing ü'), log.error('twice'), input));
  handle('held', (input) => input);
  handle('large', digest);
  handle('failing', () => Promise.reject(new Error('no paper')), ONCE);
  handle('tell', ({ runId }, context) => note(`told of ${runId}`, context));
  handle('apply', (n, context) => (n === 1 ? notYet : note)(`apply ${n}`, context), inAnHour);
  handle('share', (who, context) => note(`share ${who}`, context), { limit: { concurrency: 1 } });
  handle('reindex', (input) => input, { debounceMs: DAY });
  handle('remind', () => null, { dedupeWhileOpen: true });
  handle('snoozing', async (_input, context) => {
    if (isLater) return (note('snoozing', context), context.checkpoint);
    await context.progress(new Map([[1n, new Date(0)]]));
    note('snoozing', context);
    throw new Snooze({ ms: HOUR });
  });

  durable('brief', async (_input, run) => [await run.step('one', () => new Date(1)), await run.step('two', () => 2n)]);
  durable('sleeping', async (ms, run) => {
    drawn[ms] = [+run.now(), run.random(), run.uuid()];
    const values = await run.step('values', work('values', everyType()));
    const error = await run
      .step(
        'refused',
        (context) => (note('refused', context), Promise.reject(Object.assign(new RangeError('no'), { code: 7n }))),
        ONCE,
      )
      .catch((thrown) => thrown);
    const repeated = await Promise.all([1, 2].map((n) => run.step('same # name', work('same', n))));
    const patches = [run.patched('old'), isLater && run.patched('new')];
    await run.step('last', work('last'));
    await run.sleep('rest', { ms });
    return [values, pick(error, 'name message code'), repeated, patches];
  });
  durable('waiting', async (_input, run) => {
    const got = [await run.waitFor('item')];
    await run.step('got', work('got'));
    await run.waitFor('go');
    while (got.at(-1) !== 'end') got.push(await run.waitFor('item'));
    return got;
  });
  durable('impatient', async (_input, run) => (await run.waitFor('never', { timeoutMs: HOUR })) ?? 'timed out');
  durable('retrying', (_input, run) =>
    run.step('flaky', (context) => (notYet('flaky', context), context.attempt), inAnHour),
  );
  durable('busy', async (_input, run) => [
    await run.step('before', work('before', 1)),
    await run.step('hanging', (context) => (note('hanging', context), isLater ? 2 : new Promise(() => undefined)), {
      timeoutMs: DAY,
    }),
  ]);
  durable('parent', async (_input, run) => [
    await run.call('done', tasks.echo, 1n),
    await run.call('open', tasks.held, new Date(2)),
  ]);
  durable('endless', async (round, run) => {
    if (round < 2n) return run.continueAsNew(round + 1n);
    return [round, await run.step('round', (context) => (notYet('round', context), 'done'), inAnHour)];
  });
  durable('trip', async (how, run) => {
    await run.step('flight', work('flight', new Set(['12A'])), {
      undo: (seats, context) => note(`${how}: undo ${[...seats]}`, context),
    });
    await run.step('hotel', work('hotel'), {
      undo: (_room, context) => notYet(`${how}: undo hotel`, context),
      undoOptions: how === 'stuck' ? ONCE : inAnHour,
    });
    if (how === 'booked') await run.waitFor('never');
    throw new Error('no car');
  });
  return { scheduler, tasks, calls, drawn };
}

/** What can be asked about the runs that only the archive has. */
export async function readArchive(scheduler) {
  const [api, until] = [apiAs('operator'), new Date('2026-11-30T00:00Z')];
  const found = async (filter) =>
    (await all(scheduler.runs({ ...filter, until })))
      .map(({ id, input, attempts, endedAt }) => typed([id, input, attempts, endedAt]))
      .sort();
  const { tasks } = await api.get(`history/tasks?fromMs=${until - 3 * DAY}&toMs=${+until}`);
  return {
    found: [
      await found({ key: 'early' }),
      await found({ error: 'NO PAPER' }),
      await found({ attributes: { customer: '17' } }),
      await found({ state: 'CANCELLED' }),
    ],
    result: await outcome(scheduler.run('echo~early').result()),
    logs: (await all(scheduler.run('echo~early').logs())).map((line) => typed(pick(line, 'stream text attempt at'))),
    steps: (await api.get('tasks/brief~early/steps')).steps.map((step) => pick(step, 'name kind state')),
    statistics: Object.fromEntries(tasks.map((row) => [row.task, pick(row, 'succeeded failed cancelled')])),
  };
}
