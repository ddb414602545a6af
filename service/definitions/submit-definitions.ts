import { hash } from 'node:crypto';
import { sleep as wait } from '../../runtime/node/real-time.js';
import { declaredId, hasStarted, submittedRunId, type RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerAnswer, TaskDefinition } from '../../scheduler/index.js';
import { resultOf } from '../client/replies.js';
import type { Log } from '../log/log.js';
import { allSchedules, orphans } from './declared-schedules.js';
import { submissionIdOf } from './submission-ids.js';
import { SchedulerClient } from '../client/scheduler-client.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import type { RunningNode } from '../../runtime/node/index.js';
import type { NodeConfig } from '../config/config.js';
import type { NodePart } from '../lifecycle/node-part.js';
import { readDefinitionsFile } from './definitions-file.js';

/** The delay before resubmitting a definition that the cluster did not accept. */
const RESUBMIT_MS = 1000;
/** The largest page of a list. */
const RUNS_MAX = 1000;

/**
 * The last accepted submission of each task in the definitions file, by task id. A reload skips unchanged tasks. An
 * operator may have changed or removed a task's schedule since, and resubmitting the task would undo that.
 */
export type AcceptedSubmissions = Map<string, Extract<SchedulerAnswer, { type: 'accepted' }>>;

/**
 * Submits definitions until each is accepted or the client is closed. Submission ids are derived from the definitions,
 * so it is safe for every node to do this on every start.
 */
export async function submitDefinitions(
  client: SchedulerClient,
  tasks: readonly TaskDefinition[],
  log: Log,
  accepted: AcceptedSubmissions = new Map(),
): Promise<void> {
  const changed = tasks.filter((task) => accepted.get(task.id)?.submissionId !== submissionIdOf(task));
  await Promise.all(
    changed.map((task) =>
      (task.schedule.kind === 'cron' ? submitUntilAccepted : submitOneOff)(client, task, log, accepted),
    ),
  );
  if (!client.isClosed) log('info', 'definitions-submitted', { count: changed.length });
}

/** Submits a file's tasks. With `prune`, also removes file-defined schedules that this file does not have. */
async function declareDefinitions(
  client: SchedulerClient,
  tasks: readonly TaskDefinition[],
  log: Log,
  prune: boolean,
  accepted: AcceptedSubmissions = new Map(),
): Promise<void> {
  const defined = new Set(tasks.map(({ id }) => id));
  const earlier = [...accepted.values()];
  for (const id of accepted.keys()) if (!defined.has(id)) accepted.delete(id);
  await submitDefinitions(client, tasks, log, accepted);
  for (const { taskId } of earlier.filter((one) => one.executionId !== '' && !defined.has(one.taskId))) {
    // Another node's file may still have the task, so its run stays, like a schedule that is not pruned.
    for (const { executionId: runId } of (await declaredRunsOf(client, taskId)).filter(isWaiting))
      log('warn', 'earlier-definition-waits', { execution: runId, remedy: `orrery task cancel ${runId}` });
  }
  if (!prune) return;
  const schedules = await retried(client, () => allSchedules((request) => client.ask(request)));
  for (const { task } of schedules === undefined ? [] : orphans(schedules, tasks)) {
    const request = { type: 'change-schedule', taskId: task.id, change: 'remove' } as const;
    const removed = await retried(client, async () => ((await client.ask(request)).ok ? true : undefined));
    if (removed !== undefined) log('info', 'schedule-removed', { task: task.id });
  }
}

/** The runs that the declarations of a one-off task have created, oldest first. */
async function declaredRunsOf(client: SchedulerClient, taskId: string): Promise<readonly RunRecord[]> {
  const request = { type: 'list', task: taskId, limit: RUNS_MAX } as const;
  const listed = await retried(client, async () => resultOf(await client.ask(request), 'listed'));
  const prefix = submittedRunId(taskId, declaredId(''));
  return [...(listed?.open ?? []), ...(listed?.done ?? [])]
    .filter(({ executionId }) => executionId.startsWith(prefix))
    .sort((a, b) => a.createdMs - b.createdMs);
}

function isWaiting(run: RunRecord): boolean {
  return run.state === 'PENDING' && !hasStarted(run);
}

function isRunOf(task: TaskDefinition, { executionId }: RunRecord): boolean {
  return executionId.startsWith(submittedRunId(task.id, submissionIdOf(task)));
}

