/**
 * `npm run demo -- upgrade CLONE` upgrades three nodes and their remote workers under load. A cluster of the last release
 * upgrades node by node, and an older one with a full stop.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { builtClone } from '../../../bench/release/built-clone.js';
import { MAIN } from '../../../props/trials/cluster/process-group.js';
import type { Trial } from '../../../props/trials/cluster/trial.js';
import { TrialFailure, until, WAIT_TIMEOUT_MS } from '../../../props/trials/cluster/waiting.js';
import { OLDEST_VERSION } from '../../../scheduler/model/index.js';
import { wholeNumber } from '../../../terminal/option-values.js';
import { startEtcd } from '../../../test-support/etcd-cluster.js';
import { EXAMPLE_TASKS, ExampleWorkload, NODES } from '../example-workload.js';
import { drillCommand, mainOf, runDrill, COORDINATOR_OPTION } from '../run-drill.js';
import { Operator } from './operator.js';
import { KEEP_ALL } from './procedures.js';
import { RemoteWorkload, WORKERS } from './remote-workload.js';
import { upgradeNodeByNode, upgradeOneByMistake, upgradeWithFullStop } from './upgrade-procedures.js';

/** Each example task is submitted once, and then these in rotation. */
const REPEATED = EXAMPLE_TASKS.filter(({ id }) => ['welcome-mail', 'monthly-total', 'import-north'].includes(id));
const EXAMPLE_LOAD = {
  taskOf: (number: number) => EXAMPLE_TASKS[number] ?? REPEATED[number % REPEATED.length]!,
  pauseMs: 300,
  submissionsMax: 400,
};
/** The full stop starts once this many accepted tasks wait for a remote worker. */
const WAITING_MIN = 20;

const command = drillCommand('upgrade')
  .description('Upgrades three nodes and two remote workers under load, and rolls a node back on the way.')
  .argument('<release>', 'a built clone or the commit of the release to upgrade from, 0.4.0 or later')
  .addOption(COORDINATOR_OPTION)
  .option('--rate <n>', 'tasks per second for the remote workers', wholeNumber(1, 1000), 10)
  .parse();
const [release] = command.processedArgs as [string];
const from = mainOf(builtClone(release, console.log));
const { coordinator, rate } = command.opts<{ readonly coordinator: 'raft' | 'etcd'; readonly rate: number }>();
const { NEWEST_VERSION: fromVersion } = (await import(
  pathToFileURL(join(from, '../../scheduler/model/index.js')).href
)) as { NEWEST_VERSION: number };

async function nodeByNode(operator: Operator, remote: RemoteWorkload): Promise<void> {
  console.log('upgrading the nodes one by one');
  await upgradeNodeByNode(operator, from, () => remote.untilProgress());
  await remote.untilProgress();
  console.log('upgrading the workers');
  for (const worker of WORKERS) {
    await operator.stop(worker);
    await remote.startWorker(worker, MAIN);
  }
}

async function fullStop({ ledger }: Trial, operator: Operator, remote: RemoteWorkload): Promise<void> {
  console.log('upgrading one node by mistake, and rolling it back');
  await upgradeOneByMistake(operator, from, () => remote.untilProgress());
  await remote.untilProgress();
  console.log('upgrading with a full stop');
  await Promise.all(WORKERS.map((worker) => operator.stop(worker)));
  await until('work is waiting', WAIT_TIMEOUT_MS, () => ledger.lost.length >= WAITING_MIN || undefined);
  console.log(`  ${ledger.lost.length} accepted tasks are waiting`);
  await upgradeWithFullStop(operator);
  await remote.startRefusedWorker('old-worker', from);
  for (const worker of WORKERS) await remote.startWorker(worker, MAIN);
}

async function drill(trial: Trial, settings: object): Promise<void> {
  const workload = new ExampleWorkload(trial.newCluster());
  const operator = new Operator(workload.cluster, NODES);
  const remote = await RemoteWorkload.prepare(trial, operator);
  await workload.start((index) => ({ ...KEEP_ALL, ...settings, ...remote.settingsOf(index) }), from);
  await workload.cluster.untilServing(fromVersion);
  for (const worker of WORKERS) await remote.startWorker(worker, from);
  remote.startLoad(rate, workload);
  await workload.underLoad(EXAMPLE_LOAD, async () => {
    await remote.untilProgress();
    await (fromVersion >= OLDEST_VERSION ? nodeByNode(operator, remote) : fullStop(trial, operator, remote));
    await remote.untilProgress();
  });
  await trial.settle();
  await workload.finish();
  const { submissions, lost, repetitions } = trial.ledger;
  console.log(`${submissions.length} remote tasks: ${lost.length} lost, ${repetitions.length} repeated`);
  if (repetitions.length > 0) throw new TrialFailure(`${repetitions[0]?.executionId} ran twice`);
  workload.check(coordinator);
}

await runDrill(async (trial) => {
  if (coordinator === 'raft') return drill(trial, {});
  const etcd = await startEtcd({ folder: join(trial.folder, 'etcd') });
  await drill(trial, { coordinator, etcd: { endpoints: etcd.endpoints } }).finally(() => etcd.close());
});
