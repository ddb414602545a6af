/**
 * `npm run demo:recovery`: three nodes under load as processes. One of them is killed (`SIGKILL`) with work under way, again and again, now the
 * leader, now another one. Prints after what time work went on, and all of it is judged as in `demo:cluster`.
 */
import { Command } from 'commander';
import { EXIT } from '../../cli/exit-code.js';
import { wholeNumber } from '../../cli/option-values.js';
import type { ObservedRecord } from '../../runtime/observation.js';
import { factOf } from '../../props/scheduler/index.js';
import { DEFAULT_LEASE_MS, isTerminal, type TaskDefinition } from '../../scheduler/index.js';
import { nowUs } from './account.js';
import { Load } from './load.js';
import { NODES, until } from './processes.js';
import { definitions, LIMIT_MS, tryOut, type Trial } from './trial.js';

/** After the death of a leader others work within so long; what a dead worker had is begun again within so long. */
const GOES_ON_MS = 4_000;
const TAKEN_OVER_MS = 10_000;
const BETWEEN_SUBMISSIONS_MS = 200;
/** Fewer than the slots that are left while a node is away: what waits in a queue says nothing of a recovery. */
const SUBMITTERS = 2;
/** Between two deaths at least, so that each finds a cluster at work. */
const QUIET_MS = 2_000;

interface Death {
  readonly node: string;
  readonly isLeader: boolean;
  readonly atUs: number;
  /** What it had under way. */
  readonly held: readonly string[];
}

const quick: TaskDefinition = { ...definitions.find(({ id }) => id === 'monthly-total')!, leaseMs: DEFAULT_LEASE_MS };
/** Has its effect first, and then goes on for a while. */
const long: TaskDefinition = {
  ...quick,
  id: 'long-total',
  executor: { kind: 'function', name: 'summariseSlowly', input: { numbers: [1, 2], waitMs: 1_500 } },
  retry: { ...quick.retry, maxAttempts: 10, initialMs: 200, maxMs: 1_000 },
};

const { runs, queued } = new Command('npm run demo:recovery --')
  .description('Three nodes under load as processes, of which one is killed again and again: how soon does work go on?')
  .option('--runs <n>', 'how often', wholeNumber(1, 1_000), 20)
  .option('--queued', 'the tasks have priorities, and limits of how many run at once', false)
  .allowExcessArguments(false)
  .showHelpAfterError()
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? EXIT.fine : EXIT.wrongUse))
  .parse()
  .opts<{ readonly runs: number; readonly queued: boolean }>();

await tryOut(async (trial) => {
  await trial.start();
  await trial.leader([]);
  const load = new Load(trial, taskOf, BETWEEN_SUBMISSIONS_MS);
  const submitting = Promise.all(Array.from({ length: SUBMITTERS }, async () => load.run()));
  const deaths: Death[] = [];
  try {
    for (let run = 1; run <= runs; run++) deaths.push(await killOne(trial, run % 2 === 1));
  } finally {
    load.isOver = true;
    await submitting;
  }
  trial.account.tell(`${load.submitted} tasks were submitted meanwhile, ${load.repeated} of them more than once`);
  await trial.allEnded(NODES[0]!, deaths.at(-1)!.node);
  await trial.stop();
  const records = trial.records();
  const isSoon = tellTimes(trial, deaths, records);
  return trial.tellVerdict(records) && isSoon;
});

/** The limits are so narrow that work would stop if they went on counting what dead nodes had. */
function taskOf(number: number): TaskDefinition {
  const task = number % 5 === 0 ? long : quick;
  if (!queued) return task;
  const customer = number % 3;
  // The properties know one definition for each id.
  return {
    ...task,
    id: `${task.id}-${customer}`,
    priority: 4 + customer,
    limit: { key: `customer-${customer}`, atOnce: 3 },
  };
}

/** Kills the leader, or another node, when it has work under way; starts it again when that has gone on elsewhere. */
async function killOne(trial: Trial, isLeader: boolean): Promise<Death> {
  const { processes } = trial;
  const leader = await trial.leader([]);
  const node = isLeader ? leader : NODES.find((id) => id !== leader)!;
  const held = await until(`${node} has work that lasts`, LIMIT_MS, async () => {
    const running = await runningOn(trial, node, node);
    return running.length === 0 ? undefined : running;
  });
  processes.kill(node, 'SIGKILL');
  const atUs = nowUs();
  trial.deaths.push({ node, atUs });
  trial.account.tell(
    `KILL -9 of ${node}, which ${isLeader ? 'leads' : 'does not lead'} and runs ${held.join(', ')}`,
    atUs,
  );
  const survivor = NODES.find((id) => id !== node)!;
  await until('its work is taken over', LIMIT_MS, async () => {
    const left = await runningOn(trial, survivor, node).catch(() => held);
    return left.some((id) => held.includes(id)) ? undefined : true;
  });
  processes.startNode(node);
  await until(`${node} takes part again`, LIMIT_MS, async () => (await trial.isConnected(node)) || undefined);
  await new Promise((done) => setTimeout(done, QUIET_MS));
  return { node, isLeader, atUs, held };
}

/** Long work that a node has under way, as another one knows. */
async function runningOn({ processes }: Trial, asked: string, worker: string): Promise<readonly string[]> {
  const answer = await processes.ask(asked, { verb: 'list', limit: 1000, state: 'RUNNING' });
  if (answer.type !== 'listed') throw new Error(`${asked} answers ${answer.type}`);
  return answer.open
    .filter(({ task, claim }) => task.id.startsWith(long.id) && claim?.worker === worker)
    .map(({ executionId }) => executionId);
}

/** Answers whether all was soon enough. */
function tellTimes({ account }: Trial, deaths: readonly Death[], records: readonly ObservedRecord[]): boolean {
  account.heading('After a death: when work that came later was begun, and when its own was begun again (ms)');
  account.line(['run', 'killed', 'next work', 'its own work'].map((head) => head.padEnd(14)).join(''));
  const times = deaths.map((death) => timesOf(death, records));
  for (const [index, { nextMs, ownMs }] of times.entries()) {
    const { node, isLeader } = deaths[index]!;
    const cells = [index + 1, isLeader ? `${node}, leader` : node, nextMs, ownMs];
    account.line(cells.map((cell) => String(cell).padEnd(14)).join(''));
  }
  const worst = (of: 'nextMs' | 'ownMs'): number => Math.max(...times.map((time) => time[of]));
  account.line(`at worst ${worst('nextMs')} and ${worst('ownMs')}; promised are ${GOES_ON_MS} and ${TAKEN_OVER_MS}`);
  return worst('nextMs') <= GOES_ON_MS && worst('ownMs') <= TAKEN_OVER_MS;
}

function timesOf({ atUs, held }: Death, records: readonly ObservedRecord[]): { nextMs: number; ownMs: number } {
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
  // What ended without another attempt had been reported just before the death: nothing of it was left to begin.
  const begunUs = (id: string): number => own.get(id) ?? (ended.has(id) ? atUs : Infinity);
  return { nextMs: sinceMs(nextUs), ownMs: sinceMs(Math.max(...held.map(begunUs))) };
}
