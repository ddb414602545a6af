import { availableParallelism, cpus } from 'node:os';

interface Sample {
  readonly atMs: number;
  /** The CPU time of the whole machine, without low-priority work. */
  readonly machineMs: number;
  readonly ownMs: number;
}

function sample(): Sample {
  const { user, system } = process.cpuUsage();
  const machineMs = cpus().reduce((sum, { times }) => sum + times.user + times.sys, 0);
  return { atMs: performance.now(), machineMs, ownMs: (user + system) / 1000 };
}

/**
 * Returns a function that says how many more threads the machine had room for since its previous call. Its argument is the
 * number of threads that already run seeds. A test runner may keep the other cores busy with other files.
 */
export function watchIdleCores(): (threads: number) => number {
  let last = sample();
  return (threads) => {
    const now = sample();
    const cores = (field: keyof Sample): number => (now[field] - last[field]) / (now.atMs - last.atMs);
    // V8's compiler and collector use a spare core if there is one, but do not need it.
    const busy = cores('machineMs') - Math.max(0, cores('ownMs') - threads);
    last = now;
    const byMemory = Math.floor(process.availableMemory() / ((2 * process.memoryUsage.rss()) / threads));
    return Math.max(0, Math.min(Math.round(cpus().length - busy), availableParallelism() - threads, byMemory));
  };
}
