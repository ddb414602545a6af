import { createHash } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { declaredId } from '../../scheduler/definitions/declared.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import type { Log } from '../node/log.js';
import { allSchedules, orphans, resultOf } from './declared-schedules.js';
import type { SchedulerClient } from './scheduler-client.js';

/** How long to wait before a definition that the cluster did not take is submitted again. */
const RESUBMIT_MS = 1000;

/**
 * The last submission of each task that the cluster has taken from this process. It is not made again, since that would
 * bring back a schedule that somebody has changed or removed since.
 */
export type Taken = Map<string, string>;

/**
 * Submits definitions until each has been taken, or the client is closed. The id of a submission follows from the
 * definition, so that all nodes may do so, and again at every start: nothing happens for what is in force already.
 */
export async function submitDefinitions(
  client: SchedulerClient,
  tasks: readonly TaskDefinition[],
  log: Log,
  taken: Taken = new Map(),
): Promise<void> {
  const changed = tasks.filter((task) => taken.get(task.id) !== submissionIdOf(task));
  await Promise.all(changed.map((task) => submitUntilTaken(client, task, log, taken)));
  if (!client.isClosed) log('info', 'definitions-submitted', { count: changed.length });
}

/**
 * Puts a file of definitions in force. With `prune` schedules that stood in such a file, and stand in this one no more,
 * are removed.
 */
export async function declareDefinitions(
  client: SchedulerClient,
  tasks: readonly TaskDefinition[],
  log: Log,
  prune: boolean,
  taken: Taken = new Map(),
): Promise<void> {
  const defined = new Set(tasks.map(({ id }) => id));
  for (const id of taken.keys()) if (!defined.has(id)) taken.delete(id);
  await submitDefinitions(client, tasks, log, taken);
  if (!prune) return;
  const schedules = await retried(client, () => allSchedules((request) => client.ask(request)));
  for (const { task } of schedules === undefined ? [] : orphans(schedules, tasks)) {
    const request = { type: 'change-schedule', taskId: task.id, change: 'remove' } as const;
    const removed = await retried(client, async () => resultOf(await client.ask(request)));
    if (removed !== undefined) log('info', 'schedule-removed', { task: task.id });
  }
}

/** Undefined only where the client was closed. */
async function retried<T>(client: SchedulerClient, ask: () => Promise<T | undefined>): Promise<T | undefined> {
  while (!client.isClosed) {
    const answer = await ask();
    if (answer !== undefined) return answer;
    await wait(RESUBMIT_MS, undefined, { ref: false });
  }
  return undefined;
}

/** What older nodes cannot read waits until the cluster has gone up. */
async function submitUntilTaken(client: SchedulerClient, task: TaskDefinition, log: Log, taken: Taken): Promise<void> {
  // Until the answer nobody knows which definition is in force.
  taken.delete(task.id);
  let isTold = false;
  while (!client.isClosed) {
    const reply = await client.ask({ type: 'submit', submissionId: submissionIdOf(task), task });
    if (reply.ok) {
      const { result } = reply;
      if (result.type !== 'rejected') return void taken.set(task.id, submissionIdOf(task));
      const told = { task: task.id, reason: result.reason };
      if (result.awaitsVersion === undefined) return log('error', 'definition-rejected', told);
      if (!isTold) log('warn', 'definition-waits', told);
      isTold = true;
    }
    await wait(RESUBMIT_MS, undefined, { ref: false });
  }
}

export function submissionIdOf(task: TaskDefinition): string {
  return declaredId(createHash('sha256').update(JSON.stringify(task)).digest('hex').slice(0, 20));
}
