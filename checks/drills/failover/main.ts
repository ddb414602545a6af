import { execFileSync } from 'node:child_process';
import { factOf } from '../../../props/scheduler/index.js';
import { durationMs } from '../../../terminal/option-values.js';
import { TrialFailure, until, WAIT_TIMEOUT_MS } from '../../../props/trials/cluster/waiting.js';
import { EXAMPLE_TASKS, ExampleWorkload, NODES, TASKS_FILE } from '../example-workload.js';
import { drillCommand, runDrill, COORDINATOR_OPTION } from '../run-drill.js';
import { EtcdFaults, type EtcdFlags } from './etcd-faults.js';

/** The drill submits the long tasks again at most this often, until one of them runs on the leader. */
const EXTRA_ROUNDS_MAX = 5;
const IMPORTS = EXAMPLE_TASKS.map(({ id }) => id).filter(isImport);

const command = drillCommand('cluster')
  .description('Runs the example tasks on three nodes, kills the leader during a command, and checks the observations.')
  .addOption(COORDINATOR_OPTION)
  .option('--compact', "compact etcd's history continuously")
  .option('--slow', 'delay the traffic of one etcd member')
  .option('--outage <time>', 'stop all etcd members for this long, such as 60s', durationMs)
  .parse();
const { coordinator, ...etcdFlags } = command.opts<EtcdFlags & { readonly coordinator: 'raft' | 'etcd' }>();
const [etcdFlag] = Object.keys(etcdFlags);
if (coordinator !== 'etcd' && etcdFlag !== undefined) command.error(`error: --${etcdFlag} needs "--coordinator etcd"`);

await runDrill(async (trial) => {
  const cluster = trial.newCluster();
  const workload = new ExampleWorkload(cluster);
  const etcd = coordinator === 'etcd' ? await EtcdFaults.start(workload, etcdFlags) : undefined;
  try {
    await workload.start((index) => etcd?.settingsOf(index) ?? {});
    console.log(`submitting the ${EXAMPLE_TASKS.length} tasks of examples/tasks.yaml`);
    await submit(workload, ...EXAMPLE_TASKS.map(({ id }) => id));
    const [again] = await submit(workload, 'invoice');
    if (again?.isDuplicate !== true) trial.fail('the second submission of "invoice" was not a duplicate');
    const killed = await killLeaderAtWork(workload);
    await etcd?.killLeader();
    cluster.members = NODES.filter((node) => node !== killed);
    console.log(`${await cluster.untilServing()} is the new leader; restarting ${killed}`);
    cluster.members = NODES;
    cluster.start(killed);
    await cluster.untilServing();
    if (etcdFlags.outage !== undefined) await etcd?.outage(etcdFlags.outage);
    await workload.finish();
    workload.check(coordinator);
  } finally {
    await etcd?.close();
  }
});

async function submit(
  { cluster, accepted }: ExampleWorkload,
  ...ids: readonly string[]
): Promise<readonly { readonly isDuplicate: boolean }[]> {
  const args = [TASKS_FILE, '--json', '--config', cluster.configFile(cluster.nextMember()), '--only', ...ids];
  const { code, stdout, stderr } = await cluster.orrery('task', 'submit', ...args);
  if (code !== 0) throw new TrialFailure(`orrery task submit exited with ${code}: ${stdout}${stderr}`);
  const responses = JSON.parse(stdout) as { taskId: string; executionId: string; isDuplicate: boolean }[];
  for (const { taskId, executionId } of responses)
    accepted.push({ task: EXAMPLE_TASKS.find(({ id }) => id === taskId)!, executionId });
  return responses;
}

/** Kills the leader during a command that has already applied its side effect. Returns the node's name. */
async function killLeaderAtWork(workload: ExampleWorkload): Promise<string> {
  const { cluster, accepted } = workload;
  let extraCount = 0;
  const killed = await until('a command on the leader has applied its effect', WAIT_TIMEOUT_MS, async () => {
    const leader = await cluster.untilServing();
    const applied = workload.runsWith('effect-applied').filter(isImport);
    if (runningOn(workload, leader).some((id) => applied.includes(id))) return leader;
    const areAllApplied = applied.length >= accepted.filter(({ task }) => isImport(task.id)).length;
    if (areAllApplied && ++extraCount <= EXTRA_ROUNDS_MAX) await submit(workload, ...IMPORTS);
    return undefined;
  });
  const family = [cluster.processOf(killed)!.pid];
  const parents = liveProcesses();
  for (const member of family) for (const [pid, parent] of parents) if (parent === member) family.push(pid);
  console.log(`kill -9 ${killed}, the leader, which has ${family.length - 1} child processes`);
  await cluster.end(killed);
  await until(
    'the child processes of the killed leader exit',
    WAIT_TIMEOUT_MS,
    () => liveProcesses().every(([pid]) => !family.includes(pid)) || undefined,
  );
  return killed;
}

function isImport(id: string): boolean {
  return id.startsWith('import-');
}

function runningOn({ records }: ExampleWorkload, worker: string): readonly string[] {
  const running = new Set<string>();
  for (const record of records.filter(({ node }) => node === worker)) {
    const attempt = factOf(record, 'attempt-started', 'attempt-reported', 'attempt-preempted', 'report-refused');
    if (attempt?.type === 'attempt-started') running.add(attempt.executionId);
    else if (attempt !== undefined) running.delete(attempt.executionId);
  }
  return [...running];
}

/** Lists the machine's processes, except for zombies. */
function liveProcesses(): readonly (readonly [pid: number, parent: number])[] {
  const printed = execFileSync('ps', ['-A', '-o', 'pid=,ppid=,stat='], { encoding: 'utf8' });
  return [...printed.matchAll(/^ *(\d+) +(\d+) +[^Z ]/gm)].map(([, pid, parent]) => [Number(pid), Number(parent)]);
}
