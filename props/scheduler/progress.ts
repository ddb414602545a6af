import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { Setup } from '../../sim/setup.js';
import type { EndOfRun, Monitor } from '../../sim/properties/property.js';
import { isTerminal, type ExecutionChanged, type ScheduleChanged, type TaskDefinition } from '../../scheduler/index.js';
import { factOf } from './facts.js';
import { tasksOf } from './workloads/workload.js';
import { withExemptions, type Excuses } from '../exemptions.js';
import { getOrInsert } from '../../runtime/collections/lists.js';

/** A run does not have to finish if it became due in this final period of the simulation. */
export const DUE_BEFORE_END_MS = 15_000;

/**
 * Estimates the current cluster time. It takes the last observed cluster time and adds the simulated time elapsed since
 * then.
 */
export class ClusterTimeSeen {
  private offsetMs: number | undefined;

  observe(atUs: number, clusterMs: number): void {
    this.offsetMs = clusterMs - Math.floor(atUs / 1000);
  }

  at(simulatedMs: number): number | undefined {
    return this.offsetMs === undefined ? undefined : this.offsetMs + simulatedMs;
  }
}

/**
 * Which runs are required to finish. With `all`, every run must finish, because all runs are in a shared store. With
 * `whom-it-reached`, each member has its own copy of the store, so a run is exempt if only permanently failed members
 * know about it.
 */
type RequiredRuns = 'all' | 'whom-it-reached';

const EXEMPTION = 'recently due or out of reach';

/** Every accepted task reaches a terminal state, unless it became due shortly before the end of the simulation. */
export function acceptedTasksEnd(): Monitor {
  return acceptedTasksEndAs('all');
}

/**
 * Every accepted task reaches a terminal state, provided that at least one surviving member accepted the task or saw
 * its run.
 */
export function acceptedTasksThatSpreadEnd(): Monitor {
  return acceptedTasksEndAs('whom-it-reached');
}

function acceptedTasksEndAs(required: RequiredRuns): Monitor {
  const lost = acceptedTasksLost(required);
  return withExemptions((excuses) => ({
    observe: (record) => void lost.observe(record),
    end: (end) => lost.end(end, excuses)[0],
  }));
}

/** Collects the accepted runs that should have ended but have not, each with a reason. */
export function acceptedTasksLost(required: RequiredRuns = 'all'): {
  observe(record: ObservedRecord): void;
  end(end: EndOfRun, excuses?: Excuses): readonly string[];
} {
  const accepted = new Set<string>();
  const runs = new LastFacts(required);
  return {
    observe(record) {
      const acceptance = factOf(record, 'task-accepted');
      if (acceptance !== undefined && acceptance.executionId !== '') {
        accepted.add(acceptance.executionId);
        runs.reached(acceptance.executionId, record.node);
      }
      runs.observe(record);
    },
    end(end, excuses = (_name, isExcused) => isExcused) {
      const reasons: string[] = [];
      for (const runId of accepted) {
        if (excuses(EXEMPTION, runs.isExcused(runId, end))) continue;
        const fact = runs.last(runId);
        const delay = fact === undefined ? 'no node has ever seen it' : runs.findDelay(fact);
        if (delay !== undefined) reasons.push(`${runId} was accepted, but ${delay}`);
      }
      return reasons;
    },
  };
}

/** No run is stuck: every run has ended, unless it became due shortly before the end of the simulation. */
export function runsEnd(): Monitor {
  return runsEndAs('all');
}

/** No run is stuck, unless it was seen only by members that failed permanently. */
export function runsThatSpreadEnd(): Monitor {
  return runsEndAs('whom-it-reached');
}

function runsEndAs(required: RequiredRuns): Monitor {
  const runs = new LastFacts(required);
  return withExemptions((excuses) => ({
    observe: (record) => void runs.observe(record),
    end(end) {
      for (const fact of runs.all()) {
        if (excuses(EXEMPTION, runs.isExcused(fact.executionId, end))) continue;
        const delay = runs.findDelay(fact);
        if (delay !== undefined) return `${fact.executionId}: ${delay}`;
      }
      return undefined;
    },
  }));
}

