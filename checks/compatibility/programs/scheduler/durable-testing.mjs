// TestScheduler, and the checks of durable functions: each passes right code and fails wrong code.
import { setTimeout as sleep } from 'node:timers/promises';
import { checkCrashes, checkDeploy, DurableTestFailed, searchRaces, TestScheduler } from 'orrery/testing';
import { outcome, say } from '../../support/values.mjs';

const DAY = 86_400_000;
const minute = (date) => date.toISOString().slice(0, 16);
const ticks = [];
const define = (scheduler) => ({
  digest: scheduler.handle('digest', () => void ticks.push(minute(new Date()))),
  slow: scheduler.handle('slow', async () => (await sleep(600_000), minute(new Date())), { timeoutMs: DAY }),
  trial: scheduler.durable(
    'trial',
    async (_input, run) => (await run.sleep('trial', { ms: 14 * DAY }), minute(new Date(await run.now()))),
  ),
});
const scheduler = new TestScheduler({
  now: '2024-03-29T12:00Z',
  seed: 3,
  ioWaitMs: 60_000,
  stuckAfterMs: 60_000,
  log() {},
});
const { digest, slow, trial } = define(scheduler);
await scheduler.start();
say(
  'timers of a handler',
  await outcome((await slow.submit(null, { delayMs: 3_600_000 })).result()),
  minute(scheduler.now),
);
await digest.schedule('daily', { cron: '30 2 * * *', timeZone: 'Europe/Berlin' }, null);
await scheduler.advance('2d');
await scheduler.advanceTo('2024-04-01T12:00Z');
say('ticks', ticks);
const { id } = await trial.submit(null);
await scheduler.advance(DAY);
await scheduler.close();
const again = scheduler.reopen();
define(again);
await again.start();
say('reopened', await outcome(again.run(id).result()));
await again.close();

const order =
  ({ usesKey = true, undoes = true, screens = () => false } = {}) =>
  (scheduler, effect) =>
    scheduler.durable('order', async (id, run) => {
      if (screens(run)) await run.step('screen', () => null);
      const undo = (_charge, { idempotencyKey }) => void effect('refunded', idempotencyKey);
      await run.step(
        'charge',
        ({ idempotencyKey }) => void effect(`charged ${id}`, usesKey ? idempotencyKey : undefined),
        undoes ? { undo } : {},
      );
      if (!(await run.waitFor('review', { timeoutMs: DAY }))) throw new Error('not approved');
      return 'approved';
    });
const verdict = (promise) =>
  promise.then(
    () => 'passes',
    (error) => (error instanceof DurableTestFailed ? 'fails' : Promise.reject(error)),
  );
const run = { input: 'a', signals: [{ name: 'review', payload: true, atMs: 60_000 }], now: '2024-01-01T00:00Z' };
const isApproved = ({ state, result, signals }) =>
  state === 'SUCCEEDED' && result === 'approved' && signals[0].isDelivered;
say(
  'checkCrashes',
  await verdict(checkCrashes({ ...run, define: order(), check: isApproved })),
  await verdict(checkCrashes({ ...run, define: order({ usesKey: false }) })),
);
const races = {
  ...run,
  cancelAtMs: 1_000,
  seeds: 50,
  check: ({ state, effects }) => state === 'SUCCEEDED' || effects.at(-1) !== 'charged a',
};
say(
  'searchRaces',
  await verdict(searchRaces({ ...races, define: order() })),
  await verdict(searchRaces({ ...races, define: order({ undoes: false }) })),
);
const deploy = (screens) => verdict(checkDeploy({ ...run, from: order(), to: order({ screens }) }));
say('checkDeploy', await deploy((run) => run.patched('screen')), await deploy(() => true));
