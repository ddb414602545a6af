/**
 * `npm run demo -- cluster` starts three nodes and a mock external service (the sink) as processes, and kills the leader
 * while it runs commands. Every task must still end, and every side effect must be applied once. The demo then checks
 * the recorded observations against the simulator's properties. With `-- --coordinator etcd` the nodes use a
 * three-member etcd, whose leader is also killed. `-- --help` lists more options.
 */
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { readJournal } from '../../runtime/node/index.js';
import { factOf } from '../../props/scheduler/index.js';
import { effectsIn, firstAfter, nowUs } from './reporter.js';
import { EtcdDemo } from './etcd-demo.js';
import { readOptions } from './options.js';
import { descendantsOf, NODES, stillRunning, until } from './processes.js';
import { definitions, LIMIT_MS, runDemo, type Demo } from './demo-cluster.js';

/** The demo submits extra tasks until one of them runs on the leader. This is the maximum number of extra tasks. */
const MORE_IMPORTS = 20;

const options = readOptions(process.argv.slice(2));

await runDemo(async (demo) => {
  const etcd = options.coordinator === 'etcd' ? await EtcdDemo.start(demo, options) : undefined;
  try {
    const killed = await killAndRecover(demo, etcd);
    const records = demo.records();
    demo.printEvents(records);
    printFailover(demo, records, killed);
    return demo.printVerdict(records);
  } finally {
    await etcd?.close();
  }
});

/** Runs the demo and returns the name of the killed node. */
async function killAndRecover(demo: Demo, etcd: EtcdDemo | undefined): Promise<string> {
  const { reporter, processes } = demo;
  await demo.start(etcd && { etcd: etcd.endpoints });
  await submitAll(demo);
  const killed = await killAtWork(demo);
  await etcd?.killLeader();
  const survivors = NODES.filter((node) => node !== killed);
  const successor = await demo.leader([killed]);
  reporter.log(`${successor} is the new leader`);
  processes.start(killed);
  reporter.log(`restarted ${killed} (process ${processes.pidOf(killed)})`);
  if (options.outage !== undefined) {
    await until(`${killed} rejoins`, LIMIT_MS, async () => (await demo.isConnected(killed)) || undefined);
    await etcd?.outage(options.outage);
  }
  await demo.allEnded(survivors[0] ?? '', killed);
  await demo.stop();
  return killed;
}

async function submitAll(demo: Demo): Promise<void> {
  const { reporter } = demo;
  reporter.log(
    `${await demo.leader([])} is the leader; submitting ${definitions.length} tasks from examples/tasks.yaml`,
  );
  await demo.submit('n1', ...definitions.map(({ id }) => id));
  const [again] = await demo.submit('n2', 'invoice');
  reporter.line(
    `the second submission of "invoice" is ${again?.isDuplicate === true ? 'a duplicate' : 'NOT A DUPLICATE'}`,
  );
}

/**
 * Kills the leader in the middle of a command, after the command has applied its side effect. Returns the node's name.
 */
async function killAtWork(demo: Demo): Promise<string> {
  const { reporter, deaths, processes, submitted } = demo;
  let more = 0;
  const { leader, executionId } = await until('a command on the leader has applied its effect', LIMIT_MS, async () => {
    const leader = await demo.leader([]);
    const executionId = midwayOn(demo, leader);
    const imports = submitted.filter(({ task }) => task.id.startsWith('import-'));
    const open = imports.length - effectsIn(readJournal(processes.dataDirectory('sink')).records).length;
    if (executionId === undefined && open <= 0 && ++more <= MORE_IMPORTS) await demo.submit(leader, 'import-north');
    return executionId === undefined ? undefined : { leader, executionId };
  });
  const pid = processes.pidOf(leader);
  const children = descendantsOf(pid);
  processes.signal(leader, 'SIGKILL');
  const atUs = nowUs();
  deaths.push({ node: leader, atUs });
  reporter.log(
    `kill -9 ${leader} (process ${pid}): ${executionId} has applied its effect there and is still running`,
    atUs,
  );
  await until('the child processes of the killed leader exit', LIMIT_MS, () =>
    stillRunning(children).length > 0 ? undefined : true,
  );
  const tookMs = Math.round((nowUs() - atUs) / 1000);
  reporter.log(`its ${children.length} child processes exited too (detected after ${tookMs} ms)`);
  return leader;
}

/** Finds a run that is in flight on `node` and has already applied its side effect. */
function midwayOn({ processes }: Demo, node: string): string | undefined {
  const { records } = readJournal(processes.dataDirectory(node));
  const running = new Set<string>();
  for (const record of records) {
    const attempt = factOf(record, 'attempt-started', 'attempt-reported', 'attempt-preempted', 'report-refused');
    if (attempt?.type === 'attempt-started') running.add(attempt.executionId);
    else if (attempt !== undefined) running.delete(attempt.executionId);
  }
  const effects = effectsIn(readJournal(processes.dataDirectory('sink')).records);
  return effects.find(({ executionId }) => executionId.startsWith('import-') && running.has(executionId))?.executionId;
}

function printFailover({ reporter, deaths }: Demo, records: readonly ObservedRecord[], killed: string): void {
  const diedUs = deaths[0]?.atUs ?? 0;
  const since = (type: string): string => {
    const found = firstAfter(records, type, diedUs, killed);
    return found === undefined
      ? 'not needed: another node had that role'
      : `${Math.round((found.atUs - diedUs) / 1000)} ms after the kill`;
  };
  if (options.coordinator === 'raft') reporter.line(`new leader: ${since('raft-became-leader')}`);
  reporter.line(`new planner: ${since('planner-active')}`);
}
