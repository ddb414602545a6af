import { DUE_BEFORE_END_MS } from '../../scheduler/progress.js';
import { formatCount, formatDuration, type Output } from '../../../terminal/output.js';
import { itemAt } from '../../required.js';
import type { Cluster } from '../cluster/cluster.js';
import { memberNames, nodesOf, startCheckedCluster } from '../cluster/checked-cluster.js';
import { trialTask } from '../cluster/tasks.js';
import type { Trial } from '../cluster/trial.js';
import { nowMs, WAIT_TIMEOUT_MS, sleep, until } from '../cluster/waiting.js';
import { FAULTS } from './faults.js';
import type { ChaosFlags, FaultKind } from './options.js';
import { drawEpisodes } from './plan.js';

/** An injected fault. `atMs` is the time since this round of the test started to submit tasks. */
type DoneFault = { readonly kind: FaultKind; readonly node: string; readonly atMs: number; readonly forMs: number };

/** The totals of one round. A round is one cluster's life, from its start to the final checks. */
export interface RoundFigures {
  readonly faults: readonly DoneFault[];
  readonly tasks: number;
  readonly tasksLost: number;
  /** The duplicate side effects that fencing blocked. */
  readonly effectsRefused: number;
  readonly observations: number;
  readonly properties: number;
  /** The names of the `sometimes` properties that were reached. */
  readonly reached: readonly string[];
}

/**
 * Starts a cluster and injects faults for `flags.for` ms. The faults are generated from `flags.seed`. Then undoes the
 * faults and checks the cluster.
 */
export async function runRound(trial: Trial, flags: ChaosFlags, output: Output): Promise<RoundFigures> {
  const tasks = [trialTask('quick', 10), trialTask('long', 1000), trialTask('later', 10, { delay: '2s' })];
  const ticks = trialTask('ticks', 10, { cron: '*/2 * * * * *' });
  const { cluster, checker } = await startCheckedCluster(trial, {
    coordinator: flags.coordinator,
    members: memberNames(flags.nodes),
    tasks: [...tasks, ticks],
    hasNamespaces: flags.faults.includes('partition'),
  });
  await until('a schedule is accepted', WAIT_TIMEOUT_MS, () =>
    cluster.submit({ submissionId: 'schedule', task: ticks }).then(
      () => true,
      () => undefined,
    ),
  );
  trial.startLoad({ perSecond: flags.rate, tasks, submit: (submission) => cluster.submit(submission) });
  const faults = await injectFaults(trial, cluster, flags, output);
  output.note('all faults are healed; waiting for the remaining tasks');
  // The liveness checks ignore runs that became due in the last `DUE_BEFORE_END_MS`, so wait at least that long.
  await Promise.all([trial.settle(), sleep(DUE_BEFORE_END_MS, trial.signal)]);
  await cluster.untilServing();
  cluster.observations.deliver();
  checker.end(!trial.signal.aborted);
  const { submissions, lost, repetitions } = trial.ledger;
  return {
    faults,
    tasks: submissions.length,
    tasksLost: lost.length,
    effectsRefused: repetitions.length,
    observations: checker.observationCount,
    properties: checker.propertyCount,
    reached: checker.reached,
  };
}

/** Runs episodes until `flags.for` ms have passed or the trial is aborted. Each episode is undone before the next. */
async function injectFaults(trial: Trial, cluster: Cluster, flags: ChaosFlags, output: Output): Promise<DoneFault[]> {
  const { members } = cluster;
  const nodes = nodesOf({ coordinator: flags.coordinator, members });
  // Faults cannot be injected into etcd's disk or clock, and etcd's own recovery is not under test.
  const targets = flags.coordinator === 'etcd' ? members : nodes;
  const startMs = nowMs();
  const done: DoneFault[] = [];
  for (const { quietMs, faults, forMs } of drawEpisodes(flags.seed, flags.faults, targets.length)) {
    await sleep(quietMs, trial.signal);
    const leader = await cluster.untilServing();
    if (trial.signal.aborted) break;
    const atMs = Math.round(nowMs() - startMs);
    const repairs = [];
    for (const { kind, rank, variant } of faults) {
      const node = itemAt(targets, (targets.indexOf(leader) + rank) % targets.length);
      const { what, undo } = await FAULTS[kind]({ cluster, node, variant, others: nodes.filter((id) => id !== node) });
      repairs.push(undo);
      done.push({ kind, node, atMs, forMs });
      const progress = `${formatDuration(atMs).padStart(11)} ${formatCount(trial.ledger.doneCount, 'task').padStart(12)} done`;
      output.note(`${progress}  for ${formatDuration(forMs)}, ${rank === 0 ? 'the leader ' : ''}${node} ${what}`);
    }
    await sleep(forMs, trial.signal);
    for (const undo of repairs) await undo();
    if (nowMs() - startMs >= flags.for) break;
  }
  return done;
}
