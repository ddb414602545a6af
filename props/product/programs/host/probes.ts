// A probe is a short script that uses a part of the library that jobs do not use. It runs during the faults, and the
// user repeats it until it gets through, with a new `id` each time. The task `days` returns its input as a number.

import { SchedulerUnavailable, TaskFailed, type Scheduler } from '../../../../tasks/index.js';
import type { Probe } from '../../application/application.js';
import { compare } from '../../application/observations.js';
import { API_PORT, application, TOKEN } from '../environment.js';
import { inTransaction, pool, throughDriver } from './database.js';
import { expectErrors, misuseScheduler } from './invalid-calls.js';
import type { Tasks } from './tasks.js';

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

/** Returns the status and the body of a member's response. */
async function post(route: string, type: string, body: string): Promise<[number, string]> {
  const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': `application/${type}` };
  try {
    const response = await fetch(`http://n1:${API_PORT}/api/v1/${route}`, {
      method: 'POST',
      headers,
      body,
      signal: AbortSignal.timeout(3_000),
    });
    if (response.status === 503) throw new Error(await response.text());
    return [response.status, await response.text()];
  } catch (error) {
    throw new SchedulerUnavailable(String(error), false);
  }
}

export const probes: Record<Probe, (scheduler: Scheduler, tasks: Tasks, id: string) => Promise<void>> = {
  'invalid-calls': (scheduler, { days }) => misuseScheduler(scheduler, days),

  async 'absent-input'(_scheduler, { days }) {
    // The schema of `days` turns a missing input into 30, and anything else into `Number(input)`.
    const runs = await days.submitMany([undefined, null, '7']);
    compare('the parsed inputs', await Promise.all(runs.map((run) => run.result())), [30, 0, 7]);
  },

  async quota(scheduler, { days }, namespace) {
    const quota = { atOnce: 1, open: 50, weight: 2 };
    await scheduler.setQuota(namespace, quota);
    compare('the quota', (await collect(scheduler.quotas())).find((one) => one.namespace === namespace)?.quota, quota);
    const run = await days.submit(1, { namespace, limit: { key: 'own', concurrency: 1 }, route: { shard: namespace } });
    compare('the result under a quota', await run.result(), 1);
  },

  async services({ services }, _tasks, service) {
    const watching = services.watch(service);
    const before = await watching.next();
    await services.register({ service, instance: 'one', url: 'http://user', ttlMs: 300_000, onError: () => undefined });
    const after = await watching.next();
    await watching.return();
    compare('the chosen instance', (await services.choose(service))?.instance, 'one');
    // A shutdown ends the watch, and the call above then throws.
    compare('the numbers of watched instances', [before.value?.length, after.value?.length], [0, 1]);
    await services.deregister(service, 'one');
    compare('the remaining instances', await services.list(service), []);
  },

  async schedules({ schedules }, { days }, id) {
    // This ticks only on 29 February, so never during a seed. The backfill below finds 2004 and 2008.
    await days.schedule(id, { cron: ['0 3 29 2 *'], timeZone: 'Asia/Tokyo', overlap: 'allow', except: ['12-25'] }, 4);
    compare('the result of a manual run', await (await schedules.run(id)).result(), 4);
    compare(
      'the ticks of a backfill',
      await schedules.backfill(id, { from: new Date('2003'), to: new Date('2009') }),
      2,
    );
    await schedules.pause(id);
    compare('isPaused', (await schedules.get(id))?.isPaused, true);
    await schedules.resume(id);
    compare(
      'the listed time zone',
      (await collect(schedules.list())).find((one) => one.id === id)?.timeZone,
      'Asia/Tokyo',
    );
    await days.schedule(id, { crontab: '0 3 * * *', enabled: false, only: ['MON'] }, 4);
    compare('isDisabled', (await schedules.get(id))?.isDisabled, true);
    await schedules.remove(id);
    compare('a removed schedule', await schedules.get(id), undefined);
  },

  /** A row that the cluster rejects holds up no other row, and is submitted once the cause is gone. */
  async 'rejected-rows'(scheduler, { days }) {
    // Neither a pool nor a function that returns no proper rows can stand for a transaction.
    await expectErrors('TaskRejected', [() => days.submit(1, { transaction: pool() })]);
    await expectErrors('TypeError', [() => days.submit(1, { transaction: () => [null, 'text'] })]);
    // Two rows cannot be submitted: one has invalid JSON, and one is in a namespace whose quota allows no open run.
    await scheduler.setQuota('full', { open: 0 });
    const [held, others] = await inTransaction(async (client) => {
      const transaction = throughDriver(client);
      await client.query(
        "INSERT INTO orrery_outbox (id, run_id, task) VALUES ('damaged', '', '{') ON CONFLICT DO NOTHING",
      );
      return [
        await days.submit(1, { transaction, namespace: 'full', delayMs: 1 }),
        await days.submitMany([2, 3], { transaction }),
      ] as const;
    });
    compare('the results behind a rejected row', await Promise.all(others.map((run) => run.result())), [2, 3]);
    await scheduler.setQuota('full', {});
    await inTransaction((client) => client.query("DELETE FROM orrery_outbox WHERE id = 'damaged'"));
    compare('the result of a row that was rejected', await held.result(), 1);
  },

  async 'malformed-requests'() {
    for (const line of ['\n{"id":1,"verb":"dance"}\n', '{\n']) {
      const [, text] = await post('requests', 'x-ndjson', line);
      compare(`the refusal of ${line}`, (JSON.parse(text) as { refusal?: string }).refusal, 'invalid');
    }
    compare('the status of too many lines', (await post('requests', 'x-ndjson', '{}\n'.repeat(10_001)))[0], 413);
    compare("the status of a worker's unknown request", (await post('worker', 'json', '{"type":"dance"}'))[0], 400);
    // Log lines for a run that does not exist.
    const chunks = [
      {
        executionId: 'days=unknown',
        attempt: 1,
        fencingToken: 1,
        firstLine: 0,
        lines: [{ atMs: 1, stream: 'info', text: 'a' }],
      },
    ];
    compare(
      'the status of lines for an attempt that does not exist',
      (await post('worker/logs', 'json', JSON.stringify({ chunks })))[0],
      403,
    );
  },

  async broadcast(_scheduler, { hostName }) {
    const run = await hostName.broadcast({ graceMs: 1_000 }).submit(null);
    let results;
    try {
      results = await run.result();
    } catch (error) {
      if (!(error instanceof TaskFailed && application.cluster)) throw error;
      // A remote worker gets a new id when it restarts. If all workers have left, the user tries again.
      compare('why a broadcast failed', error.message.split(': ').at(-1), 'all its workers have left');
      throw new SchedulerUnavailable(error.message, true);
    }
    for (const [worker, host] of Object.entries(results))
      compare(
        `whether ${worker} ran its own part of a broadcast`,
        worker.includes(application.cluster ? host : 'n1'),
        true,
      );
  },
};
