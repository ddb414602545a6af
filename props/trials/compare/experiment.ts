import { randomStream } from '../../../runtime/random.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import { cron, task } from '../../scheduler/workloads/tasks/default-tasks.js';

/**
 * The experiment of `orrery compare`, for the simulator and for real processes. Once the cluster has formed, probes run
 * at a steady rate. The faults start after a lead-in, and the probes continue briefly after the faults have ended.
 */
export const EXPERIMENT = Object.freeze({
  members: Object.freeze(['n1', 'n2', 'n3']),
  /** The extra node of the lease and etcd coordinators. */
  store: 'store',
  /** The slots of each member. With this many, a task does not wait for capacity, which would look like an outage. */
  slots: 64,
  leadInMs: Object.freeze({ min: 1200, max: 2200 }),
  /** Long enough for every coordinator to replace its leader. */
  faultMs: 8000,
  afterwardsMs: 1000,
});

/** By this simulated time, every coordinator has a leader and has reached its cluster version. The load starts here. */
export const FORMED_MS = 4000;
/** The simulated time of the last submission. */
export const LOAD_END_MS = FORMED_MS + EXPERIMENT.leadInMs.max + EXPERIMENT.faultMs + EXPERIMENT.afterwardsMs;
/** How long a simulation waits for its tasks after the last submission. */
export const HEAL_MS = 30_000;

/** A task whose runs are due at a fixed rate, so that a gap between their starts shows an outage. */
export interface Probe {
  readonly definition: TaskDefinition;
  readonly everyMs: number;
}

function probeTask(id: string, workMs: number, schedule: TaskDefinition['schedule']): TaskDefinition {
  const simulate = { minDurationMs: workMs, maxDurationMs: workMs };
  return {
    ...task(id, { schedule, simulate, leaseMs: 3000, maxAttempts: 100 }),
    executor: { kind: 'function', name: 'work', input: { workMs } },
  };
}

/** A cluster can run submitted tasks while its schedules stand still, so each has a probe. */
export const PROBES: Readonly<Record<'submitted' | 'scheduled', Probe>> = Object.freeze({
  submitted: { definition: probeTask('orrery-probe', 500, { kind: 'now' }), everyMs: 333 },
  scheduled: { definition: probeTask('orrery-tick', 0, cron('* * * * * *', { overlap: 'allow' })), everyMs: 1000 },
});

/** The time from the first probe to the first fault. It varies, so that faults hit heartbeats at different phases. */
export function leadInMs(seed: number): number {
  const { min, max } = EXPERIMENT.leadInMs;
  return randomStream(`${seed}/lead-in`).between(min, max);
}

/** The simulated time of a seed's first fault. */
export function firstFaultMs(seed: number): number {
  return FORMED_MS + leadInMs(seed);
}
