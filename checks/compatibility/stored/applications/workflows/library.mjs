// library.mjs make|open: an application with a `folder`, closed while attempts ran.
import { renameSync, writeFileSync } from 'node:fs';
import { Scheduler, TaskFailed } from 'orrery/tasks';
import { readJson, writeJson } from '../../../support/files.mjs';
import { all, isText, pick } from '../../../support/values.mjs';
import { inTime, until } from '../../../support/waiting.mjs';
import { at, calls, checkCalls, same, sameNow } from '../comparing.mjs';
import * as work from '../work.mjs';

const [mode] = process.argv.slice(2);
const brief = { leaseMs: 30_000 };
const long = { timeoutMs: 86_400_000, retry: { maxAttempts: 100, maxMs: 1000, never: ['Declined'] } };
const undone = {};
const undo = (name, how) => async (_input, answer, context) => void (undone[name] = await how(answer, context));

async function started() {
  const scheduler = new Scheduler({ folder: 'folder', labels: mode === 'open' ? ['gpu'] : [], log: () => undefined });
  const next = scheduler.handle('next', work.next, brief);
  const tasks = {
    echo: scheduler.handle('echo', work.echo, brief),
    expiring: scheduler.handle('expiring', work.echo, { ...brief, dedupeForMs: 1_800_000 }),
    decline: scheduler.handle('decline', work.decline, { ...brief, retry: { maxAttempts: 2, initialMs: 10 } }),
    second: scheduler.handle('second', work.second, { ...brief, retry: { initialMs: 3_600_000, jitterPercent: 0 } }),
    paging: scheduler.handle('paging', work.paging, long),
    limited: scheduler.handle('limited', work.gated, { ...long, limit: { key: 'crm', atOnce: 1 } }),
    versioned: scheduler.handle('versioned', work.stable, {
      ...brief,
      rollout: { versions: [{ name: 'v2', run: next, when: { region: 'eu' } }] },
    }),
  };
  const inner = scheduler
    .workflow('inner')
    .step('one', [], (_input, _before, context) => work.echo('first', context), brief)
    .step('two', ['one'], (input, { one }, context) => work.gated([input, one], context), long);
  tasks.flow = scheduler
    .workflow('flow')
    .step('list', [], (_input, _before, context) => work.echo(['a', 'b', 'c'], context), brief)
    .each('each', 'list', (name, _input, context) => work.element(name, context), { ...long, atOnce: 1 })
    .stepIf('never', ['list'], { step: 'list', path: 'length', above: 5 }, () => 'ran')
    .workflow('nested', 'list', inner)
    .step('last', ['each', 'nested'], (input, before) => ({ input, ...before }), brief);
  tasks.saga = scheduler
    .workflow('saga')
    .step('reserve', [], (_input, _before, context) => work.echo('seat-12A', context), {
      ...brief,
      undo: undo('reserve', work.echo),
    })
    .step('pay', ['reserve'], (input, _before, context) => work.gatedDecline(input, context), long);
  tasks.undoing = scheduler
    .workflow('undoing')
    .step('flight', [], (_input, _before, context) => work.echo('seat-3C', context), {
      ...brief,
      undo: undo('flight', work.gated),
      undoOptions: long,
    })
    .step('hotel', ['flight'], (_input, _before, context) => work.echo('room-4', context), {
      ...brief,
      undo: undo('hotel', work.echo),
    })
    .step('pay', ['hotel'], (input, _before, context) => work.decline(input, context), {
      ...brief,
      retry: { maxAttempts: 1 },
    });
  await scheduler.start();
  // As a program does at each start. That must change nothing, also not the pause.
  await until('the schedules to be taken', async () => {
    await tasks.echo.schedule('hourly', { cron: '0 * * * *', misfire: 'run-all', overlap: 'allow' }, 'tick');
    await tasks.echo.schedule('paused', { cron: '35 * * * *', misfire: 'run-all' }, 'paused');
    return true;
  });
  return { scheduler, tasks };
}
const plain = (value) => JSON.parse(JSON.stringify(value ?? null));
const rows = async (scheduler, state) =>
  plain((await all(scheduler.runs({ state }))).map((run) => pick(run, 'id task input attempts endedAt')));
const standings = async (scheduler) =>
  plain((await all(scheduler.schedules.list())).filter(({ id }) => id !== 'hourly'));
const versions = async ({ versioned }) =>
  (await versioned.versions.list()).map((one) => ({
    ...pick(one, 'name attempts failures'),
    backAtMs: one.rolledBack?.atMs,
  }));
const VALUE = { text: 'Grüße 🌍', list: [1, 2.5, null, true], bytes: new Uint8Array([0, 255]) };

