import type { Random } from '../../../runtime/ports.js';
import { isTerminal, LIMITS, type TaskDefinition } from '../../../scheduler/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { Monitor, PlannedFault, Scenario, Setup, Shared } from '../../../sim/index.js';
import { simulatedProperties } from '../../scheduler/index.js';
import { RunLog } from '../../scheduler/run-log.js';
import { requester, type Cluster } from '../../scheduler/workloads/client-workload.js';
import { step, subWorkflow, work, workflowTask } from '../../scheduler/workloads/workflows/dataflow-cases.js';
import { task } from '../../scheduler/workloads/tasks/default-tasks.js';
import { oneIn, sometimes } from '../../scheduler/workloads/draws.js';
import { withItems } from '../../scheduler/workloads/operator.js';
import { drawVariedSchedule } from '../../scheduler/workloads/tasks/varied-tasks.js';
import { submissionsOf } from '../../scheduler/workloads/workload.js';
import { watching, firstViolation } from '../../watching.js';
import { onAnyCoordinator, withOptions } from './any-coordinator.js';
import { withExemptions } from '../../exemptions.js';
import type { SchedulerOptions } from '../../../scheduler/options.js';

/**
 * A time range, in simulated milliseconds, throughout which all clocks are ahead. `drawJumps` moves the clocks forward
 * before this range and back after it.
 */
const AHEAD_MS = Object.freeze([6_000, 12_000] as const);
type MemberParams = { readonly options?: { readonly scheduler: Partial<SchedulerOptions> | null } } | null;

const BRIEF = Object.freeze({ minDurationMs: 5, maxDurationMs: 5 });

function drawJumps(_setup: Setup, random: Random): readonly PlannedFault[] {
  const offsetMs = pickOne(random, [20_000, 600_000, 3_600_000]);
  const jump = (name: string, ms: number, byMs: number): PlannedFault => ({
    name,
    fault: 'clock-jump',
    at: { ms },
    target: { kind: 'all' },
    params: { offsetMs: byMs },
  });
  return [
    jump('ahead', random.between(500, 3_000), offsetMs),
    jump('back', AHEAD_MS[1] + random.between(0, 1_000), -offsetMs),
  ];
}

function setup(random: Random, idle: Setup, cluster: Cluster): Setup {
  const ask = requester(random, cluster);
  const submit = (definition: TaskDefinition, atMs = random.between(...AHEAD_MS), n = 0) =>
    ask(atMs, { type: 'submit', submissionId: `s${n}`, task: definition });
  const delayed = (id: string, delayMs: number): TaskDefinition =>
    task(id, { schedule: { kind: 'delay', delayMs }, simulate: BRIEF });
  const endless = step('endless', [], {
    simulate: { ...work().simulate, minDurationMs: 500_000, maxDurationMs: 500_000 },
  });
  const retried = { ...delayed('retried', 0), simulate: { ...work().simulate, failFirst: 1 } };
  const runs = [
    ...Array.from({ length: 6 }, (_, n) => ({
      ...delayed(`delayed-${n}`, random.between(1_000, 7_000)),
      ...sometimes(random, 2, { priority: 7 }),
    })),
    { ...retried, retry: { ...retried.retry, initialMs: 6_000, maxMs: 6_000 } },
    { ...workflowTask('overdue', [endless]), timeoutMs: 7_000 },
    workflowTask('overdue-inside', [subWorkflow('inner', [], [endless], { timeoutMs: 7_000 })]),
    { ...workflowTask('delayed-workflow', [step('a', [])]), schedule: { kind: 'delay', delayMs: 6_000 } as const },
  ];
  const crowd = oneIn(random, 3) ? [delayed('crowd', 6_000), delayed('far', LIMITS.delayMs)] : [];
  const items = [
    ...runs.map((definition) => submit(definition)),
    ...crowd.flatMap((definition) =>
      Array.from({ length: 70 }, (_, n) => submit(definition, AHEAD_MS[1] - 2_000 + n, n)),
    ),
    ...['a', 'b', 'c'].map((id) =>
      submit(drawVariedSchedule(random, `schedule-${id}`, cluster.epochMs), random.between(500, AHEAD_MS[0])),
    ),
  ];
  const busy = withItems(withOptions(idle, { slots: 8 }), items);
  return oneIn(random, 4) ? withOptions(busy, { assigns: false }) : busy;
}

/**
 * While the clocks are an hour ahead, new runs get a due time an hour in the future. Checks that these runs finish
 * after the clocks are corrected, without waiting for the hour to pass.
 */
function runsEndAfterClocksAreSetBack(drawn: Setup, shared: Shared): Monitor {
  const log = shared.the(RunLog);
  const isClaiming = drawn.nodes.some(({ params }) => (params as MemberParams)?.options?.scheduler?.assigns === false);
  return withExemptions((excuses) => ({
    end({ faults }) {
      // The correction of the clocks leaves some runs with wrong due times. A dispatcher is sure to find them only if
      // it was running during the correction. So skip the check if a node crashed or started late, or if workers claim
      // runs.
      if (excuses('no dispatcher', isClaiming || (faults['crash'] ?? 0) > 0 || log.allStartedMs(drawn) > AHEAD_MS[0]))
        return undefined;
      return firstViolation(submissionsOf(drawn), ({ task: { id, schedule }, submissionId }) => {
        const last = log.get(`${id}=${submissionId}`)?.states.at(-1);
        const isRequired = last !== undefined && id !== 'far' && schedule.kind !== 'cron';
        return isRequired && !isTerminal(last.state) ? `${last.executionId} is still ${last.state}` : undefined;
      });
    },
  }));
}

/** The clocks of all members are ahead for some seconds, and are then set back. */
export const schedulerClocksScenario: Scenario = onAnyCoordinator({
  name: 'scheduler-clocks',
  coordinators: ['lease', 'etcd', 'raft'],
  setup,
  faults: { faults: ['crash', 'fault-point', 'duplicate'], maxFaults: 3, scripted: drawJumps },
  properties(guarantees) {
    const { always, eventually } = simulatedProperties(guarantees);
    return {
      always,
      eventually: { ...eventually, 'runs-end-after-clocks-are-set-back': runsEndAfterClocksAreSetBack },
      sometimes: { 'run-refiled': () => watching(['execution-changed'], ({ createdMs }) => createdMs !== undefined) },
    };
  },
});
