import { RAFT_FAULT_POINTS } from '../../../protocols/raft/index.js';
import type { Random } from '../../../runtime/ports.js';
import type { PlainObject } from '../../../runtime/schema/data.js';
import { SCHEDULER_FAULT_POINTS, type TaskDefinition } from '../../../scheduler/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { Scenario, Setup, WorkItem } from '../../../sim/index.js';
import { simulatedProperties, type DrawnOptions } from '../../scheduler/index.js';
import {
  grownClusterIsAwake,
  oldLeasesExpire,
  sleeperFollowsItsClock,
  sleeperWakesOnTime,
} from '../../scheduler/sleep.js';
import { drawCommands, type Cluster } from '../../scheduler/workloads/client-workload.js';
import { oneIn, sometimes } from '../../scheduler/workloads/draws.js';
import { localOperation, withItems } from '../../scheduler/workloads/operator.js';
import { HOST_ACTOR, SOLE_HOST } from '../../scheduler/workloads/sole-host.js';
import { task, cron } from '../../scheduler/workloads/tasks/default-tasks.js';
import { NEVER_MS, step, workflowTask } from '../../scheduler/workloads/workflows/dataflow-cases.js';
import { submissionsOf } from '../../scheduler/workloads/workload.js';
import { alone, onAnyCoordinator, withParams } from './any-coordinator.js';

const MINUTE_MS = 60_000;
const SLEEP_FAULT_MS = 20 * MINUTE_MS;
const SLEEP_HEAL_MS = 20 * MINUTE_MS;
const FAULT_POINTS = Object.freeze([...SCHEDULER_FAULT_POINTS, ...RAFT_FAULT_POINTS]);

/** Makes n1 found the cluster alone, and sleep when idle. The other nodes wait to be added. */
function foundedAlone(idle: Setup): Setup {
  const { nodes } = withParams(idle, { members: ['n1'] });
  const params = nodes[0]!.params as PlainObject & { readonly options: DrawnOptions };
  const coordinator = params.options.coordinator as PlainObject | null;
  // The random scheduler options may include `abortGraceMs`, which a sole worker leaves to the real executors.
  const usual = { ...params, options: { scheduler: { slots: 12 }, coordinator } };
  const options = { scheduler: { slots: 12, isSole: true }, coordinator: { ...coordinator, sleepsWhenIdle: true } };
  return {
    ...idle,
    nodes: nodes.map((node) =>
      node.role === 'server' ? { ...node, params: node.id === 'n1' ? { ...usual, options } : usual } : node,
    ),
  };
}

/** Returns tasks that wait for up to `longestMs`: delayed runs, retries, long attempts and workflows. */
function drawWaitingTask(random: Random, id: string, longestMs: number): TaskDefinition {
  const waitMs = random.between(1_000, longestMs);
  const now = task(id, { schedule: { kind: 'now' }, timeoutMs: NEVER_MS });
  const delay = { kind: 'delay', delayMs: waitMs } as const;
  const long = { ...now.simulate, minDurationMs: waitMs, maxDurationMs: waitMs };
  const retry = { ...now.retry, initialMs: waitMs, maxMs: waitMs };
  const failing = { ...now.simulate, failFirst: 1 };
  const queue = sometimes(random, 2, { priority: 7 });
  return pickOne(random, [
    { ...now, ...queue, schedule: delay },
    { ...now, ...queue, retry, simulate: failing },
    { ...now, simulate: long },
    { ...workflowTask(id, [step('a', []), step('b', ['a'])]), schedule: delay },
    // This workflow times out between attempts. A sole worker relies on the real executors to time out an attempt.
    { ...workflowTask(id, [step('a', [], { retry, simulate: failing })]), timeoutMs: 500 + Math.ceil(waitMs / 4) },
  ]);
}

function submit(atMs: number, definition: TaskDefinition): WorkItem {
  return localOperation(atMs, 1, { type: 'submit', submissionId: 's', task: definition });
}

function setupSleep(random: Random, idle: Setup): Setup {
  const runs = Array.from({ length: 16 }, (_, n) =>
    submit(random.between(5_000, SLEEP_FAULT_MS + 8 * MINUTE_MS), drawWaitingTask(random, `t${n}`, 8 * MINUTE_MS)),
  );
  const misfire = pickOne(random, ['skip', 'run-once', 'run-all'] as const);
  const schedule = cron(`*/${random.between(3, 9)} * * * *`, { misfire, misfireGraceMs: 1_000 });
  const ticks = oneIn(random, 3) ? [] : [submit(5_000, task('cron', { schedule }))];
  return withItems(foundedAlone(alone(idle)), [...runs, ...ticks]);
}

/** A sole node sleeps for minutes between its tasks, while it crashes, pauses and has its clock set. */
export const schedulerSleepScenario: Scenario = Object.freeze<Scenario>({
  ...onAnyCoordinator({
    name: 'scheduler-sleep',
    coordinators: ['raft'],
    setup: setupSleep,
    member: (actors) => [...actors, SOLE_HOST],
    faults: {
      maxDown: 1,
      maxDiskLost: 0,
      maxDriftPpm: 20,
      faultPoints: FAULT_POINTS,
      oftenOnly: ['crash', 'pause', 'clock-jump'],
    },
    properties(guarantees) {
      const { always, eventually } = simulatedProperties(guarantees);
      return {
        always: { ...always, 'sleeper-wakes-on-time': sleeperWakesOnTime(SLEEP_FAULT_MS) },
        eventually: {
          ...eventually,
          'sleeper-follows-its-clock': sleeperFollowsItsClock,
          'old-leases-expire': oldLeasesExpire,
        },
      };
    },
  }),
  faultMs: SLEEP_FAULT_MS,
  healMs: SLEEP_HEAL_MS,
});

function setupGrowth(random: Random, idle: Setup, cluster: Cluster): Setup {
  const growMs = random.between(6_000, 14_000);
  const waiting = Array.from({ length: 8 }, (_, n) =>
    submit(random.between(4_000, cluster.faultMs), drawWaitingTask(random, `t${n}`, 6_000)),
  );
  // The simulated executor does not enforce timeouts, and a sole worker relies on the executor for that.
  const commands = (oneIn(random, 2) ? drawCommands(random, { ...cluster, members: 1 }) : []).filter((item) =>
    submissionsOf({ nodes: [], workload: [item] }).every(({ task }) => task.simulate.maxDurationMs < task.timeoutMs),
  );
  const grow = [growMs, cluster.faultMs + 2_000].map((atMs) => ({
    atMs,
    to: `n1/${HOST_ACTOR}`,
    message: { type: 'grow' },
  }));
  return withItems(foundedAlone(idle), [...waiting, ...commands, ...grow]);
}

/** A sole node that has been sleeping grows into a cluster of three, under faults. */
export const schedulerGrowthScenario: Scenario = onAnyCoordinator({
  name: 'scheduler-growth',
  coordinators: ['raft'],
  setup: setupGrowth,
  member: (actors, node) => (node === 'n1' ? [...actors, SOLE_HOST] : actors),
  faults: {
    maxDiskLost: 0,
    faultPoints: FAULT_POINTS,
    reactTo: ['raft-configured', 'work-started', 'attempt-reported'],
  },
  properties(guarantees) {
    const { always, eventually } = simulatedProperties(guarantees);
    return { always, eventually: { ...eventually, 'grown-cluster-is-awake': grownClusterIsAwake } };
  },
});
