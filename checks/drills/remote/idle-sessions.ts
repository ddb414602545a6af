import { readFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { Scheduler } from '../../../tasks/index.js';
import { flag, parseFlags } from '../../../bench/flags.js';
import { ServedCluster } from './served-cluster.js';

const MAX_MEGABYTES = 100;
const MAX_CORES = 0.1;
const STARTED_TOGETHER = 50;
const SETTLE_MS = 10_000;
/** Linux reports CPU time in hundredths of a second. */
const TICKS_PER_SECOND = 100;

const { sessions, seconds } = parseFlags('Measures what idle sessions cost the member that holds them all.', {
  sessions: flag.number('the number of sessions', 1000, 1, 4_000),
  seconds: flag.number('how long to measure', 30, 1, 600),
});

function cpuSecondsOf(pid: number): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11, 13);
  return (Number(user) + Number(system)) / TICKS_PER_SECOND;
}

function megabytesOf(pid: number): number {
  return (Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) * 1024) / 1e6;
}

async function measure(
  pids: readonly number[],
  durationSeconds: number,
): Promise<readonly { cores: number; megabytes: number }[]> {
  const before = pids.map(cpuSecondsOf);
  await wait(durationSeconds * 1000);
  return pids.map((pid, n) => ({
    cores: (cpuSecondsOf(pid) - before[n]!) / durationSeconds,
    megabytes: megabytesOf(pid),
  }));
}

await ServedCluster.run(async (cluster) => {
  const leader = await cluster.leader();
  const pids = [...cluster.pids.values()];
  const without = await measure(pids, 5);
  const workers = Array.from(
    { length: sessions },
    () => new Scheduler({ url: cluster.urls.get(leader)!, token: cluster.tokens.worker, slots: 1 }),
  );
  for (const worker of workers) worker.handle('never', () => null);
  for (let n = 0; n < sessions; n += STARTED_TOGETHER)
    await Promise.all(workers.slice(n, n + STARTED_TOGETHER).map((worker) => worker.start()));
  await wait(SETTLE_MS);
  const loaded = await measure(pids, seconds);
  const listed = await cluster.processes.ask(leader, { verb: 'workers' });
  const held = listed.type === 'workers' ? listed.workers.filter(({ member }) => member === leader).length : 0;
  if (held !== sessions) cluster.problems.push(`${leader} holds ${held} of ${sessions} sessions`);
  [...cluster.pids.keys()].forEach((member, n) => {
    const cores = loaded[n]!.cores - without[n]!.cores;
    const megabytes = loaded[n]!.megabytes - without[n]!.megabytes;
    const role = member === leader ? `leader, ${held} sessions` : 'follower';
    console.log(
      `${member} (${role}): ${megabytes.toFixed(0)} MB and ${cores.toFixed(3)} cores more; ${loaded[n]!.megabytes.toFixed(0)} MB and ${loaded[n]!.cores.toFixed(3)} cores in all`,
    );
    if (megabytes >= MAX_MEGABYTES || cores >= MAX_CORES)
      cluster.problems.push(`${member} exceeds ${MAX_MEGABYTES} MB or ${MAX_CORES} cores`);
  });
});
