import type { Registry } from 'prom-client';
import type { ObservedRecord } from '../../runtime/observation.js';
import { schedulerObservation, type AttemptFields } from '../../scheduler/index.js';
import type { Prometheus } from './prometheus.js';

/** From a hundredth of a second to an hour. */
const DURATION_SECONDS = [0.01, 0.05, 0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600];

const OUTCOMES = ['succeeded', 'failed', 'timed-out', 'lost', 'preempted'];

/** Attempts whose begin is remembered: more than a node runs at once. */
const STARTS_MAX = 4096;

function countersOf({ Counter }: Prometheus, registers: Registry[]) {
  const counter = (name: string, help: string) => new Counter({ name, help, registers });
  return {
    accepted: counter('orrery_tasks_accepted_total', 'Tasks and schedules that this node has accepted.'),
    rejected: counter('orrery_tasks_rejected_total', 'Submissions that this node has refused.'),
    started: counter('orrery_attempts_started_total', 'Attempts that have begun on this node.'),
    ended: new Counter({
      name: 'orrery_attempts_total',
      help: 'Attempts that have ended on this node, by their outcome.',
      labelNames: ['outcome'],
      registers,
    }),
    refused: counter(
      'orrery_attempts_refused_total',
      'Outcomes that the store did not take, as the execution was another node’s by then.',
    ),
    failed: counter('orrery_executions_failed_total', 'Executions whose last attempt has failed on this node.'),
    takenBack: counter('orrery_executions_taken_back_total', 'Executions that this node took from a lost worker.'),
    leasesLost: counter('orrery_worker_leases_lost_total', 'Leases that this worker could not renew in time.'),
    ticks: counter('orrery_ticks_planned_total', 'Ticks of schedules that this node has recorded as planner.'),
    unaccounted: counter('orrery_ticks_unaccounted_total', 'Ticks that the calendar has and the ledger lacks.'),
    damaged: counter('orrery_records_damaged_total', 'Records of the store that this node could not read.'),
    assigned: counter('orrery_executions_assigned_total', 'Executions that this node has given out as dispatcher.'),
  };
}

function gaugesOf({ Gauge }: Prometheus, registers: Registry[]) {
  const gauge = (name: string, help: string) => new Gauge({ name, help, registers });
  return {
    running: gauge('orrery_attempts_running', 'Attempts that run on this node.'),
    planner: gauge('orrery_planner', '1 where this node plans the schedules.'),
    dispatcher: gauge('orrery_dispatcher', '1 where this node gives the work out.'),
    version: gauge('orrery_cluster_version', 'The version that the cluster has reached.'),
  };
}

/** Counts attempts, and measures how long they take. */
class AttemptMetrics {
  readonly #startedUs = new Map<string, number>();
  readonly #duration;

  constructor(
    { Histogram }: Prometheus,
    registers: Registry[],
    private readonly counters: ReturnType<typeof countersOf>,
    private readonly gauges: ReturnType<typeof gaugesOf>,
  ) {
    // A series that begins with its first failure would show no increase.
    for (const outcome of OUTCOMES) counters.ended.inc({ outcome }, 0);
    this.#duration = new Histogram({
      name: 'orrery_attempt_duration_seconds',
      help: 'From the begin of an attempt to the moment when the store had taken its outcome.',
      buckets: DURATION_SECONDS,
      registers,
    });
  }

  begin(attempt: AttemptFields, atUs: number): void {
    this.counters.started.inc();
    if (this.#startedUs.size < STARTS_MAX) this.#startedUs.set(keyOf(attempt), atUs);
    this.gauges.running.set(this.#startedUs.size);
  }

  end(attempt: AttemptFields, atUs: number, outcome: string): void {
    this.counters.ended.inc({ outcome });
    const sinceUs = this.#startedUs.get(keyOf(attempt));
    if (sinceUs !== undefined) this.#duration.observe((atUs - sinceUs) / 1e6);
    this.#startedUs.delete(keyOf(attempt));
    this.gauges.running.set(this.#startedUs.size);
  }
}

function keyOf({ executionId, attempt }: AttemptFields): string {
  return `${executionId} ${attempt}`;
}

const OBSERVED = [
  'task-accepted',
  'task-rejected',
  'attempt-started',
  'attempt-reported',
  'attempt-preempted',
  'report-refused',
  'worker-lease',
  'plan-committed',
  'tick-unaccounted',
  'record-damaged',
  'executions-assigned',
  'planner-active',
  'planner-inactive',
  'dispatcher-active',
  'dispatcher-inactive',
  'execution-taken-back',
  'execution-reaped',
  'version-reached',
] as const;

/**
 * What this node does for the scheduler, counted from its own observations. A fact of the whole cluster is counted by the one node that made it
 * happen, so the sum over all nodes is right.
 */
export function schedulerMetrics(library: Prometheus, register: Registry): (record: ObservedRecord) => void {
  const counters = countersOf(library, [register]);
  const gauges = gaugesOf(library, [register]);
  const attempts = new AttemptMetrics(library, [register], counters, gauges);
  return (record) => {
    const told = schedulerObservation(record, ...OBSERVED);
    switch (told?.type) {
      case undefined:
        return;
      case 'task-accepted':
        return counters.accepted.inc(told.isDuplicate ? 0 : 1);
      case 'task-rejected':
        return counters.rejected.inc();
      case 'attempt-started':
        return attempts.begin(told, record.atUs);
      case 'worker-lease':
        return counters.leasesLost.inc(told.stage === 'lost' ? 1 : 0);
      case 'attempt-reported':
        if (told.state === 'FAILED') counters.failed.inc();
        return attempts.end(told, record.atUs, told.outcome);
      case 'attempt-preempted':
        return attempts.end(told, record.atUs, 'preempted');
      case 'execution-taken-back':
      case 'execution-reaped':
        return counters.takenBack.inc();
      case 'report-refused':
        return counters.refused.inc();
      case 'plan-committed':
        return counters.ticks.inc(told.tickCount);
      case 'tick-unaccounted':
        return counters.unaccounted.inc();
      case 'record-damaged':
        return counters.damaged.inc();
      case 'executions-assigned':
        return counters.assigned.inc(told.count);
      case 'planner-active':
      case 'planner-inactive':
        return gauges.planner.set(told.type === 'planner-active' ? 1 : 0);
      case 'dispatcher-active':
      case 'dispatcher-inactive':
        return gauges.dispatcher.set(told.type === 'dispatcher-active' ? 1 : 0);
      case 'version-reached':
        return gauges.version.set(told.version);
    }
  };
}
