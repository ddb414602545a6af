import { NEWEST_VERSION } from '../../../scheduler/model/index.js';
import { formatCount, formatDuration, type Output } from '../../../terminal/output.js';
import type { Cluster } from '../cluster/cluster.js';
import { memberNames } from '../cluster/checked-cluster.js';
import { trialTask } from '../cluster/tasks.js';
import type { Trial } from '../cluster/trial.js';
import { nowMs, WAIT_TIMEOUT_MS, sleep, until } from '../cluster/waiting.js';
import { startInside, startWithHttp } from './clients.js';
import { loadFigures, type LoadFigures } from './figures.js';
import type { LoadFlags, LoadMode } from './options.js';

/**
 * The length of a quiet period, in which the load runs without faults. One such period precedes the measurement, to
 * warm up the JIT. Another precedes each kill of the leader, so that delayed tasks can catch up.
 */
const QUIET_MS = 2000;
const PROGRESS_EVERY_MS = 5000;

/** Starts a new cluster and measures it under load in one mode. */
export async function measure(trial: Trial, mode: LoadMode, flags: LoadFlags, output: Output): Promise<LoadFigures> {
  const note = (what: string): void => output.note(`${mode}: ${what}`);
  const { ledger, signal } = trial;
  const cluster = trial.newCluster();
  cluster.members = memberNames(flags.nodes);
  await cluster.configure(cluster.members);
  const electionsMs: number[] = [];
  cluster.observations.listen(({ observation, atUs }) => {
    if (observation.type === 'raft-became-leader') electionsMs.push(atUs / 1000);
  });
  note(`starting ${formatCount(flags.nodes, 'member')}`);
  const client = await (mode === 'http' ? startWithHttp(cluster) : startInside(cluster, trial));
  try {
    await cluster.untilServing(NEWEST_VERSION);
    const load = trial.startLoad({ perSecond: flags.rate, tasks: [trialTask('load', 0)], submit: client.submit });
    await sleep(QUIET_MS, signal);
    const fromMs = nowMs();
    for (let leftMs = flags.for; leftMs > 0 && !signal.aborted; leftMs -= PROGRESS_EVERY_MS) {
      note(
        `${formatDuration(leftMs)} left, ${ledger.doneCount} tasks done, ${ledger.openCount + load.unsentCount} waiting`,
      );
      await sleep(Math.min(leftMs, PROGRESS_EVERY_MS), signal);
    }
    const toMs = nowMs();
    const deathsMs: number[] = [];
    while (deathsMs.length < flags.leaderChanges && !signal.aborted) {
      await sleep(QUIET_MS, signal);
      note(`killing the leader, ${deathsMs.length + 1} of ${flags.leaderChanges}`);
      deathsMs.push(await killLeader(trial, cluster, client.ownMember));
    }
    await trial.settle();
    const offer = { mode, offeredPerSecond: flags.rate, unsent: load.unsentCount };
    return loadFigures({ ...offer, submissions: ledger.submissions, fromMs, toMs, deathsMs, electionsMs });
  } finally {
    await client.close();
  }
}

/**
 * Kills the leader and waits until the other members complete new tasks. Then restarts the killed node. Returns the
 * time of the kill.
 */
async function killLeader({ ledger }: Trial, cluster: Cluster, ownMember: string | undefined): Promise<number> {
  const leader = await until('another process is the leader', WAIT_TIMEOUT_MS, async () => {
    const present = await cluster.untilServing();
    if (present !== ownMember) return present;
    // The member in this process cannot be killed, so it hands its leadership over first.
    await cluster.ask(present, { verb: 'hand-over' }).catch(() => undefined);
    return undefined;
  });
  const deathMs = nowMs();
  await cluster.end(leader, 'SIGKILL');
  const sentBefore = ledger.doneCount + ledger.openCount;
  await until(
    'tasks complete without the old leader',
    WAIT_TIMEOUT_MS,
    () => ledger.doneCount > sentBefore || undefined,
  );
  cluster.start(leader);
  await cluster.untilServing();
  return deathMs;
}
