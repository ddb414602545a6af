// Short conversations with the parts of the library that jobs do not use. `id` is new in each try.
import type { Scheduler } from '../../../../service/tasks/index.js';
import type { Probe } from '../../application/application.js';
import { compare } from '../../application/observations.js';
import { application } from '../environment.js';
import { misuseScheduler } from './invalid-calls.js';
import type { Tasks } from './tasks.js';

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

export const probes: Record<Probe, (scheduler: Scheduler, tasks: Tasks, id: string) => Promise<void>> = {
  'invalid-calls': (scheduler, { days }) => misuseScheduler(scheduler, days),

  async 'absent-input'(_scheduler, { days }) {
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
    compare('the instances of a new service', (await watching.next()).value, []);
    await services.register({ service, instance: 'one', url: 'http://user', ttlMs: 300_000, onError: () => undefined });
    compare('the number of watched instances', (await watching.next()).value?.length, 1);
    await watching.return();
    compare('the chosen instance', (await services.choose(service))?.instance, 'one');
    await services.deregister(service, 'one');
    compare('the remaining instances', await services.list(service), []);
  },

  async schedules({ schedules }, { days }, id) {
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
    await schedules.remove(id);
    compare('a removed schedule', await schedules.get(id), undefined);
  },

  async broadcast(_scheduler, { hostName }) {
    const results = await (await hostName.broadcast({ graceMs: 1_000 }).submit(null)).result();
    for (const [worker, host] of Object.entries(results))
      compare(
        `whether ${worker} ran its own part of a broadcast`,
        worker.startsWith(application.cluster ? host : 'n1'),
        true,
      );
  },
};
