// make.mjs KIND early|last: one of the two starts that write a set.
import { copyFileSync, writeFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { OUTBOX_TABLES } from 'orrery/tasks';
import { writeJson } from '../../../support/files.mjs';
import { printed } from '../../../support/processes.mjs';
import { all, everyType, outcome } from '../../../support/values.mjs';
import { until } from '../../../support/waiting.mjs';
import {
  application,
  configure,
  DAY,
  dump,
  HOUR,
  kind,
  LARGE,
  LONG_KEY,
  newPool,
  readArchive,
} from './application.mjs';

// Stored errors are to have no paths.
Error.stackTraceLimit = 0;
configure();
const { scheduler, tasks, calls, drawn } = application(false);
if (process.argv[3] === 'early') {
  const token = async (name, role) => (await printed(['token', 'create', name, '--role', role])).trim();
  writeJson('holders.json', {
    operator: await token('operator', 'operator'),
    both: await token('both', 'worker+producer'),
  });
  await scheduler.start();
  await until('version 12', () => tasks.held.pause().then(() => true));
  const early = { key: 'early' };
  const runs = [
    await tasks.echo.submit(everyType(), { ...early, attributes: { customer: '17' } }),
    await tasks.failing.submit(5n, early),
    await tasks.brief.submit(null, early),
  ];
  await (await tasks.held.submit(null)).cancel();
  for (const run of runs) await outcome(run.result());
  await until('the archive', async () => (await readArchive(scheduler)).logs.length === 2);
  await scheduler.close();
  process.exit(0);
}

// Without its archive, the node shows when the store has let the early runs go.
configure({ archive: { enabled: false } });
const { scheduler: bare } = application(false);
await bare.start();
await until('a store without the early runs', async () => (await all(bare.runs({}))).length === 0);
await bare.close();
configure();
await scheduler.start();

const ids = {};
const submit = async (name, task, input, options) =>
  scheduler.run((ids[name] = (await task.submit(input, options)).id));
await submit('delayed', tasks.echo, everyType(), { delayMs: HOUR });
await (await submit('finished', tasks.echo, everyType(), { key: LONG_KEY })).result();
for (const [n, input] of LARGE.entries()) await submit(`large${n}`, tasks.large, input, { delayMs: HOUR });
await submit('doomed', scheduler.task('failing', { retry: { maxAttempts: 1 }, onFailure: { task: 'tell' } }), null, {
  delayMs: HOUR,
});
await submit('reminder', tasks.remind, null, { key: LONG_KEY, delayMs: DAY });
for (const n of [1n, 2n]) await submit('debounced', tasks.reindex, n, { key: 'document 7' });
for (const n of [1n, 2n])
  await submit('settled', scheduler.task('reindex', { debounceMs: HOUR }), n, { key: 'document 8' });
for (const n of [1, 2, 3]) await submit(`apply${n}`, tasks.apply, n, { orderKey: 'account 7' });
await tasks.share.pause();
await tasks.share.submitMany(Array(30).fill('big'), { fairnessKey: 'big' });
await submit('small', tasks.share, 'small', { fairnessKey: 'small', fairnessWeight: 3 });
await tasks.echo.schedule('quartz', { cron: '0 0 0 ? 1 6L 2099' }, new Date(3));
await submit('napping', tasks.sleeping, HOUR);
await submit('hibernating', tasks.sleeping, 30 * DAY);
const waiting = await submit('waiting', tasks.waiting, null, { key: 'w', orderKey: 'the till' });
await submit('behind', tasks.echo, 'behind', { orderKey: 'the till' });
for (const [n, item] of ['taken', new Date(4), 5n].entries()) await waiting.signal('item', item, { key: `event ${n}` });
for (const name of ['snoozing', 'impatient', 'retrying', 'parent', 'busy']) await submit(name, tasks[name], null);
await submit('endless', tasks.endless, 0n);
for (const how of ['booked', 'undoing', 'stuck']) await submit(how, tasks.trip, how);
await outcome(scheduler.run(ids.stuck).result());

const pool = kind === 'postgresql' && newPool();
if (pool) {
  const transaction = await pool.connect();
  await pool.query(OUTBOX_TABLES);
  // A relay that has submitted a row and could not delete it.
  const relay = scheduler.relay(
    (text, values) => (/^DELETE/.test(text) ? Promise.reject(new Error('gone')) : pool.query(text, values)),
    { log() {} },
  );
  await transaction.query('BEGIN');
  const relayed = await tasks.tell.submit({ runId: 'a row' }, { transaction });
  await transaction.query('COMMIT');
  await relayed.result();
  await relay.close();
  await transaction.query('BEGIN');
  await submit('row', tasks.echo, everyType(), { transaction });
  await submit('durableRow', tasks.brief, null, { transaction, key: 'row' });
  await submit('delayedRow', tasks.echo, null, { transaction, delayMs: DAY });
  await transaction.query('COMMIT');
  transaction.release();
}

const wanted = ['apply 1', 'snoozing', 'last', 'got', 'flaky', 'hanging', 'round', 'undoing: undo hotel'];
await until('all to rest', async () => {
  await wait(3_000);
  return (
    wanted.every((name) => calls.some((call) => call.name === name)) &&
    (await all(scheduler.runs({ state: 'RUNNING' }))).length === 1
  );
});
writeJson('saved.json', { ids, calls, drawn, archive: await readArchive(scheduler) });
if (kind === 'killed') {
  await printed(['backup', '../backup/stored.backup']);
  for (const file of ['saved.json', 'holders.json', 'tokens.json']) copyFileSync(file, `../backup/${file}`);
}
if (['killed', 'etcd'].includes(kind)) process.kill(process.pid, 'SIGKILL');
await scheduler.close({ graceMs: 0 });
if (pool)
  writeFileSync('dump.sql', dump().replace(/^(--|\\|SET (?!standard_)|SELECT pg_catalog.set_config|$).*\n/gm, ''));
process.exit(0);
