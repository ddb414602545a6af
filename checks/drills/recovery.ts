/**
 * `npm run demo -- recovery` runs three node processes under load, and repeatedly kills one (`SIGKILL`) while it is
 * running tasks. The drill alternates between killing the leader and a follower, prints how long recovery took, and runs
 * the same checks as `npm run demo -- cluster`.
 */
import { wholeNumber } from '../../terminal/option-values.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { factOf } from '../../props/scheduler/index.js';
import { DEFAULT_LEASE_MS, isTerminal, type TaskDefinition } from '../../scheduler/index.js';
import type { Cluster } from '../../props/trials/cluster/cluster.js';
import { nowMs, until, WAIT_TIMEOUT_MS } from '../../props/trials/cluster/waiting.js';
import { EXAMPLE_TASKS, ExampleWorkload, NODES, SLOTS } from './example-workload.js';
import { drillCommand, runDrill } from './run-drill.js';

/**
 * The recovery targets, measured from the kill. New tasks must start within `RESUME_MS`. The dead worker's tasks must
 * restart within `TAKEN_OVER_MS`.
 */
const RESUME_MS = 4_000;
const TAKEN_OVER_MS = 10_000;
const BETWEEN_SUBMISSIONS_MS = 200;
/**
 * The default load, in which every fifth task is long. The load is light enough for two nodes to handle without
 * queueing. Queueing after a kill would otherwise count as recovery time.
 */
const LIGHT_LOAD = { submitters: 2, longEvery: 5, settings: {} };
/**
 * The load for `--prefetch`. It consists of many short tasks, because a worker prefetches only under such a load. The
 * history limits are raised, because the final checks need every finished run.
 */
const BRIEF_LOAD = {
  submitters: 16,
  longEvery: 160,
  settings: { prefetch: 16, history: { count: 1_000_000, megabytes: 1_000 } },
};
/** The minimum time between kills, so that each one hits a healthy, busy cluster. */
const QUIET_MS = 2_000;

interface Death {
  readonly node: string;
  readonly isLeader: boolean;
  readonly atUs: number;
  /** The long tasks that the node was running when it was killed, by run id. */
  readonly held: readonly string[];
}

const quick: TaskDefinition = { ...EXAMPLE_TASKS.find(({ id }) => id === 'monthly-total')!, leaseMs: DEFAULT_LEASE_MS };
/** A task that applies its side effect first, and then keeps running. */
const long: TaskDefinition = {
  ...quick,
  id: 'long-total',
  executor: { kind: 'function', name: 'summariseSlowly', input: { numbers: [1, 2], waitMs: 1_500 } },
  retry: { ...quick.retry, maxAttempts: 10, initialMs: 200, maxMs: 1_000 },
};

/** A task that runs just long enough that a node is often at its concurrency limit. */
const brief: TaskDefinition = {
  ...long,
  id: 'brief-total',
  executor: { kind: 'function', name: 'summariseSlowly', input: { numbers: [1, 2], waitMs: 25 } },
};

const { runs, queued, prefetch } = drillCommand('recovery')
  .description('Repeatedly kills one of three node processes under load, and measures how soon work resumes.')
  .option('--runs <n>', 'number of kills', wholeNumber(1, 1_000), 20)
  .option('--queued', 'give the tasks priorities and concurrency limits', false)
  .option('--prefetch', 'run many short tasks, and kill a node that holds more tasks than it has slots', false)
  .parse()
  .opts<{ readonly runs: number; readonly queued: boolean; readonly prefetch: boolean }>();
const { submitters, longEvery, settings } = prefetch ? BRIEF_LOAD : LIGHT_LOAD;

await runDrill(async (trial) => {
  const workload = new ExampleWorkload(trial.newCluster());
  await workload.start(() => settings);
  const deaths: Death[] = [];
  await workload.underLoad({ taskOf, pauseMs: BETWEEN_SUBMISSIONS_MS, clients: submitters }, async () => {
    for (let run = 1; run <= runs && !trial.signal.aborted; run++)
      deaths.push(await killOne(workload.cluster, run % 2 === 1));
  });
  await workload.finish();
  if (!printTimes(deaths, workload.records)) trial.fail('recovery took longer than its targets');
  workload.check('raft');
});

/**
 * Returns the nth task to submit. With `--queued`, tasks get a priority, and each customer may run three tasks at a
 * time. The limit is low on purpose. If a killed node's tasks still counted towards it, they would block new tasks and
 * fail the drill.
 */
function taskOf(number: number): TaskDefinition {
  const usual = prefetch ? brief : quick;
  const task = number % longEvery === 0 ? long : usual;
  if (!queued) return task;
  const customer = number % 3;
  // Give each customer's variant its own task id, because the property checks assume one definition per id.
  return {
    ...task,
    id: `${task.id}-${customer}`,
    priority: 4 + customer,
    limit: { key: `customer-${customer}`, atOnce: 3 },
  };
}

/**
 * Kills the leader or a follower while it is running tasks. Restarts the node once other nodes have taken over those
 * tasks.
 */
