import { required } from '../../props/required.js';
import type { Calendar } from '../../runtime/ports.js';
import { isUndoId, namedWorkOf, NEWEST_VERSION } from '../../scheduler/model/index.js';
import { DEFAULT_SCHEDULER_OPTIONS, type TaskDefinition } from '../../scheduler/index.js';
import { nextTickOf } from '../../scheduler/store/index.js';
import { IS_DEFAULT } from '../../sim/define-scenario.js';
import { scenario, type NodePlan, type Scenario, type SwarmOptions } from '../../sim/index.js';
import { schedulerLeaseScenario, schedulerRaftScenario } from '../../props/scenarios/scheduler/basic.js';
import { ALL_ENDED, taskProperties, type Expectation } from './expectations.js';
import { historyReader } from './history-reader.js';
import { outside, OUTSIDE_ACTOR, OUTSIDE_NODE } from './outside.js';
import { drawEpochMs, drawSubmissions } from './timetable.js';
import { simulatedExecutor, type WorkBehaviour } from './work.js';
import { workersFor, type SimulatedWorker } from './workers.js';

/** Options for simulating tasks. */
export interface TaskSimulation {
  /** The name of the simulation in reports and artifacts. Default: `tasks`. */
  readonly name?: string;
  /**
   * How each task or step behaves in the simulation, keyed by `task`, `task+step` or `task+step+undo`. Real commands,
   * requests and handlers are never run.
   */
  readonly work?: Readonly<Record<string, WorkBehaviour>>;
  /**
   * Checks for finished runs, keyed by task id. By default, a run may fail only if one of its attempts fails, and no
   * compensation may fail.
   */
  readonly expect?: Readonly<Record<string, Expectation>>;
  /** The names of findings that do not fail the hunt, as in any scenario. Default: none. */
  readonly accept?: readonly string[];
  /** The coordinator of the simulated cluster. Default: `raft`. */
  readonly coordinator?: 'raft' | 'lease';
  /**
   * The simulated workers. Pass a number from 1 to 9, or a map from node name to worker. With a number, every worker
   * matches every route. Default: 3.
   */
  readonly workers?: number | Readonly<Record<string, SimulatedWorker>>;
  /** Slots per worker, 1 to 1,024. Default: 8. */
  readonly slots?: number;
  /** How many times each non-cron task is submitted per seed, 1 to 100. Default: 5. */
  readonly submissions?: number;
  /** The maximum number of faults per seed, 0 to 100. Default: 8. */
  readonly maxFaults?: number;
  /**
   * How long faults are injected, in milliseconds (20 s to 6 h). Default: 30 s plus the duration of the longest task.
   * That duration is rounded down to whole minutes and capped at ten minutes.
   */
  readonly faultMs?: number;
  /**
   * How long runs may take to finish after the faults end, in milliseconds (20 s to 6 h). Each simulation stops as soon
   * as its runs have finished. Default: 1 h.
   */
  readonly healMs?: number;
  /**
   * A time in milliseconds since the Unix epoch. Each simulation picks a random schedule tick in the following year,
   * and starts just before that tick. Default: the start of 2026.
   */
  readonly fromMs?: number;
}

const FROM_MS = 1_767_225_600_000;
const MINUTE_MS = 60_000;
const LEAST_FAULT_MS = 30_000;
const FAULT_MINUTES_MAX = 10;
const HEAL_MS = 60 * MINUTE_MS;
/** After the faults are healed, leaders are elected and missed ticks are handled within this time. */
const RECOVERY_MS = 10_000;
const LEAST_SEEDS = 30;
/** With this many seeds per schedule, the chance that a given schedule is never picked is below 1 in 100,000. */
const SEEDS_A_SCHEDULE = 12;

/**
 * The faults that a task definition must tolerate. None of them affects the links to the node that receives side
 * effects, so every side effect is counted.
 */
const FAULTS: SwarmOptions = Object.freeze({
  faults: ['crash', 'crash-loop', 'pause', 'partition'],
  reactTo: ['attempt-started'],
  [IS_DEFAULT]: true,
});