async function make() {
  const { scheduler, tasks } = await started();
  await until('the newest version', () => readJson('folder/cluster-version.json').version === 11);
  await scheduler.setQuota('acme', { atOnce: 0, open: 5 });
  const runs = {
    done: await tasks.echo.submit(VALUE, { priority: 8 }),
    keyed: await tasks.echo.submit(1, { key: 'k1' }),
    expiring: await tasks.expiring.submit(3, { key: 'k3' }),
    failed: await tasks.decline.submit(17),
    cancelled: await tasks.echo.submit(0, { delayMs: 1_800_000 }),
    versioned: await tasks.versioned.submit(null, { attributes: { region: 'eu' } }),
    soon: await tasks.echo.submit('soon', { delayMs: 3_600_000 }),
    far: await tasks.echo.submit('far', { at: new Date('2027-10-01T00:00Z') }),
    retrying: await tasks.second.submit('again'),
    routed: await tasks.echo.submit('routed', { route: { labels: ['gpu'] } }),
    tenant: await tasks.echo.submit('tenant', { namespace: 'acme' }),
    paging: await tasks.paging.submit(null),
    ...Object.fromEntries((await tasks.limited.submitMany([1, 2, 3])).map((run, n) => [`limited${n + 1}`, run])),
    flow: await tasks.flow.submit('Monday'),
    saga: await tasks.saga.submit(null),
    undoing: await tasks.undoing.submit(null),
  };
  await tasks.echo.schedule(
    'nightly',
    { cron: ['30 2 * * *', '0 4 L * *'], timeZone: 'Asia/Tokyo', except: ['SAT', 'SUN', '12-02'], jitterMs: 60_000 },
    'night',
  );
  await scheduler.schedules.pause('paused');
  await runs.cancelled.cancel();
  await until('a count of the new version', async () => (await versions(tasks))[0].attempts === 1);
  await tasks.versioned.versions.rollBack('v2');
  await same('all to stand still', { gated: 3, gatedDecline: 1, element: 2, second: 1, decline: 3 }, () =>
    calls('calls.jsonl').reduce((counts, { name }) => ({ ...counts, [name]: (counts[name] ?? 0) + 1 }), {}),
  );
  await until('progress', () => runs.paging.progress());
  await runs.failed.result().catch(() => undefined);
  const ended = {};
  for (const state of ['SUCCEEDED', 'FAILED', 'CANCELLED']) ended[state] = await rows(scheduler, state);
  const ids = Object.fromEntries(Object.entries(runs).map(([name, { id }]) => [name, id]));
  writeJson('saved', {
    ids,
    ended,
    schedules: await standings(scheduler),
    quotas: await all(scheduler.quotas()),
    versions: await versions(tasks),
  });
  await scheduler.close({ graceMs: 0 });
  renameSync('calls.jsonl', 'calls-before.jsonl');
}

async function open() {
  const saved = readJson('saved');
  const { ids } = saved;
  let { scheduler, tasks } = await started();
  const resultOf = (run) =>
    inTime(
      `the result of ${run.id}`,
      run.result().catch((error) => (error instanceof TaskFailed ? error.state : Promise.reject(error))),
    );
  const results = async (wanted) => {
    for (const [name, result] of Object.entries(wanted))
      sameNow(name, result, await resultOf(scheduler.run(ids[name])));
  };
  const endedAreThere = async () => {
    for (const [state, then] of Object.entries(saved.ended)) {
      await same(`runs that are ${state}`, then, async () =>
        (await rows(scheduler, state)).filter(({ id }) => then.some((one) => one.id === id)),
      );
    }
    await results({ done: VALUE, keyed: 1, versioned: 'next', failed: 'FAILED', cancelled: 'CANCELLED' });
  };

  // All is there, and whole.
  await endedAreThere();
  sameNow('bytes', true, (await resultOf(scheduler.run(ids.done))).bytes instanceof Uint8Array);
  sameNow(
    'the words of a failure',
    true,
    (await all(scheduler.runs({ state: 'FAILED', task: 'decline' })))[0].reason.includes('card-17-declined'),
  );
  await same('schedules', saved.schedules, () => standings(scheduler));
  await same('quotas', saved.quotas, () => all(scheduler.quotas()));
  await same('versions', saved.versions, () => versions(tasks));
  await same('progress', { value: { page: 7 } }, () => scheduler.run(ids.paging).progress());

  // What has fallen due meanwhile is done, and what was held back still is.
  await results({ soon: 'soon', retrying: 'again', routed: 'routed' });
  await same(
    'missed ticks',
    plain(['12:00', '11:00'].map((time) => ({ dueAt: new Date(at(time)), outcome: 'ran' }))),
    async () => plain(await scheduler.schedules.ticks('hourly')),
  );
  for (const { runId } of await scheduler.schedules.ticks('hourly'))
    sameNow('a tick', 'tick', await resultOf(scheduler.run(runId)));
  await same('ticks of the pause', [], () => scheduler.schedules.ticks('paused'));
  await same('the limit', [1, 2], () =>
    Promise.all(
      ['RUNNING', 'PENDING'].map(async (state) => (await all(scheduler.runs({ state, task: 'limited' }))).length),
    ),
  );
  await until('the quota to hold back', async () => isText(await scheduler.run(ids.tenant).heldBack()));

  // Keys and the rollback are remembered.
  sameNow('a key', ids.keyed, (await tasks.echo.submit('anew', { key: 'k1' })).id);
  sameNow('a key whose time is over', 'anew', await resultOf(await tasks.expiring.submit('anew', { key: 'k3' })));
  sameNow(
    'the version that was rolled back',
    'stable',
    await resultOf(await tasks.versioned.submit(null, { attributes: { region: 'eu' } })),
  );

  // Waiting work goes on.
  writeFileSync('gate', '');
  await scheduler.setQuota('acme', { atOnce: 1 });
  const flow = {
    never: null,
    last: { input: 'Monday', each: ['a!', 'b!', 'c!'], nested: { one: 'first', two: [['a', 'b', 'c'], 'first'] } },
  };
  const wentOn = {
    tenant: 'tenant',
    paging: { from: { page: 7 } },
    limited1: 1,
    limited2: 2,
    limited3: 3,
    flow,
    saga: 'FAILED',
    undoing: 'FAILED',
  };
  await results(wentOn);
  sameNow('what was undone', { reserve: 'seat-12A', flight: 'seat-3C', hotel: undefined }, undone);
  checkCalls();

  // So it stays when this build reads what it has written on top.
  await scheduler.close();
  ({ scheduler, tasks } = await started());
  await endedAreThere();
  await results(wentOn);
  await same('all that is open', [{ id: ids.far, input: 'far', attempts: 0 }], () => rows(scheduler, 'PENDING'));
  await scheduler.close();
}

await { make, open }[mode]();
