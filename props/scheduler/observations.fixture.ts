import type { Plain } from '../../runtime/schema/data.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { EndOfRun, Monitor } from '../../sim/properties/property.js';
import type { Setup } from '../../sim/setup.js';
import { DEFAULT_TASKS } from './workloads/tasks/default-tasks.js';

type Fields = Readonly<Record<string, Plain>>;
/** An observation in compact form. */
export type Observed = readonly [node: string, atMs: number, type: string, fields?: Fields];

/** A property, with observations that must pass and observations that must violate it. */
export type PropertyCase = readonly [
  name: string,
  make: (setup: Setup) => Monitor,
  good: readonly Observed[],
  bad: readonly Observed[],
];

const everySecond = DEFAULT_TASKS.find(({ id }) => id === 'every-second')!;
/** Two members, and a client that submits the `every-second` task. */
export const setup: Setup = {
  nodes: ['n1', 'n2'].map((id) => ({ id, program: 'member', params: null, role: 'server' })),
  workload: [
    {
      atMs: 0,
      to: 'c1/client',
      message: { type: 'submit-task', submissionId: 's', task: everySecond },
    },
  ],
};

export function endAt(simulatedMs: number, faults: Readonly<Record<string, number>> = {}): EndOfRun {
  const nodes = ['n1', 'n2'];
  return { setup, nodes, core: nodes, simulatedMs, state: () => undefined, states: () => [], faults };
}

export function recordOf([node, atMs, type, fields = {}]: Observed): ObservedRecord {
  return { node, incarnation: 1, step: 1, atUs: atMs * 1000, actor: 'a', lamport: 1, observation: { type, ...fields } };
}

/** Feeds observations to a monitor, ends the simulation, and returns the first violation. */
export function violationOf(
  monitor: Monitor,
  facts: readonly Observed[],
  end: EndOfRun = endAt(60_000),
): string | undefined {
  for (const one of facts) {
    if (monitor.watches?.includes(one[2]) === false) continue;
    const message = monitor.observe?.(recordOf(one));
    if (message !== undefined) return message;
  }
  return monitor.end?.(end);
}

export const PENDING = { state: 'PENDING', attempt: 0, revision: 1, version: 1, token: 0, outcome: '' };
export const RUNNING = { state: 'RUNNING', attempt: 1, revision: 2, version: 2, token: 2, outcome: '' };
export const RETRIED = { state: 'PENDING', attempt: 1, revision: 3, version: 3, token: 0, outcome: 'failed' };
export const DONE = { state: 'SUCCEEDED', attempt: 1, revision: 4, version: 1, token: 0, outcome: 'succeeded' };

export function changed(fields: Fields, node = 'n1', atMs = 0): Observed {
  const run = { executionId: 'e', taskId: 'every-second', nominalMs: 1_000, generation: 1, notBeforeMs: 1 };
  return [node, atMs, 'execution-changed', { ...run, ...fields }];
}

export const tick = {
  taskId: 't',
  nominalMs: 1_000,
  generation: 1,
  outcome: 'ran',
  executionId: 'e',
  plannerToken: 1,
  version: 1,
  revision: 5,
};
