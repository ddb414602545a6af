import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createCalendar } from '../../../runtime/node/index.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import type { Cluster } from '../../../props/trials/cluster/cluster.js';
import { ExampleWorkload, NODES, TASKS_FILE } from '../example-workload.js';

const KILL_EVERY_MS = 150_000;
const DOWN_MS = 3000;
const SUBMIT_EVERY_MS = 3000;
/**
 * The minimum number of submissions. A short drill submits tasks faster to reach this number, so it still covers every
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
export async function recordRun(cluster: Cluster, forMs: number, coordinatorOptions: object): Promise<RecordedRun> {
  const workload = new ExampleWorkload(cluster);
  await workload.start(() => ({ coordinatorOptions, recording: true }));
  const [schedule, ...tasks] = readDefinitionsFile(join(TASKS_FILE, '../cluster/light-tasks.yaml'), createCalendar());
  const kills = Math.max(1, Math.floor(forMs / KILL_EVERY_MS));
  await workload.underLoad(
    {
      taskOf: (number) => (number === 0 ? schedule! : tasks[number % tasks.length]!),
      pauseMs: Math.min(SUBMIT_EVERY_MS, forMs / SUBMISSIONS_LEAST),
    },
    () => killNowAndThen(cluster, kills, forMs),
  );
  return { tasks: workload.accepted.length, kills, settled: await workload.finish() };
}

/** Kills nodes in a repeating sequence: the leader, a follower, the leader again, and then all three nodes. */
async function killNowAndThen(cluster: Cluster, kills: number, forMs: number): Promise<void> {
  const startMs = performance.now();
  const sleepUntil = (share: number): Promise<void> => sleep(Math.max(0, startMs + share * forMs - performance.now()));
  for (let kill = 0; kill < kills; kill++) {
    await sleepUntil((kill + 0.25 + Math.random() / 2) / kills);
    const leader = await cluster.untilServing();
    const turns = [[leader], [NODES.find((node) => node !== leader)!], [leader], NODES];
    const victims = turns[kill % turns.length]!;
    await Promise.all([sleep(DOWN_MS), ...victims.map((node) => cluster.end(node))]);
    for (const node of victims) cluster.start(node);
    await cluster.untilServing();
  }
  await sleepUntil(1);
}
