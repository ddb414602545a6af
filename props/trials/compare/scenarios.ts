import type { Random } from '../../../runtime/ports.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { isTerminal, type TaskDefinition } from '../../../scheduler/index.js';
import type { Scenario, Setup, WorkItem } from '../../../sim/index.js';
import type { Lookout } from '../../../sim/properties/property.js';
import { SCHEDULER_SCENARIOS } from '../../scenarios/scheduler/basic.js';
import { factOf } from '../../scheduler/facts.js';
import { LeaderTerms } from '../../scheduler/leader-terms.js';
import { DEFAULT_TASKS } from '../../scheduler/workloads/tasks/default-tasks.js';
import type { ComparedCoordinator } from '../cluster/coordinators.js';
import { EXPERIMENT, FORMED_MS, HEAL_MS, LOAD_END_MS, PROBES } from './experiment.js';
import { experimentGauge, startedProbe } from './gauge.js';

const CLIENT = 'c1';

/** The scheduler's scenario with the experiment's workload. The caller supplies the faults. */
function comparedScenario(coordinator: ComparedCoordinator): Scenario {
  const base = SCHEDULER_SCENARIOS[coordinator];
  return Object.freeze<Scenario>({
    ...base,
    name: `compare-${coordinator}`,
    setup: (random, params) => setupOf(base, random, params),
    faults: 'none',
    faultMs: LOAD_END_MS,
    healMs: HEAL_MS,
    properties: { ...base.properties, sometimes: { drained } },
    endsWhen: 'drained',
    checksEarlyEnd: true,
    gauge: experimentGauge,
  });
}

function setupOf(base: Scenario, random: Random, params: Plain): Setup {
  const { tasks = DEFAULT_TASKS } = params as { readonly tasks?: readonly TaskDefinition[] };
  // Draw the workload first, because the base scenario's draws depend on the coordinator.
  const workload = drawWorkload(random, tasks);
  const options = { scheduler: { slots: EXPERIMENT.slots }, coordinator: null };
  const nodes = base
    .setup(random, { tasks: [] })
    .nodes.filter(({ id, role }) => role !== 'client' || id === CLIENT)
    .map((node) => (node.role === 'server' ? { ...node, params: { ...(node.params as object), options } } : node));
  return { nodes, workload, storage: {} };
}

/**
 * Submits each task once: a schedule as soon as the cluster has formed, and any other task at a random time in the
 * `leadInMs.max` after that. The probe task, whose runs measure the time without service, is submitted at a steady rate.
 */
function drawWorkload(random: Random, tasks: readonly TaskDefinition[]): readonly WorkItem[] {
  const { submitted, scheduled } = PROBES;
  const own = [scheduled.definition, ...tasks].map((task) => ({
    task,
    atMs: task.schedule.kind === 'cron' ? FORMED_MS : FORMED_MS + random.between(0, EXPERIMENT.leadInMs.max),
  }));
  const probes = Array.from({ length: Math.floor((LOAD_END_MS - FORMED_MS) / submitted.everyMs) }, (_, index) => ({
    task: submitted.definition,
    atMs: FORMED_MS + (index + 1) * submitted.everyMs,
  }));
  return [...own, ...probes]
    .sort((a, b) => a.atMs - b.atMs)
    .map(({ task, atMs }, index) => ({
      atMs,
      to: `${CLIENT}/client`,
      message: { type: 'submit-task', submissionId: `s${index + 1}`, task },
    }));
}

/**
 * Ends a run at the first tick at which the load is over, one leader is left, and every run that was known before the
 * end of the load has ended. A run with a lost task therefore continues to the end of its healing phase.
 */
function drained(): Lookout {
  const submissions = new Set<string>();
  const open = new Set<string>();
  const ended = new Set<string>();
  const leaders = new LeaderTerms('planner');
  return {
    observe(record) {
      leaders.observe(record);
      const isAfterLoad = record.atUs > LOAD_END_MS * 1000;
      const submission = factOf(record, 'submission-sent', 'submission-ended');
      if (submission?.type === 'submission-sent') submissions.add(submission.submissionId);
      if (submission?.type === 'submission-ended') submissions.delete(submission.submissionId);
      const run = factOf(record, 'task-accepted', 'execution-changed');
      if (run?.type === 'execution-changed' && isTerminal(run.state)) {
        ended.add(run.executionId);
        open.delete(run.executionId);
      } else if (run !== undefined && run.executionId !== '' && !ended.has(run.executionId)) {
        if (run.type === 'task-accepted' || !isAfterLoad) open.add(run.executionId);
      }
      const isIdle = submissions.size + open.size === 0 && leaders.activeCount === 1;
      return isAfterLoad && isIdle && startedProbe(record) === 'scheduled';
    },
  };
}

export const raft: Scenario = comparedScenario('raft');
export const lease: Scenario = comparedScenario('lease');
export const etcd: Scenario = comparedScenario('etcd');
export const gossip: Scenario = comparedScenario('gossip');
