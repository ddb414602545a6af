import { allSteps, DEFAULT_QUEUE, stepsIn } from '../../scheduler/model/index.js';
import type { TaskDefinition } from '../../scheduler/index.js';

/** The labels and queues of a simulated worker, as in a node's configuration. */
export type SimulatedWorker = { readonly labels?: readonly string[]; readonly queues?: readonly string[] };

/** Returns `count` workers that match every route of the tasks. Nodes that the routes name are always included. */
export function workersFor(tasks: readonly TaskDefinition[], count: number): Readonly<Record<string, SimulatedWorker>> {
  const routes = tasks.flatMap((task) => [task, ...allSteps(stepsIn(task))]).flatMap(({ route }) => route ?? []);
  const labels = [...new Set(routes.flatMap((route) => route.labels ?? []))];
  const queues = [...new Set([DEFAULT_QUEUE, ...routes.flatMap(({ queue }) => queue ?? [])])];
  const names = new Set(routes.flatMap(({ node }) => node ?? []));
  for (let n = 1; names.size < count; n++) names.add(`n${n}`);
  return Object.fromEntries([...names].map((name) => [name, routes.length === 0 ? {} : { labels, queues }]));
}
