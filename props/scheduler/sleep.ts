import { COORDINATOR_ACTOR } from '../../protocols/coordinator/index.js';
import type { Lessor } from '../../protocols/replicated-store/index.js';
import { CLOCK_ACTOR, type ClockState } from '../../scheduler/clock/index.js';
import type { Monitor } from '../../sim/index.js';
import { checkedAtEnd } from '../watching.js';
import { factOf } from './facts.js';
import { HOST_ACTOR, type HostState } from './workloads/sole-host.js';

/** After a fault or a clock jump, a node catches up within this time. */
const RECOVERY_MS = 15_000;
const LATE_MS = 1_000;

/**
 * Once the faults are healed, ticks and runs start when they are due. A node that slept through a deadline would start
 * them only when something else woke it up. The workload must leave slots free and use no limits in that phase.
 */
export function sleeperWakesOnTime(faultMs: number): () => Monitor {
  return () => {
    let offsetMs = 0;
    let steadyFromMs = faultMs + RECOVERY_MS;
    const waitingSinceMs = new Map<string, number>();
    const lateness = (what: string, dueMs: number, atMs: number): string | undefined =>
      dueMs > steadyFromMs && atMs - dueMs > LATE_MS ? `${what} was ${Math.round(atMs - dueMs)} ms late` : undefined;
    return {
      observe(record) {
        const fact = factOf(record, 'cluster-time', 'tick-recorded', 'execution-changed');
        const atMs = record.atUs / 1000;
        if (fact === undefined) return undefined;
        if (fact.type === 'tick-recorded') return lateness(`a tick of ${fact.taskId}`, fact.nominalMs - offsetMs, atMs);
        if (fact.type === 'cluster-time') {
          offsetMs = fact.clusterMs - atMs;
          steadyFromMs = Math.max(steadyFromMs, atMs + RECOVERY_MS);
          return undefined;
        }
        const { executionId, state, notBeforeMs } = fact;
        const sinceMs = waitingSinceMs.get(executionId);
        if (state === 'PENDING') return void waitingSinceMs.set(executionId, atMs);
        waitingSinceMs.delete(executionId);
        if (state !== 'RUNNING' || sinceMs === undefined) return undefined;
        return lateness(executionId, Math.max(sinceMs, notBeforeMs - offsetMs), atMs);
      },
    };
  };
}

/** The tolerances of the host and of the clock actor, added up. */
const CLOCK_ERROR_MS = 350;

/** The cluster time of a sole node follows its wall clock, although the clock actor does not poll it. */
export const sleeperFollowsItsClock = checkedAtEnd((end) => {
  const { offsetMs } = end.state('n1', HOST_ACTOR) as HostState;
  const errorMs = ((end.state('n1', CLOCK_ACTOR) as ClockState).time.epochMs ?? 0) - offsetMs;
  return Math.abs(errorMs) > CLOCK_ERROR_MS ? `the cluster time is off by ${Math.round(errorMs)} ms` : undefined;
});

/** A pin does not survive a restart, so the leases of the earlier incarnations of a sole node expire. */
export const oldLeasesExpire = checkedAtEnd((end) => {
  const { size } = (end.state('n1', COORDINATOR_ACTOR) as Lessor).store.leases;
  return size === 1 ? undefined : `the store has ${size} leases, but the worker needs exactly one`;
});

const POLLING_ACTORS = Object.freeze(['clock', 'planner', 'dispatcher', 'conductor', 'runner', 'auditor', 'upgrader']);

/** Once the cluster has grown, no actor sleeps, and every member receives the clock of every other member. */
export const grownClusterIsAwake = checkedAtEnd((end) => {
  const members = end.setup.nodes.filter(({ role }) => role === 'server').map(({ id }) => id);
  for (const node of members) {
    const asleep = POLLING_ACTORS.find((name) => (end.state(node, name) as ClockState).store.maySleep === true);
    if (asleep !== undefined) return `${node}/${asleep} still sleeps`;
    const { clocks } = (end.state(node, CLOCK_ACTOR) as ClockState).time;
    const unheard = members.find((member) => !clocks.has(member));
    if (unheard !== undefined) return `${node} does not receive the clock of ${unheard}`;
  }
  return undefined;
});