/** A one-off task that is edited before its run has started runs once, with the definition that was applied last. */
async function submitOneOff(
  client: SchedulerClient,
  task: TaskDefinition,
  log: Log,
  accepted: AcceptedSubmissions,
): Promise<void> {
  accepted.delete(task.id);
  const own: AcceptedSubmissions = new Map();
  await reviveIfReplaced(client, task, log);
  await submitUntilAccepted(client, task, log, own);
  await cancelEarlierRuns(client, task, log);
  // A reload that interrupts this must do it all again.
  if (!client.isClosed) for (const [id, submission] of own) accepted.set(id, submission);
}

/** An edit that is reverted in time needs a new run, because the edit has cancelled the first. Every node derives the same id. */
async function reviveIfReplaced(client: SchedulerClient, task: TaskDefinition, log: Log): Promise<void> {
  const runs = await declaredRunsOf(client, task.id);
  const newest = runs.at(-1);
  if (newest === undefined || !isWaiting(newest) || isRunOf(task, newest)) return;
  if (runs.findLast((run) => isRunOf(task, run))?.state !== 'CANCELLED') return;
  const submissionId = `${submissionIdOf(task)}-${hash('sha256', newest.executionId).slice(0, 8)}`;
  await submitUntilAccepted(client, task, log, new Map(), submissionId);
}

/** Cancels only runs that are older than this definition's run. So a definition that has already run cancels nothing new. */
async function cancelEarlierRuns(client: SchedulerClient, task: TaskDefinition, log: Log): Promise<void> {
  const runs = await declaredRunsOf(client, task.id);
  const own = runs.findLast((run) => isRunOf(task, run));
  if (own === undefined) return;
  for (const { executionId } of runs.slice(0, runs.indexOf(own)).filter(isWaiting)) {
    const reply = await retried(client, async () => {
      const cancelled = await client.ask({ type: 'cancel', executionId });
      return cancelled.ok ? cancelled.result : undefined;
    });
    if (reply?.type === 'cancelled') log('info', 'earlier-definition-cancelled', { execution: executionId });
  }
}

/** Retries until `ask` returns a value. Undefined only if the client was closed. */
async function retried<T>(client: SchedulerClient, ask: () => Promise<T | undefined>): Promise<T | undefined> {
  while (!client.isClosed) {
    const response = await ask();
    if (response !== undefined) return response;
    await wait(RESUBMIT_MS, undefined, { ref: false });
  }
  return undefined;
}

/** Retries a submission until it is accepted. If the store is full, it waits for room. */
async function submitUntilAccepted(
  client: SchedulerClient,
  task: TaskDefinition,
  log: Log,
  accepted: AcceptedSubmissions,
  submissionId = submissionIdOf(task),
): Promise<void> {
  // Forget the previous submission: if this one gets no response, either definition may be the stored one.
  accepted.delete(task.id);
  let hasWarned = false;
  while (!client.isClosed) {
    const reply = await client.ask({ type: 'submit', submissionId, task });
    if (reply.ok) {
      const { result } = reply;
      if (result.type !== 'rejected') return void (result.type === 'accepted' && accepted.set(task.id, result));
      const fields = { task: task.id, reason: result.reason };
      if (result.awaitsRoom !== true) return log('error', 'definition-rejected', fields);
      if (!hasWarned) log('warn', 'definition-waits', fields);
      hasWarned = true;
    }
    await wait(RESUBMIT_MS, undefined, { ref: false });
  }
}

interface Declared {
  readonly tasks: readonly TaskDefinition[];
  readonly prune: boolean;
}

/** Applies the `tasks` definitions file at startup, and on reload if it has changed. Throws FileFaultsError. */
export function definitionsPart(config: NodeConfig, log: Log): NodePart {
  let read = declaredBy(config);
  const accepted: AcceptedSubmissions = new Map();
  let applied: string | undefined;
  let node: RunningNode | undefined;
  let client: SchedulerClient | undefined;
  const declare = (): void => {
    const hashes = read && [read.prune, ...read.tasks.map(submissionIdOf)].join();
    // Skip an unchanged file. Another node may have added schedules since, and applying the file again could prune
    // them.
    if (node === undefined || hashes === applied) return;
    applied = hashes;
    client?.close();
    if (read === undefined) return;
    client = new SchedulerClient(node);
    void declareDefinitions(client, read.tasks, log, read.prune, accepted);
  };
  return {
    started(running) {
      node = running;
      declare();
    },
    reloadedFields: ['tasks'],
    checkReload: (changed) => void (read = declaredBy(changed)),
    reload: declare,
    endWork() {
      node = undefined;
      client?.close();
    },
  };
}

function declaredBy({ tasks }: NodeConfig): Declared | undefined {
  return (
    tasks && {
      tasks: readDefinitionsFile(tasks.file, createCalendar(), { mayBeEmpty: true }),
      prune: tasks.prune,
    }
  );
}
