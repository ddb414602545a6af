// Exercises of tokens: which requests a token allows, and which work stops when it is revoked.
import { setTimeout as sleep } from 'node:timers/promises';
import { generateToken, hashOf, writeTokenList } from '../../../../../service/http/access/token-list.js';
import type { Scheduler } from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import { collect } from '../../host/probes.js';
import { api, control, createToken, open, remoteScheduler, statusOf, submitFile } from '../api.js';
import {
  expect,
  expectMention,
  expectSoon,
  LEAP_DAY,
  ONCE,
  outcomeOf,
  REACTION_MS,
  recordingTask,
  resultsOf,
  upTo,
  HOLD,
} from '../expect.js';
import { OwnScheduler } from '../interruptions.js';
import { FAR_AHEAD, idsOf, resultOf } from './parts.js';
import { served } from './served.js';

/** Creates a token, and starts a remote scheduler with it. Returns both. */
async function connect(name: string, role: string, namespace?: string): Promise<[Scheduler, string]> {
  const token = await createToken(name, role, { namespace });
  const remote = remoteScheduler({ token, leaseMs: 3_000 });
  await remote.start();
  return [remote, token];
}

async function expectRefusals(caller: string, calls: Record<string, Promise<unknown>>): Promise<void> {
  await Promise.all(
    Object.entries(calls).map(async ([name, call]) =>
      expect(`${name} as ${caller}`, await outcomeOf(call), 'TaskRejected'),
    ),
  );
}

/** A token for the namespace `shop` can neither see nor change `shop-b`. A producer cannot operate it either. */
export async function tenants(scheduler: Scheduler): Promise<void> {
  const [[tenant, token], [producer]] = await Promise.all([
    connect('shop', 'operator', 'shop'),
    connect('web', 'producer'),
  ]);
  const foreign = scheduler.task('shop-b:secret');
  // Fill `shop-b` with a pending run, a finished run, a pause, a schedule and a quota.
  const [hidden, done] = await Promise.all([
    foreign.submit(1, FAR_AHEAD),
    scheduler.task('days').submit(1, { namespace: 'shop-b' }),
    foreign.pause(),
    foreign.schedule('shop-b:leap', LEAP_DAY, 1),
    scheduler.setQuota('shop-b', { weight: 2 }),
  ]);
  await done.result();
  // Starts the calls that both the producer and the tenant must be refused.
  const changes = (remote: Scheduler) => ({
    cancel: remote.run(hidden.id).cancel(),
    resume: remote.task(foreign.name).resume(),
    schedule: remote.task('days').schedule('shop-b:new', LEAP_DAY, 1),
    remove: remote.schedules.remove('shop-b:leap'),
    run: remote.schedules.run('shop-b:leap'),
    setQuota: remote.setQuota('shop', {}),
    list: collect(remote.runs({ namespace: 'shop-b' })),
  });
  await expectRefusals('a producer', changes(producer));
  const run = tenant.run(done.id);
  await expectRefusals('a tenant', {
    ...changes(tenant),
    state: run.state(),
    retry: run.retry(),
    logs: collect(run.logs()),
    heldBack: run.heldBack(),
    submit: tenant.task('days').submit(1, { namespace: 'shop-b' }),
  });
  expect("a producer's retry", await resultOf(producer.run(done.id).retry({ fresh: true })), 1);
  for (const line of [
    ...['tasks', 'schedules', 'quotas', 'paused-tasks', 'history/tasks'].map((route) => `GET ${route}`),
    'POST bulk/cancel-matching?name=secret&state=pending&dryRun=true',
  ]) {
    // The first response may be cached, but not for the tenant.
    await api(line);
    expect(
      `whether ${line} shows another namespace`,
      JSON.stringify(await api(line, undefined, token)).includes('shop-b'),
      false,
    );
  }
  await tenant.task('weekly').pause();
  expect(
    "a tenant's pause",
    [await scheduler.task('shop:weekly').isPaused(), await scheduler.task('weekly').isPaused()],
    [true, false],
  );
  await Promise.all([hidden.cancel(), tenant.close(), producer.close()]);
}

