// Measures one load of one build, in a process of its own. Arguments: BUILD LOAD.
import { setTimeout as wait } from 'node:timers/promises';
import type * as tasks from '../../tasks/index.js';
import { tasksModuleOf } from '../release/built-clone.js';
import { concurrently, SETTLE_MS } from '../task-cost/callers.js';
import { inTemporaryFolder } from '../temporary-folder.js';

export type Load = keyof typeof LOADS;

export interface Figures {
  readonly perSecond: number;
  readonly mainThreadCpuUs: number;
}

type Submit = (number: number) => Promise<{ result(): Promise<unknown> }>;

const SLOTS = 100;
const CALLERS = 200;
/** A load takes a few seconds. Half as many runs warm up the JIT first. */
const RUNS = { plain: 30_000, keyed: 16_000, workflow: 2_400, durable: 6_000 };

const LOADS = {
  plain(scheduler: tasks.Scheduler): Submit {
    const task = scheduler.handle('task', (number: number) => number);
    return (number) => task.submit(number);
  },
  keyed(scheduler: tasks.Scheduler): Submit {
    const task = scheduler.handle('task', (number: number) => number);
    return (number) => task.submit(number, { key: `key-${number}` });
  },
  workflow(scheduler: tasks.Scheduler): Submit {
    const workflow = scheduler
      .workflow<number>('workflow')
      .step('a', [], (number) => number)
      .step('b', ['a'], () => 1)
      .step('c', ['b'], () => 2);
    return (number) => workflow.submit(number);
  },
  durable(scheduler: tasks.Scheduler): Submit {
    const task = scheduler.durable('durable', async (number: number, run) => {
      for (const name of ['a', 'b', 'c']) await run.step(name, () => number);
      return number;
    });
    return (number) => task.submit(number);
  },
};

async function measure(submit: Submit, count: number): Promise<Figures> {
  let submitted = 0;
  const run = async (): Promise<unknown> => (await submit(submitted++)).result();
  await concurrently(CALLERS, count / 2, run);
  const [startedMs, cpuBefore] = [performance.now(), process.threadCpuUsage()];
  await concurrently(CALLERS, count, run);
  const { user, system } = process.threadCpuUsage(cpuBefore);
  return { perSecond: (1000 * count) / (performance.now() - startedMs), mainThreadCpuUs: (user + system) / count };
}

const [build, load] = process.argv.slice(2) as [string, Load];
const { Scheduler } = (await import(tasksModuleOf(build))) as typeof tasks;
await inTemporaryFolder(async (folder) => {
  const scheduler = new Scheduler({ folder, slots: SLOTS });
  const submit = LOADS[load](scheduler);
  try {
    await scheduler.start();
    await wait(SETTLE_MS);
    process.stdout.write(JSON.stringify(await measure(submit, RUNS[load])));
  } finally {
    await scheduler.close();
  }
});
