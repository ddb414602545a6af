import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createCalendar } from '../../runtime/node/index.js';
import { readDefinitionsFile } from '../../service/definitions/definitions-file.js';
import { Load } from './load.js';
import { NODES, stillRunning, top, until, type Processes } from './processes.js';
import { LIMIT_MS, Demo } from './demo-cluster.js';

const KILL_EVERY_MS = 150_000;
const DOWN_MS = 3000;
const SUBMIT_EVERY_MS = 3000;
/**
 * The minimum number of submissions. A short demo submits tasks faster to reach this number, so it still covers every
 * kind of task.
 */
const SUBMISSIONS_LEAST = 10;

export interface RecordedRun {
  readonly tasks: number;
  readonly kills: number;
  /** The time by which all submitted tasks had ended. */
  readonly settled: Date;
}

/**
 * Runs three nodes under load for `forMs` with recording turned on, and kills at least one node. Resolves after all
 * processes have exited.
 */
export async function recordRun(processes: Processes, forMs: number, coordinatorOptions: object): Promise<RecordedRun> {
  const demo = new Demo(processes);
  // Several clusters may be running concurrently, so print only their results and not their progress.
  demo.reporter.log = () => undefined;
  await processes.startSink();
  await processes.writeConfigs(undefined, { coordinatorOptions, recording: true });
  for (const node of NODES) processes.start(node);
  await demo.leader([]);
  const [schedule, ...tasks] = readDefinitionsFile(join(top, 'examples/cluster/light-tasks.yaml'), createCalendar());
  const load = new Load(
    demo,
    (number) => (number === 0 ? schedule! : tasks[number % tasks.length]!),
    Math.min(SUBMIT_EVERY_MS, forMs / SUBMISSIONS_LEAST),
  );
  const kills = Math.max(1, Math.floor(forMs / KILL_EVERY_MS));
  await Promise.all([load.run(), killNowAndThen(demo, kills, forMs).finally(() => (load.isOver = true))]);
  await demo.allEnded(await demo.leader([]), NODES[0]!);
  const settled = new Date();
  await demo.stop();
  return { tasks: load.submitted, kills, settled };
}

/** Kills nodes in a repeating sequence: the leader, a follower, the leader again, and then all three nodes. */
async function killNowAndThen(demo: Demo, kills: number, forMs: number): Promise<void> {
  const { processes } = demo;
  const startMs = performance.now();
  const sleepUntil = (share: number): Promise<void> => sleep(Math.max(0, startMs + share * forMs - performance.now()));
  for (let kill = 0; kill < kills; kill++) {
    await sleepUntil((kill + 0.25 + Math.random() / 2) / kills);
    const leader = await demo.leader([]);
    const turns = [[leader], [NODES.find((node) => node !== leader)!], [leader], NODES];
    const victims = turns[kill % turns.length]!;
    for (const node of victims) processes.signal(node, 'SIGKILL');
    await sleep(DOWN_MS);
    const pids = victims.map((node) => processes.pidOf(node));
    await until('the killed processes exit', LIMIT_MS, () => stillRunning(pids).length === 0 || undefined);
    for (const node of victims) processes.start(node);
    for (const node of victims)
      await until(`${node} is back`, LIMIT_MS, async () => (await demo.isConnected(node)) || undefined);
  }
  await sleepUntil(1);
}