/** Revoking a token ends its attempts, waits and streams. */
export async function revocations(scheduler: Scheduler): Promise<void> {
  const [[worker], [reader, token]] = await Promise.all([
    connect('mailer', 'worker', 'mail'),
    connect('viewer', 'reader'),
  ]);
  const { seen, started, task } = recordingTask(worker, 'confined');
  const submit = (namespace?: string) =>
    scheduler.task('confined', ONCE).submit(HOLD, { ...(namespace && { namespace }) });
  // The worker's token covers only `mail`, so the other two runs stay pending.
  const [own, ...others] = await Promise.all([submit('mail'), submit('mail-b'), submit()]);
  await started(1);
  await expectRefusals('a worker', { submit: task.submit(1), state: worker.run(own.id).state() });
  // No role may read the value of a task's environment variable.
  const shellTask = { id: 'env', schedule: { delay: '1h' }, run: { shell: 'true' }, env: { KEY: 'hunter2' } };
  const shell = itemAt(await submitFile([shellTask]), 0);
  const shown = [
    await api(`GET tasks/${shell}`),
    await api('POST /control/v1/show', { id: 1, verb: 'show', executionId: shell }, token),
  ];
  for (const response of shown) expectMention("a task's variables", JSON.stringify(response), 'KEY');
  expect("whether a variable's value is shown", JSON.stringify(shown).includes('hunter2'), false);
  // The reader has a wait and a stream open, and the worker an attempt, when their tokens are revoked.
  const waiting = resultsOf([reader.run(others[0].id)]);
  const stream = (await open('GET changes', undefined, token)).on('error', () => undefined).resume();
  await sleep(REACTION_MS);
  await Promise.all(['mailer', 'viewer'].map((name) => control('revoke-token', { name })));
  await sleep(1_000 + 2 * REACTION_MS);
  expect('the attempts and streams of revoked tokens', [seen.running, stream.destroyed], [0, true]);
  others.push(await submit('mail'));
  expect(
    'the results after a revocation',
    [await waiting, await resultsOf([own]), seen.inputs.length],
    [['TaskRejected'], ['FAILED'], 1],
  );
  expect(
    'the runs that no worker may get',
    idsOf(await collect(scheduler.runs({ name: 'confined', state: 'PENDING' }))),
    idsOf(others),
  );
  await Promise.all([...[...others, scheduler.run(shell)].map((run) => run.cancel()), worker.close(), reader.close()]);
}

/** Changes to a token file apply immediately and survive a crash. Each token has its own rate and stream limits. */
export async function tokenFiles(): Promise<void> {
  const file = '/tmp/own-tokens.json';
  const tokens = { kept: generateToken(), deleted: generateToken(), revoked: generateToken() };
  const write = (...names: (keyof typeof tokens)[]): void =>
    writeTokenList(
      file,
      names.map((name) => ({ name, role: 'reader', sha256: hashOf(tokens[name]), created: new Date().toISOString() })),
    );
  write('kept', 'deleted', 'revoked');
  const { settings, base } = served({ tokens: file, requestsPerSecond: 10 });
  const audited: unknown[] = [];
  const own = await new OwnScheduler(() => undefined, settings).start({
    log: (_level, message, fields) => message === 'audit' && audited.push([fields?.['by'], fields?.['status']]),
  });
  // The HTTP status that each token gets, in the order `kept`, `deleted`, `revoked`.
  const statuses = (): Promise<unknown[]> =>
    Promise.all(Object.values(tokens).map((token) => statusOf(`GET ${base}caller`, undefined, token)));
  expect('the tokens of a file', await statuses(), [200, 200, 200]);
  await statusOf(`POST ${base}tasks/any/pause`, undefined, tokens.kept);
  expect('the audit log', audited, [['kept', 403]]);
  write('kept', 'revoked');
  await control('revoke-token', { name: 'revoked' }, base);
  expect('the tokens after two changes', await statuses(), [200, 401, 401]);
  await own.crash();
  await own.start();
  expect('the tokens after a restart', await statuses(), [200, 401, 401]);
  await sleep(1_000);
  // A token may have 16 streams.
  const streams = await Promise.all(upTo(17).map(() => open(`GET ${base}changes`, undefined, tokens.kept)));
  expect(
    'the streams beyond the limit',
    streams.map(({ statusCode }) => statusCode).filter((status) => status !== 200),
    [429],
  );
  for (const stream of streams) stream.destroy();
  const burst = await Promise.all(upTo(9).map(() => statusOf(`GET ${base}caller`, undefined, tokens.kept)));
  expect('a burst, and another client', [burst.includes(429), await statusOf(`GET ${base}caller`)], [true, 200]);
  await expectSoon(
    'a stream after the others have closed',
    async () => (await open(`GET ${base}changes`, undefined, tokens.kept)).destroy().statusCode,
    200,
  );
  await own.close();
}
