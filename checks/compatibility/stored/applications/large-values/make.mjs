// make.mjs KIND early|last: one of the two starts that write a set.
import { copyFileSync, writeFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { writeJson } from '../../../support/files.mjs';
import { printed } from '../../../support/processes.mjs';
import { all, outcome } from '../../../support/values.mjs';
import { until } from '../../../support/waiting.mjs';
import { apiAs, application, configure, HOUR, kind, LARGE, readArchive, sqlTool } from './application.mjs';

// Stored errors are to have no paths.
Error.stackTraceLimit = 0;
const pin = kind === 'pinned' ? { stayAtVersion: 13 } : {};
configure(pin);
const { scheduler, tasks, calls, drawn, mended } = application(false);
const ended = async (run) => (await outcome(run.result().then(() => null)), run);
if (process.argv[3] === 'early') {
  const token = async (name, role, ...more) =>
    (await printed(['token', 'create', name, '--role', role, ...more])).trim();
  const revoked = await token('revoked', 'operator');
  await scheduler.start();
  writeJson('holders.json', {
    revoked,
    operator: await token('operator', 'operator', '--cluster'),
    tenant: await token('tenant', 'reader', '--cluster', '--namespace', 'acme'),
  });
  await printed(['token', 'revoke', 'revoked', '--cluster']);
  for (const [n, value] of LARGE.entries()) await ended(await tasks.echo.submit(value, { key: `early${n}` }));
  await ended(await tasks.failing.submit(LARGE[3], { key: 'archived' }));
  await ended(await tasks.order.submit('archived', { key: 'archived' }));
  await until('the archive', async () => (await readArchive(scheduler)).logs.length === 1);
  await wait(3_000);
  await scheduler.close();
  writeJson('early.json', { calls, drawn });
  process.exit(0);
}

// Without its archive, the node shows when the store has let the early runs go.
configure({ ...pin, archive: { enabled: false } });
const { scheduler: bare } = application(false);
await bare.start();
await until('a store without the early runs', async () => (await all(bare.runs({}))).length === 0);
await bare.close();
configure(pin);
await scheduler.start();

const ids = {};
const keep = (name, run) => ((ids[name] = run.id), run);
// So many large results that the store keeps only receipts of the first.
for (let n = 0; n < 6; n++) keep(`finished${n}`, await ended(await tasks.echo.submit(LARGE[1])));
for (const [n, input] of LARGE.entries()) keep(`waiting${n}`, await tasks.echo.submit(input, { delayMs: HOUR }));
for (const input of LARGE.slice(2)) keep('debounced', await tasks.reindex.submit(input, { key: 'document' }));
await tasks.echo.schedule('far', { cron: '0 0 0 1 1 ? 2099' }, LARGE[3]);
keep('reader', await tasks.reader.submitWithSignal(LARGE[2], { name: 'document', payload: LARGE[3] }, { key: 'r' }));
const again = (run) => run.retry({ fromFailedStep: true });
keep('twice', await ended(await again(await ended(await tasks.order.submit('twice', { key: 'twice' })))));
const failed = await ended(await tasks.order.submit('open', { key: 'open' }));
mended.add('open');
keep('open', await again(failed));
await tasks.held.pause();
for (const who of ['kept', 'cancelled']) keep(who, await tasks.parent.submit(who));
keep('outer', await tasks.outer.submit(null));
keep('parsed', await tasks.parsed.submit(undefined));
keep('absent', await tasks.absent.submit(undefined, { delayMs: HOUR }));
for (const [n, payload] of ['mug', 'pen'].entries())
  await tasks.cart.submitWithSignal(n + 1, { name: 'add', payload }, { key: 'ada' });

const count = (name) => calls.filter((call) => call.name === name).length;
await until('all to rest', async () => {
  await wait(5_000);
  return (
    count('hanging') &&
    count('cart 1: mug') &&
    count('open: ship') === 2 &&
    (await all(scheduler.runs({ state: 'RUNNING' }))).length === 1
  );
});
const { version } = await apiAs('operator').get('status');
writeJson('saved.json', { version, ids, calls, drawn, archive: await readArchive(scheduler) });
if (kind === 'killed') {
  await printed(['backup', '../backup/stored.backup']);
  for (const file of ['early.json', 'saved.json', 'holders.json', 'tokens.json'])
    copyFileSync(file, `../backup/${file}`);
}
if (['killed', 'etcd', 'pinned'].includes(kind)) process.kill(process.pid, 'SIGKILL');
await scheduler.close({ graceMs: 0 });
if (kind === 'postgresql')
  writeFileSync(
    'dump.sql',
    sqlTool('pg_dump', '--inserts', '--no-owner', '--no-privileges').replace(
      /^(--( .*)?|\\(un)?restrict .*|SET (?!standard_|client_enc).*|SELECT pg_catalog.set_config.*)\n/gm,
      '',
    ),
  );
process.exit(0);
