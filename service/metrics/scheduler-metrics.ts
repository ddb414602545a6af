import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { SchedulerObservation } from '../../scheduler/index.js';
import { DEFAULT_MAX_METRIC_TASKS } from '../config/defaults.js';
import { AttemptMetrics } from './attempt-metrics.js';
import type { ScrapedMetrics } from './scraped-metrics.js';
import { TaskMetrics } from './task-metrics.js';

function countersOf(metrics: ScrapedMetrics) {
  const counter = metrics.tally.bind(metrics);
  return {
    accepted: counter('orrery_tasks_accepted_total', 'Tasks and schedules accepted by this node.'),
    rejected: counter('orrery_tasks_rejected_total', 'Submissions rejected by this node.'),
    refused: counter(
      'orrery_attempts_refused_total',
      'Attempt outcomes that the store rejected because the run had moved to another node.',
    ),
    failed: counter(
      'orrery_executions_failed_total',
      'Runs whose last attempt failed on this node, or was detected as lost by it.',
    ),
    takenBack: counter('orrery_executions_taken_back_total', 'Runs that this node reclaimed from lost workers.'),
    leasesLost: counter('orrery_worker_leases_lost_total', 'Leases that this worker could not renew in time.'),
    ticks: counter('orrery_ticks_planned_total', 'Schedule ticks that this node recorded as the planner.'),
    unaccounted: counter(
      'orrery_ticks_unaccounted_total',
      'Ticks that the schedule calls for but that have no record in the store.',
    ),
    damaged: counter('orrery_records_damaged_total', 'Store records that this node could not decode.'),
    assigned: counter('orrery_executions_assigned_total', 'Runs that this node assigned as the dispatcher.'),
  };
}

/**
 * Scheduler metrics, computed from this node's events. Each event is counted on only one node, so the metrics can be
 * summed across nodes.
 */
export function schedulerMetrics(
  metrics: ScrapedMetrics,
  maxTasks = DEFAULT_MAX_METRIC_TASKS,
): (record: ObservedRecord) => void {
  const counters = countersOf(metrics);
  const is = { planner: 0, dispatcher: 0 };
  let version = 0;
  metrics.gauge('orrery_planner', '1 if this node is the planner of schedules, and otherwise 0.', () => is.planner);
  metrics.gauge('orrery_dispatcher', '1 if this node is the dispatcher, and otherwise 0.', () => is.dispatcher);
  metrics.gauge('orrery_cluster_version', 'The current cluster version.', () => version);
  const tasks = new TaskMetrics(metrics, maxTasks);
  const attempts = new AttemptMetrics(metrics, tasks);
  return (record) => {
    const event = record.observation as SchedulerObservation;
    switch (event.type) {
      case 'task-accepted':
        return add(counters.accepted, event.isDuplicate ? 0 : 1);
      case 'task-rejected':
        return add(counters.rejected);
      case 'attempt-started':
        return attempts.start(event, record.atUs);
      case 'worker-lease':
        return add(counters.leasesLost, event.stage === 'lost' ? 1 : 0);
      case 'attempt-reported':
        if (event.state === 'FAILED') add(counters.failed);
        return attempts.end(event, record.atUs, event.outcome);
      case 'attempt-snoozed':
        return attempts.snooze(event);
      case 'attempt-preempted':
        return attempts.end(event, record.atUs, 'preempted');
      case 'execution-taken-back':
      case 'execution-reaped':
        add(counters.failed, event.state === 'FAILED' ? 1 : 0);
        tasks.count(event.executionId, 'lost', 0);
        return add(counters.takenBack);
      case 'report-refused':
        add(counters.refused);
        return attempts.end(event, record.atUs, 'preempted');
      case 'plan-committed':
        return add(counters.ticks, event.tickCount);
      case 'tick-unaccounted':
        return add(counters.unaccounted);
      case 'record-damaged':
        return add(counters.damaged);
      case 'executions-assigned':
        return add(counters.assigned, event.count);
      case 'planner-active':
      case 'planner-inactive':
        return void (is.planner = Number(event.type === 'planner-active'));
      case 'dispatcher-active':
      case 'dispatcher-inactive':
        return void (is.dispatcher = Number(event.type === 'dispatcher-active'));
      case 'version-reached':
        return void (version = event.version);
      default:
        return;
    }
  };
}

function add(tally: { count: number }, count = 1): void {
  tally.count += count;
}
