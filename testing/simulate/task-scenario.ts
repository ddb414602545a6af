import { z } from 'zod';
import { scenarioOfTasks, type TaskSimulation } from '../task-scenario/scenario.js';
import { validateOutcome } from '../task-scenario/work.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { namedWorkOf } from '../../scheduler/model/index.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import type { Scenario } from '../../sim/scenario.js';
import { UsageError } from '../../terminal/usage-error.js';
import { requireNames, requireOptions, tasksOf, type Definitions } from './definitions.js';

const TASKS_MAX = 200;
const phaseMs = z
  .int()
  .min(20_000)
  .max(6 * 3_600_000);
const workerCount = z.int().min(1).max(9);
const namedWorkers = z
  .record(z.string(), z.strictObject({ labels: z.array(z.string()), queues: z.array(z.string()) }).partial())
  .refine((workers) => workerCount.safeParse(Object.keys(workers).length).success, 'name 1 to 9 workers');

const optionsSchema = z
  .strictObject({
    name: z.string().min(1).max(100),
    work: z.record(z.string(), z.unknown()),
    expect: z.record(
      z.string(),
      z.custom((value) => typeof value === 'function', 'expected a function that takes the run'),
    ),
    accept: z.array(z.string()),
    coordinator: z.enum(['raft', 'lease']),
    workers: z.union(
      [workerCount, namedWorkers],
      'expected a number from 1 to 9, or up to 9 named workers such as { n1: { labels: ["gpu"] } }',
    ),
    slots: z.int().min(1).max(1_024),
    submissions: z.int().min(1).max(100),
    maxFaults: z.int().min(0).max(100),
    faultMs: phaseMs,
    healMs: phaseMs,
    fromMs: z.int().min(0).max(Date.UTC(2200, 0)),
  } satisfies Record<keyof TaskSimulation, z.ZodType>)
  .partial();

/**
 * Creates a scenario that runs your tasks on the real scheduler code. The scenario injects crashes, pauses and network
 * partitions. Export the scenario from a module, and pass that module to `simulateTasks` or `orrery simulate`.
 * @param definitions The definitions of 1 to 200 tasks.
 * @throws If the definitions or an option are invalid.
 */
export function taskScenario(definitions: Definitions, options: TaskSimulation = {}): Scenario {
  const calendar = createCalendar();
  const tasks = tasksOf(definitions, calendar);
  if (tasks.length < 1 || tasks.length > TASKS_MAX) {
    throw new UsageError(
      `a simulation needs 1 to ${TASKS_MAX} tasks, got ${tasks.length}. Split a larger set into several simulations.`,
    );
  }
  requireOptions(optionsSchema, options);
  requireFit(tasks, options);
  return scenarioOfTasks(tasks, options, calendar);
}

function requireFit(tasks: readonly TaskDefinition[], { work = {}, expect = {} }: TaskSimulation): void {
  const [taskIds, workNames] = [tasks.map(({ id }) => id), tasks.flatMap(namedWorkOf).map(({ name }) => name)];
  requireNames('expect', expect, taskIds);
  requireNames('work', work, workNames);
  for (const [name, behaviour] of Object.entries(work)) {
    const problem = typeof behaviour === 'function' ? undefined : validateOutcome(name, behaviour);
    if (problem !== undefined) throw new UsageError(problem);
  }
}
