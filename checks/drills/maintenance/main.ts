/**
 * `npm run demo -- drill` takes a three-node cluster with TLS through the procedures in docs/operating/, while tasks
 * arrive at a fixed rate. No task may be lost, and no task may run again once its end has been recorded.
 */
import { durationMs, wholeNumber } from '../../../terminal/option-values.js';
import { processOutput } from '../../../terminal/output.js';
import type { Cluster } from '../../../props/trials/cluster/cluster.js';
import { LiveChecker } from '../../../props/trials/cluster/live-checker.js';
import { trialTask } from '../../../props/trials/cluster/tasks.js';
import type { Trial } from '../../../props/trials/cluster/trial.js';
import { nowMs, WAIT_TIMEOUT_MS, until } from '../../../props/trials/cluster/waiting.js';
import { factOf } from '../../../props/scheduler/index.js';
import { listAll } from '../listing.js';
import { drillCommand, mainOf, runDrill } from '../run-drill.js';
import { Operator } from './operator.js';
import { addMember, changeAuthority, KEEP_ALL, removeLeader, replaceLostDisk, restore } from './procedures.js';
import { Stages } from './stages.js';
import { upgradeNodeByNode } from './upgrade-procedures.js';

const quick = trialTask('quick', 20);
/** One task in ten is delayed, so that there are unfinished runs during every stage and during the backup. */
const tasks = [trialTask('later', 20, { delay: '2s' }), ...Array.from({ length: 9 }, () => quick)];
const BACKUP = 'drill.backup';
const output = processOutput();

const flags = drillCommand('drill')
  .description('Tests an upgrade, certificate rotation, disk loss, membership changes and a restore, all under load.')
  .option('--from <clone>', 'a built clone of the last release, to upgrade from (default: skip the upgrade)', mainOf)
  .option('--rate <n>', 'tasks per second', wholeNumber(1, 1000), 100)
  .option('--rest <time>', 'how long the load continues after each stage', durationMs, 8000)
  .option('--small', 'use fewer processes: add no fourth member, and restore the backup to one node')
  .parse()
  .opts<{ readonly from?: string; readonly rate: number; readonly rest: number; readonly small?: true }>();

/**
 * Creates a cluster whose observations are checked while it runs, and returns an `Operator` for administering the
 * cluster.
 */
function checkedOperator(trial: Trial, founders: readonly string[]): Operator {
  const cluster = trial.newCluster();
  const checker = new LiveChecker({ coordinator: 'raft', members: founders, tasks }, (reason) => trial.fail(reason));
  cluster.observations.listen((record) => checker.observe(record));
  return new Operator(cluster, founders);
}

async function drill(trial: Trial): Promise<void> {
  const first = checkedOperator(trial, ['n1', 'n2', 'n3']);
  const second = checkedOperator(trial, flags.small ? ['m1'] : ['m1', 'm2', 'm3']);
  let backupMs = Infinity;
  const doubled = watchForDoubles(first.cluster, second.cluster, () => backupMs);
  await first.prepare(first.founders, KEEP_ALL);
  for (const node of first.founders) first.cluster.start(node, flags.from);
  await first.cluster.untilServing();
  let serving = first.cluster;
  const load = trial.startLoad({ perSecond: flags.rate, tasks, submit: (submission) => serving.submit(submission) });
  const stages = new Stages(trial, flags.rest);
  await stages.run('undisturbed');
  const { from } = flags;
  if (from !== undefined) await stages.run('rolling upgrade', () => upgradeNodeByNode(first, from));
  await stages.run('certificates changed', () => changeAuthority(first));
  await stages.run('disk lost and replaced', () => replaceLostDisk(first, 'n4'));
  if (!flags.small) await stages.run('member added', () => addMember(first, 'n5'));
  await stages.run('member removed', () => removeLeader(first));
  await stages.run('restored elsewhere', async () => {
    await second.prepare(second.founders, { ...KEEP_ALL, cluster: 'restored' });
    backupMs = nowMs();
    await first.orrery(`backup ${BACKUP} --config ${first.cluster.members[0]}.yaml`);
    serving = second.cluster;
    await Promise.all(first.cluster.members.map((node) => first.stop(node)));
    // A backup may miss tasks that were accepted after the backup started, so the clients submit those tasks again.
    const late = trial.ledger.submissions.filter(({ acceptedMs = 0 }) => acceptedMs >= backupMs);
    console.log(`  resubmitting ${late.length} tasks that were accepted after the backup started`);
    await restore(second, BACKUP);
    for (const submission of late) void load.send(submission);
    // Tasks that are still unsent after this wait are counted below.
    await until('the clients catch up', WAIT_TIMEOUT_MS, () => load.unsentCount <= 1 || undefined).catch(
      () => undefined,
    );
  });
  await trial.settle();
  const lost = await findLost(trial, second.cluster);
  output.print(`\n${stages.table(output)}`);
  const sent = `${trial.ledger.submissions.length} tasks at ${flags.rate} per second (${load.unsentCount} more were not sent in time)`;
  output.print(`${sent}: ${lost.length} lost, ${doubled.size} duplicated`);
  if (lost.length > 0) trial.fail(`${lost[0]} has not succeeded in the restored cluster`);
  if (doubled.size > 0) trial.fail(`${[...doubled][0]} has succeeded twice`);
}

/**
 * Returns a set that collects the id of every run that succeeds twice. There is one exception. If a run succeeded after
 * the backup started, the restored cluster may repeat it.
 */
function watchForDoubles(original: Cluster, restored: Cluster, backupMs: () => number): ReadonlySet<string> {
  const successes = new Map<string, { readonly token: number; readonly cluster: Cluster; readonly atMs: number }>();
  const doubled = new Set<string>();
  for (const cluster of [original, restored]) {
    cluster.observations.listen((record) => {
      const report = factOf(record, 'attempt-reported');
      if (report?.state !== 'SUCCEEDED') return;
      const { executionId, token } = report;
      const earlier = successes.get(executionId);
      const isKnown = earlier !== undefined && (earlier.cluster === cluster || earlier.atMs < backupMs());
      if (isKnown && earlier.token !== token) doubled.add(executionId);
      successes.set(executionId, { token, cluster, atMs: record.atUs / 1000 });
    });
  }
  return doubled;
}

/**
 * Returns the lost submissions. A submission is lost if its side effect was never applied, or if the final cluster does
 * not list it as succeeded.
 */
async function findLost({ ledger }: Trial, cluster: Cluster): Promise<readonly string[]> {
  const member = cluster.nextMember();
  await until('no run is open', WAIT_TIMEOUT_MS, async () => {
    const page = await cluster.ask(member, { verb: 'list', limit: 1 }).catch(() => undefined);
    return (page?.type === 'listed' && page.open.length === 0) || undefined;
  });
  const { done } = await listAll((request) => cluster.ask(member, request));
  const states = new Map(done.map(({ executionId, state }) => [executionId, state]));
  return ledger.submissions
    .filter(({ executionId, effectMs }) => effectMs === undefined || states.get(executionId) !== 'SUCCEEDED')
    .map(({ executionId }) => executionId);
}

await runDrill(drill);
