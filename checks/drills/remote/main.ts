import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import { judgeEffect, newFencedSink } from '../../../scheduler/index.js';
import { until, WAIT_TIMEOUT_MS } from '../../../props/trials/cluster/waiting.js';
import { flag, parseFlags } from '../../../bench/flags.js';
import type { ClientEvent, ClientSettings } from './client.js';
import { ServedCluster } from './served-cluster.js';

const CLIENT = fileURLToPath(new URL('./client.js', import.meta.url));
const PRODUCERS = Array.from({ length: 8 }, (_, n) => `producer${n}`);
const WORKERS = Array.from({ length: 5 }, (_, n) => `workers${n}`);
const SESSIONS = 200;
const PAUSE_MS = 2_000;

const { runsPerSecond, leaseMs } = parseFlags('Kills members and workers under load, and checks every run.', {
  runsPerSecond: flag.number('the load of all producers', 160, 8, 4_000),
  leaseMs: flag.number("the lease of a worker's session", 15_000, 1_000, 60_000),
});

type Job = { isAccepted: boolean; starts: number; effects: number; hasEnded: boolean };

const jobs = new Map<string, Job>();
const sink = newFencedSink(Number.MAX_SAFE_INTEGER);
const counts = { sessions: 0, finishedProducers: 0, unknown: 0, refusedEffects: 0, runningAtKills: 0 };
const jobsThat = (holds: (job: Job) => boolean): readonly string[] =>
  [...jobs].filter(([, job]) => holds(job)).map(([id]) => id);

function record(cluster: ServedCluster, event: ClientEvent): void {
  if (!('job' in event)) return void counts[event.type === 'session-opened' ? 'sessions' : 'finishedProducers']++;
  const job = getOrInsert(jobs, event.job, () => ({ isAccepted: false, starts: 0, effects: 0, hasEnded: false }));
  if (event.type === 'accepted') job.isAccepted = true;
  else if (event.type === 'unknown') counts.unknown++;
  else if (event.type === 'started') job.starts++;
  else if (event.type !== 'effect') job.hasEnded = true;
  else if (judgeEffect(sink, event, null).kind === 'applied') job.effects++;
  else counts.refusedEffects++;
  if (event.type === 'failed') cluster.problems.push(`${event.job}: ${event.error}`);
}

function startClient(cluster: ServedCluster, name: string): (message: 'stop') => void {
  const isProducer = PRODUCERS.includes(name);
  const settings: ClientSettings = {
    kind: isProducer ? 'producer' : 'workers',
    name,
    url: [...cluster.urls.values()],
    token: cluster.tokens[isProducer ? 'producer' : 'worker'],
    sessions: SESSIONS / WORKERS.length,
    leaseMs,
    runsPerSecond: runsPerSecond / PRODUCERS.length,
  };
  const { child } = cluster.processes.startProgram(name, [process.execPath, CLIENT, JSON.stringify(settings)]);
  child.on('message', (event: ClientEvent) => record(cluster, event));
  return (message) => child.send(message);
}

async function killMember(cluster: ServedCluster, role: 'leader' | 'follower'): Promise<void> {
  const leader = await cluster.leader();
  const member = role === 'leader' ? leader : cluster.processes.members.find((other) => other !== leader)!;
  counts.runningAtKills += jobsThat(({ starts, effects }) => starts > 0 && effects === 0).length;
  await cluster.processes.end(member, 'SIGKILL');
  await wait(PAUSE_MS);
  cluster.startMember(member);
  await cluster.leader();
}

async function killWorkers(cluster: ServedCluster, name: string): Promise<void> {
  await cluster.processes.end(name, 'SIGKILL');
  startClient(cluster, name);
}

function expectNone(cluster: ServedCluster, problem: string, holds: (job: Job) => boolean): void {
  const found = jobsThat(holds);
  if (found.length > 0)
    cluster.problems.push(`${found.length} runs ${problem}, such as ${found.slice(0, 5).join(', ')}`);
}

/** Returns a function that says how many jobs a second have reached a stage since this call. */
function rateOf(stage: 'isAccepted' | 'hasEnded'): () => number {
  const count = (): number => jobsThat((job) => job[stage]).length;
  const [sinceMs, before] = [performance.now(), count()];
  return () => Math.floor((1000 * (count() - before)) / (performance.now() - sinceMs));
}

const untilTrue = (what: string, holds: () => boolean): Promise<true> =>
  until(what, WAIT_TIMEOUT_MS, () => holds() || undefined);

await ServedCluster.run(async (cluster) => {
  for (const name of WORKERS) startClient(cluster, name);
  await untilTrue('all sessions are open', () => counts.sessions >= SESSIONS);
  const producers = PRODUCERS.map((name) => startClient(cluster, name));
  await untilTrue('the load has started', () => jobs.size >= 2 * runsPerSecond);
  const meters = (['isAccepted', 'hasEnded'] as const).map(rateOf);

  // No worker dies in this phase, so a second start of a run means that a member's death has cost an attempt.
  await killMember(cluster, 'leader');
  await killMember(cluster, 'follower');
  const started = [...jobs.values()].filter(({ starts, isAccepted }) => starts > 0 && isAccepted);
  await untilTrue('the runs that were in flight have ended', () => started.every(({ hasEnded }) => hasEnded));
  expectNone(cluster, 'started twice while only members were killed', ({ starts }) => starts > 1);
  if (counts.runningAtKills === 0) cluster.problems.push('no attempt was running when a member was killed');
  console.log(
    `members killed: ${counts.runningAtKills} attempts were running, ${jobsThat(({ starts }) => starts > 1).length} started again`,
  );

  await killWorkers(cluster, WORKERS[0]!);
  await Promise.all([killMember(cluster, 'leader'), killWorkers(cluster, WORKERS[1]!)]);
  const [accepted = 0, ended = 0] = meters.map((read) => read());
  console.log(`runs a second during the kills: ${runsPerSecond} offered, ${accepted} accepted, ${ended} ended`);
  if (accepted < runsPerSecond / 2) cluster.problems.push('less than half of the offered rate was accepted');
  for (const send of producers) send('stop');
  await untilTrue('every accepted run has ended', () => counts.finishedProducers === PRODUCERS.length);
  expectNone(cluster, 'were accepted but had no effect', ({ isAccepted, effects }) => isAccepted && effects === 0);
  expectNone(cluster, 'had their effect twice', ({ effects }) => effects > 1);
  const retried = jobsThat(({ starts }) => starts > 1).length;
  if (retried === 0) cluster.problems.push('killing the workers interrupted no attempt');
  console.log(
    `workers killed: ${retried} runs were retried, and the guard refused ${counts.refusedEffects} repeated effects`,
  );
  console.log(`${jobs.size} runs, ${counts.unknown} unacknowledged submissions, ${counts.sessions} sessions`);
});
