// open.mjs KIND: opens a copy of a set, and lets its waiting work go on.
import { readJson } from '../../../support/files.mjs';
import { printed } from '../../../support/processes.mjs';
import { all, digest, outcome, typed } from '../../../support/values.mjs';
import { inTime, until } from '../../../support/waiting.mjs';
import { sameNow } from '../comparing.mjs';
import { apiAs, application, configure, kind, LARGE, readArchive, sqlTool } from './application.mjs';

const [early, saved] = [readJson('early.json'), readJson('saved.json')];
configure();
if (kind === 'backup') await printed(['restore', 'stored.backup', '--no-pause-tasks']);
if (kind === 'postgresql') sqlTool('psql', '-Xq', '-v', 'ON_ERROR_STOP=1', '-f', 'dump.sql');
const { scheduler, tasks, calls, drawn } = application(true);
await scheduler.start();
const run = (name) => scheduler.run(saved.ids[name]);
const ends = async (name, result, one = run(name)) =>
  sameNow(`the result of ${name}`, typed(result), await outcome(one.result()));
const isWhole = async (name, value, one = run(name)) =>
  sameNow(`the large result of ${name}`, digest(value), digest(await inTime(name, one.result())));

// Large values.
for (const [n, value] of LARGE.entries()) await isWhole(`waiting${n}`, value);
for (const name of ['finished0', 'finished5']) await isWhole(name, LARGE[1]);
await isWhole('debounced', LARGE[3]);
await isWhole('a schedule', LARGE[3], await scheduler.schedules.run('far'));
await run('reader').signal('go', null);
await ends('reader', LARGE.slice(2).map(digest));

// Tokens of the cluster. The revoked one is still in tokens.json.
sameNow('a token', { name: 'operator', role: 'operator' }, await apiAs('operator').get('caller'));
sameNow("a tenant's token", { name: 'tenant', role: 'reader', namespace: 'acme' }, await apiAs('tenant').get('caller'));
sameNow('a revoked token', 401, (await apiAs('revoked').send('GET', 'caller')).status);

// The archive.
sameNow('the archive', { ...saved.archive, results: LARGE.map(digest) }, await readArchive(scheduler));
sameNow('the key of an archived run', true, (await tasks.echo.submit(null, { key: 'early0' })).isDuplicate);
await isWhole('a retry from the archive', LARGE[3], await scheduler.run('failing~archived').retry());

// Retries from the failed step: one from the archive, one of a retry that has failed too, and one that was under way.
for (const [who, failedId] of [
  ['archived', 'order~archived'],
  ['twice', saved.ids.twice],
  ['open', 'order~open'],
]) {
  // The coupon and the delivery came after the seat, which was compensated. So a new retry must name them.
  // It must also confirm the uuid, which precedes both the kept charge and the seat.
  const retry = (options) => scheduler.run(failedId).retry({ fromFailedStep: true, ...options });
  if (who !== 'open') sameNow('a retry that is not safe', 'TaskRejected', await retry().catch(({ name }) => name));
  const retried = await retry(who !== 'open' && { repeat: ['coupon', 'deliver', 'same:values'], keepOthers: true });
  if (who === 'open') sameNow('a retry that is asked for again', saved.ids.open, retried.id);
  await tasks.order.signal(who, 'review', 'good');
  await ends(who, [digest(LARGE[3]), 'expired', 'shipped', 'good'], retried);
}

// Other journals.
await ends('parsed', saved.drawn.parsed);
await ends('absent', 'the default');
await ends('outer', 'done');
await run('cancelled').cancel();
await until(
  'two cancelled children',
  async () => (await all(scheduler.runs({ task: 'held', state: 'CANCELLED' }))).length === 2,
);
await tasks.held.resume();
await ends('kept', [1, 2]);
await until('the run that an unread signal starts', () => calls.some(({ name }) => name === 'cart 2: pen'));
sameNow('ids, random values and parsed inputs', { ...early.drawn, ...saved.drawn }, drawn);

// A step is called at least once, and on a busy machine a lease may be lost.
const before = [...early.calls, ...saved.calls];
const named = (test) => [...new Set(calls.filter(test).map(({ name }) => name))].sort();
const hasOldKey = ({ key }) => before.some((call) => call.key === key);
sameNow('steps that are called with their old key', ['hanging'], named(hasOldKey));
sameNow(
  'steps that are called with a new key',
  ['archived', 'twice']
    .flatMap((who) => ['coupon', 'pack', 'seat', 'ship'].map((step) => `${who}: ${step}`))
    .concat('cart 2: pen')
    .sort(),
  named((call) => !hasOldKey(call)),
);
sameNow(
  'steps with an old fencing token',
  [],
  named(({ token }) => !before.every((call) => token > call.token)),
);
if (kind === 'pinned')
  await until('a higher version', async () => (await apiAs('operator').get('status')).version > saved.version);
await scheduler.close();