/** The latest observed state of every run. */
class LastFacts {
  private readonly facts = new Map<string, { readonly fact: ExecutionChanged; readonly atMs: number }>();
  private readonly nodes = new Map<string, Set<string>>();
  private readonly time = new ClusterTimeSeen();

  constructor(private readonly required: RequiredRuns) {}

  observe(record: ObservedRecord): void {
    const time = factOf(record, 'cluster-time');
    if (time !== undefined) this.time.observe(record.atUs, time.clusterMs);
    const fact = factOf(record, 'execution-changed');
    if (fact === undefined) return;
    this.reached(fact.executionId, record.node);
    const known = this.facts.get(fact.executionId)?.fact;
    // Once any node has reported the run as finished, ignore further reports, which come from nodes that lag behind.
    // Revisions cannot decide this, because on gossip each node numbers them independently.
    if (known !== undefined && isTerminal(known.state)) return;
    this.facts.set(fact.executionId, { fact, atMs: Math.floor(record.atUs / 1000) });
  }

  reached(runId: string, node: string): void {
    getOrInsert(this.nodes, runId, () => new Set()).add(node);
  }

  isExcused(runId: string, { core, simulatedMs }: EndOfRun): boolean {
    if (this.required !== 'all' && !core.some((node) => this.nodes.get(runId)?.has(node) === true)) return true;
    const last = this.facts.get(runId);
    if (last === undefined || isTerminal(last.fact.state)) return false;
    const nowMs = this.time.at(simulatedMs) ?? -Infinity;
    return last.fact.notBeforeMs + DUE_BEFORE_END_MS >= nowMs || simulatedMs - last.atMs < DUE_BEFORE_END_MS;
  }

  last(runId: string): ExecutionChanged | undefined {
    return this.facts.get(runId)?.fact;
  }

  *all(): Iterable<ExecutionChanged> {
    for (const { fact } of this.facts.values()) yield fact;
  }

  /** Describes the run's state, unless it has ended. */
  findDelay(fact: ExecutionChanged): string | undefined {
    if (isTerminal(fact.state)) return undefined;
    const sinceMs = this.facts.get(fact.executionId)?.atMs ?? 0;
    return `it is ${fact.state} (attempt ${fact.attempt}) and last changed at ${sinceMs} ms`;
  }
}

/** Every submission eventually gets a response. */
export function submissionsEnd(): Monitor {
  const open = new Map<string, number>();
  return {
    observe(record) {
      const sent = factOf(record, 'submission-sent');
      if (sent !== undefined) open.set(`${record.node} ${sent.submissionId}`, sent.tries);
      const ended = factOf(record, 'submission-ended');
      if (ended !== undefined) open.delete(`${record.node} ${ended.submissionId}`);
      return undefined;
    },
    end() {
      const [first] = open;
      return first === undefined ? undefined : `${first[0]} was sent ${first[1]} times and never got a response`;
    },
  };
}

/** After the faults are healed, exactly one node considers itself the active planner. */
export function onePlannerAtLast(): Monitor {
  const active = new Map<string, number>();
  return {
    observe(record) {
      const { node } = record;
      const fact = factOf(record, 'planner-active');
      if (fact !== undefined) active.set(node, fact.token);
      const isGone = factOf(record, 'planner-inactive', 'node-crashed', 'node-halted');
      if (isGone !== undefined) active.delete(node);
      return undefined;
    },
    end({ core }) {
      // A node that stays paused or partitioned may still consider itself the planner. The store rejects its
      // transactions.
      for (const node of [...active.keys()]) if (!core.includes(node)) active.delete(node);
      if (active.size === 1) return undefined;
      const held = [...active].map(([node, token]) => `${node} (token ${token})`).join(', ');
      return `${active.size} planners are active at the end: ${held || 'none'}`;
    },
  };
}