async function killOne(cluster: Cluster, isLeader: boolean): Promise<Death> {
  const leader = await cluster.untilServing();
  const node = isLeader ? leader : NODES.find((id) => id !== leader)!;
  const held = await until(`${node} has work in flight`, WAIT_TIMEOUT_MS, async () => {
    const running = await runningOn(cluster, node, node);
    const isBusy = prefetch ? running.length > SLOTS : running.some(isLong);
    return isBusy ? running : undefined;
  });
  const atUs = nowMs() * 1000;
  await cluster.end(node);
  console.log(`kill -9 ${node} (${isLeader ? 'leader' : 'follower'}), which is running ${held.join(', ')}`);
  const survivor = NODES.find((id) => id !== node)!;
  await until('its work is taken over', WAIT_TIMEOUT_MS, async () => {
    const left = await runningOn(cluster, survivor, node).catch(() => held);
    return left.length > 0 ? undefined : true;
  });
  cluster.start(node);
  await cluster.untilServing();
  await new Promise((done) => setTimeout(done, QUIET_MS));
  return { node, isLeader, atUs, held: held.filter(isLong) };
}

function isLong(runId: string): boolean {
  return runId.startsWith(long.id);
}

/** Asks the node `asked` which runs are assigned to `worker`. */
async function runningOn(cluster: Cluster, asked: string, worker: string): Promise<readonly string[]> {
  const response = await cluster.ask(asked, { verb: 'list', limit: 1000, state: 'RUNNING' });
  if (response.type !== 'listed') throw new Error(`unexpected response from ${asked}: ${response.type}`);
  return response.open.filter(({ claim }) => claim?.worker === worker).map(({ executionId }) => executionId);
}

/** Prints the recovery times. Returns true if all of them meet the targets. */
function printTimes(deaths: readonly Death[], records: readonly ObservedRecord[]): boolean {
  console.log("Time from each kill until new work started, and until the killed node's work restarted (ms)");
  console.log(['run', 'killed', 'new work', 'its work', 'reclaimed'].map((head) => head.padEnd(14)).join(''));
  const times = deaths.map((death, index) => {
    const lost = reclaimed(records, death.atUs, deaths[index + 1]?.atUs ?? Infinity);
    return { ...timesOf(death.atUs, [...death.held, ...lost], records), lostCount: lost.length };
  });
  for (const [index, { nextMs, ownMs, lostCount }] of times.entries()) {
    const { node, isLeader } = deaths[index]!;
    const cells = [index + 1, isLeader ? `${node}, leader` : node, nextMs, ownMs, lostCount];
    console.log(cells.map((cell) => String(cell).padEnd(14)).join(''));
  }
  const worst = (of: 'nextMs' | 'ownMs'): number => Math.max(...times.map((time) => time[of]));
  console.log(`worst case: ${worst('nextMs')} and ${worst('ownMs')}; targets: ${RESUME_MS} and ${TAKEN_OVER_MS}`);
  return worst('nextMs') <= RESUME_MS && worst('ownMs') <= TAKEN_OVER_MS;
}

/**
 * Returns the ids of the runs that were reclaimed from a dead worker between `fromUs` and `untilUs`. This reveals which
 * short tasks were on the killed node. They finish too quickly to be listed before the kill.
 */
function reclaimed(records: readonly ObservedRecord[], fromUs: number, untilUs: number): readonly string[] {
  return records
    .filter(({ atUs }) => atUs > fromUs && atUs < untilUs)
    .flatMap((record) => factOf(record, 'execution-taken-back')?.executionId ?? []);
}

function timesOf(
  atUs: number,
  held: readonly string[],
  records: readonly ObservedRecord[],
): { nextMs: number; ownMs: number } {
  const accepted = new Set<string>();
  const own = new Map<string, number>();
  const ended = new Set<string>();
  let nextUs = Infinity;
  for (const record of [...records].filter((one) => one.atUs > atUs).sort((a, b) => a.atUs - b.atUs)) {
    const fact = factOf(record, 'task-accepted', 'attempt-started', 'execution-changed');
    if (fact?.type === 'task-accepted') accepted.add(fact.executionId);
    if (fact?.type === 'execution-changed' && isTerminal(fact.state)) ended.add(fact.executionId);
    if (fact?.type !== 'attempt-started') continue;
    const { executionId } = fact;
    if (accepted.has(executionId)) nextUs = Math.min(nextUs, record.atUs);
    if (held.includes(executionId) && !own.has(executionId)) own.set(executionId, record.atUs);
  }
  const sinceMs = (us: number): number => Math.round((us - atUs) / 1000);
  // If a run ended without another attempt, its result was reported just before the kill, so it needed no recovery.
  const restartedUs = (id: string): number => own.get(id) ?? (ended.has(id) ? atUs : Infinity);
  return { nextMs: sinceMs(nextUs), ownMs: sinceMs(Math.max(atUs, ...held.map(restartedUs))) };
}
