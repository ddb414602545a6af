// open.mjs KIND: opens a copy of a set, and lets its waiting work go on.
import { readFileSync } from 'node:fs';
import { OUTBOX_TABLES } from 'orrery/tasks';
import { readJson } from '../../../support/files.mjs';
import { printed } from '../../../support/processes.mjs';
import { everyType, outcome, typed } from '../../../support/values.mjs';
import { until } from '../../../support/waiting.mjs';
import { sameNow } from '../comparing.mjs';
import {
  apiAs,
  application,
  configure,
  digest,
  HOUR,
  kind,
  LARGE,
  LONG_KEY,
  newPool,
  readArchive,
} from './application.mjs';

const saved = readJson('saved.json');
const pool = kind === 'postgresql' && newPool();
configure();
if (kind === 'backup') await printed(['restore', 'stored.backup', '--no-pause-tasks']);
if (pool) {
  await pool.query(readFileSync('dump.sql', 'utf8'));
  // The server has the real date.
  await pool.query(
    "UPDATE orrery_outbox SET created_at = now() - interval '85 minutes', next_try_at = now() - interval '85 minutes'",
  );
}
const { scheduler, tasks, calls, drawn } = application(true);
await scheduler.start();
const run = (name) => scheduler.run(saved.ids[name]);
const ends = async (name, result) => sameNow(`the result of ${name}`, typed(result), await outcome(run(name).result()));
const waits = async (name) => sameNow(`the state of ${name}`, 'PENDING', await run(name).state());
// A handler is called at least once, and on a busy machine a lease may be lost.
const called = (start) =>
  [...new Map(calls.map(({ key, name }) => [key, name])).values()].filter((name) => name.startsWith(start));

// What became due meanwhile.
await ends('delayed', everyType());
await ends('finished', everyType());
for (const [n, input] of LARGE.entries()) await ends(`large${n}`, digest(input));
await ends('settled', 2n);
await ends('snoozing', new Map([[1n, new Date(0)]]));
await ends('apply3', null);
sameNow('the order of a key', ['apply 1', 'apply 2', 'apply 3'], called('apply'));
await ends('napping', [everyType(), { name: 'RangeError', message: 'no', code: 7n }, [1, 2], [true, false]]);
sameNow('now, random and uuid', saved.drawn[HOUR], drawn[HOUR]);
await ends('impatient', 'timed out');
await ends('retrying', 2);
await ends('busy', [1, 2]);
await ends('endless', [2n, 'done']);
await until('the notification', () => called(`told of ${saved.ids.doomed}`).length > 0);

sameNow('the archive', saved.archive, await readArchive(scheduler));

// What still waits, until it is let go.
for (const name of ['behind', 'small', 'debounced', 'reminder']) await waits(name);
sameNow('pauses', [true, true], [await tasks.held.isPaused(), await tasks.share.isPaused()]);
const again = [
  await tasks.echo.submit(null, { key: 'early' }),
  await tasks.echo.submit(null, { key: LONG_KEY }),
  await tasks.remind.submit(null, { key: LONG_KEY }),
  await scheduler.task('reindex', { debounceMs: 1 }).submit(3n, { key: 'document 7' }),
];
sameNow(
  'keys',
  ['echo~early', saved.ids.finished, saved.ids.reminder, saved.ids.debounced].map((id) => [id, true]),
  again.map(({ id, isDuplicate }) => [id, isDuplicate]),
);
await ends('debounced', 3n);
const newcomer = await tasks.tell.submit({ runId: 'a newcomer' }, { orderKey: 'the till' });
await tasks.held.resume();
await ends('parent', [1n, new Date(2)]);
await tasks.share.resume();
await ends('small', null);
sameNow('the small key has its turn', true, called('share').indexOf('share small') < 20);
await until('the big key', () => called('share').length === 31);
sameNow('a schedule', typed(new Date(3)), await outcome((await scheduler.schedules.run('quartz')).result()));
sameNow('a new run behind a stored order key', 'PENDING', await newcomer.state());
for (const n of [0, 2]) await run('waiting').signal('item', 'a duplicate', { key: `event ${n}` });
await tasks.waiting.signal('w', 'item', 'end');
await apiAs('both').post(`tasks/${saved.ids.waiting}/signal`, { name: 'go', key: 'go' });
await ends('waiting', ['taken', new Date(4), 5n, 'end']);
await ends('behind', 'behind');

await run('booked').cancel();
saved.ids.stuck = (await run('stuck').retry()).id;
for (const how of ['undoing', 'booked', 'stuck']) {
  await ends(how, 'throws TaskFailed');
  sameNow(`the compensations of ${how}`, [`${how}: undo hotel`, `${how}: undo 12A`], called(how));
}

if (pool) {
  await pool.query(OUTBOX_TABLES);
  const relay = scheduler.relay(pool);
  const transaction = await pool.connect();
  await transaction.query('BEGIN');
  const run = await tasks.echo.submit(1, { transaction });
  await transaction.query('COMMIT');
  transaction.release();
  sameNow('a new row', 1, await outcome(run.result()));
  await until('an empty outbox', async () => (await pool.query('SELECT 1 FROM orrery_outbox')).rowCount === 0);
  await ends('row', everyType());
  await ends('durableRow', [new Date(1), 2n]);
  await waits('delayedRow');
  await relay.close();
  await pool.end();
}
await waits('hibernating');

const wasOpen = ({ name }) => /^(apply 1|snoozing|flaky|hanging|round|\w+: undo hotel)$/.test(name);
const highest = Math.max(...saved.calls.map(({ token }) => token));
sameNow(
  'the calls of the work',
  { doneAgain: [], withAnotherKey: [], withAnOldToken: [] },
  {
    doneAgain: saved.calls.filter((call) => !wasOpen(call) && calls.some(({ name }) => name === call.name)),
    withAnotherKey: saved.calls.filter((call) => wasOpen(call) && !calls.some(({ key }) => key === call.key)),
    withAnOldToken: calls.filter(({ token }) => !(token > highest)),
  },
);
await scheduler.close();