const QUIET_MS = 10_000;

/** After the faults are healed, the schedules keep ticking. */
export function ticksGoOn(setup: Setup, isLost?: (taskId: string) => boolean): Monitor {
  const lastMs = new Map<string, number>();
  const registered = new Set<string>();
  return {
    observe(record) {
      const accepted = factOf(record, 'task-accepted');
      if (accepted?.executionId === '') registered.add(accepted.taskId);
      const tick = factOf(record, 'tick-recorded');
      if (tick !== undefined) lastMs.set(tick.taskId, Math.floor(record.atUs / 1000));
      return undefined;
    },
    end(end) {
      for (const taskId of frequentSchedules(setup)) {
        if (!registered.has(taskId) || isLost?.(taskId) === true) continue;
        const quietMs = end.simulatedMs - (lastMs.get(taskId) ?? 0);
        if (quietMs > QUIET_MS) return `schedule ${taskId} has not ticked in the last ${quietMs} ms`;
      }
      return undefined;
    },
  };
}

/**
 * The maximum distance between a schedule's cursor and cluster time at the end of the simulation. The cursor shows how
 * far the planner has processed the schedule.
 */
const MAX_CURSOR_LAG_MS = 12_000;

/**
 * After the faults are healed, the planner has processed each schedule up to the current cluster time and no further,
 * even if the clocks jumped earlier.
 */
export function schedulesKeepUp(setup: Setup, isLost?: (taskId: string) => boolean): Monitor {
  const times = new Map<string, ClusterTimeSeen>();
  const cursors = new Map<string, ScheduleChanged>();
  return {
    observe(record) {
      const time = factOf(record, 'cluster-time');
      if (time !== undefined) {
        getOrInsert(times, record.node, () => new ClusterTimeSeen()).observe(record.atUs, time.clusterMs);
      }
      const cursor = factOf(record, 'schedule-changed');
      if (cursor !== undefined && cursor.revision >= (cursors.get(cursor.taskId)?.revision ?? 0)) {
        cursors.set(cursor.taskId, cursor);
      }
      return undefined;
    },
    end({ core, simulatedMs }) {
      const nowMs = core.flatMap((node) => times.get(node)?.at(simulatedMs) ?? []);
      for (const taskId of schedulesWithoutCatchUp(setup)) {
        const throughMs = cursors.get(taskId)?.throughMs;
        if (throughMs === undefined || nowMs.length === 0 || isLost?.(taskId) === true) continue;
        const [lagMs = 0] = nowMs.map((ms) => ms - throughMs).sort((a, b) => Math.abs(a) - Math.abs(b));
        const way = lagMs > 0 ? 'behind' : 'ahead of';
        if (Math.abs(lagMs) > MAX_CURSOR_LAG_MS)
          return `schedule ${taskId} is ${Math.abs(lagMs)} ms ${way} cluster time`;
      }
      return undefined;
    },
  };
}

/**
 * Returns the frequent schedules that should be up to date soon after an outage. Schedules with `misfire: 'run-all'` or
 * `overlap: 'queue-one'` are excluded, because they may still be working through earlier ticks.
 */
function schedulesWithoutCatchUp(setup: Setup): readonly string[] {
  const tasks = tasksOf(setup);
  return frequentSchedules(setup).filter((taskId) => {
    const schedule = tasks.get(taskId)?.schedule;
    return schedule?.kind === 'cron' && schedule.misfire !== 'run-all' && schedule.overlap !== 'queue-one';
  });
}

/** Returns the schedules whose expression ticks at least every five seconds. Other schedules may be idle for longer. */
function frequentSchedules(setup: Setup): readonly string[] {
  const isFrequent = ({ schedule }: TaskDefinition): boolean =>
    schedule.kind === 'cron' && /^(\*|\*\/[1-5]) \* \* \* \* \*$/.test(schedule.expression);
  return [...tasksOf(setup).values()].filter(isFrequent).map(({ id }) => id);
}