/** Builds a scenario that runs these tasks on the real scheduler. The caller must have validated the options. */
export function scenarioOfTasks(
  tasks: readonly TaskDefinition[],
  options: TaskSimulation,
  calendar: Calendar,
): Scenario {
  const { name = 'tasks', submissions = 5, maxFaults = 8, healMs = HEAL_MS, fromMs = FROM_MS } = options;
  const behaviours = new Map(Object.entries(options.work ?? {}));
  const faultMs = options.faultMs ?? faultMsFor(tasks, behaviours);
  const named = new Map(tasks.flatMap(namedWorkOf).map((work) => [work.name, work]));
  const expectations = new Map(Object.entries(options.expect ?? {}));
  const hasTicks = ({ schedule }: TaskDefinition): boolean =>
    schedule.kind !== 'cron' || nextTickOf(calendar, schedule, fromMs) !== undefined;
  const schedules = tasks.filter(hasTicks).flatMap(({ schedule }) => (schedule.kind === 'cron' ? [schedule] : []));
  // `mustRun` lists the tasks that must run in at least one seed. That is every task, except a schedule that has no
  // future ticks and no expectation. If no task can run at all, all are listed, so that the empty simulation fails.
  const runnable = tasks.some(hasTicks) ? tasks.filter((task) => hasTicks(task) || expectations.has(task.id)) : tasks;
  const mustRun = runnable.map(({ id }) => id);
  const workers = typeof options.workers === 'object' ? options.workers : workersFor(tasks, options.workers ?? 3);
  // How many workers may be down at the same time: a minority, but at least one.
  const maxDown = Math.max(1, Math.floor((Object.keys(workers).length - 1) / 2));
  const { programs } = options.coordinator === 'lease' ? schedulerLeaseScenario : schedulerRaftScenario;
  return scenario({
    name,
    programs: {
      member: (node, params) => [
        ...required(programs['member'], 'the member program')(node, params),
        { name: 'history', definition: historyReader, params: null },
      ],
      store: required(programs['store'], 'the store program'),
      outside: (_node, params) => [{ name: OUTSIDE_ACTOR, definition: outside, params }],
    },
    setup: (random) => ({
      nodes: nodesOf(workers, options, faultMs + RECOVERY_MS),
      workload: drawSubmissions(random, tasks, submissions),
      epochMs: drawEpochMs(random, calendar, schedules, fromMs),
      storage: {},
    }),
    faultMs,
    healMs,
    endsWhen: ALL_ENDED,
    faults: maxFaults === 0 ? 'none' : { ...FAULTS, maxFaults, maxDown },
    properties: taskProperties(mustRun, new Set(named.keys()), expectations),
    simulateWork: simulatedExecutor(named, behaviours),
    sometimesAfterSeeds: Math.max(LEAST_SEEDS, SEEDS_A_SCHEDULE * schedules.length),
    ...(options.accept && { accept: options.accept }),
  });
}

function nodesOf(
  workers: Readonly<Record<string, SimulatedWorker>>,
  options: TaskSimulation,
  calmMs: number,
): readonly NodePlan[] {
  const { slots = DEFAULT_SCHEDULER_OPTIONS.slots, coordinator } = options;
  const members = Object.keys(workers);
  const paramsOf = (offer: SimulatedWorker = {}): NodePlan['params'] => ({
    members,
    options: { scheduler: { slots, offer }, coordinator: null },
    newestVersion: NEWEST_VERSION,
  });
  return [
    ...members.map((id): NodePlan => ({ id, program: 'member', params: paramsOf(workers[id]), role: 'server' })),
    ...(coordinator === 'lease' ? [{ id: 'store', program: 'store', params: paramsOf(), role: 'store' } as const] : []),
    { id: OUTSIDE_NODE, program: 'outside', params: { members, calmMs }, role: 'sink' },
  ];
}

/** Returns how long to inject faults, so that the faults also hit the later steps of long-running tasks. */
function faultMsFor(tasks: readonly TaskDefinition[], behaviours: ReadonlyMap<string, WorkBehaviour>): number {
  const lengthsMs = tasks.map((task) =>
    namedWorkOf(task)
      .filter(({ name }) => !isUndoId(name))
      .reduce((sumMs, { name, work }) => {
        const behaviour = behaviours.get(name);
        return (
          sumMs + ((typeof behaviour === 'object' ? behaviour.durationMs : undefined) ?? work.simulate.maxDurationMs)
        );
      }, 0),
  );
  return LEAST_FAULT_MS + MINUTE_MS * Math.min(FAULT_MINUTES_MAX, Math.floor(Math.max(...lengthsMs) / MINUTE_MS));
}
