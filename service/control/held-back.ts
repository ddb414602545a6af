import type { Quota, TaskDefinition } from '../../scheduler/index.js';
import {
  branchesOf,
  isRouted,
  isUndoId,
  namespaceOf,
  openRunsOf,
  rootRunIdOf,
  waitOf,
  type RunRecord,
  ownLimitsOf,
} from '../../scheduler/model/index.js';
import { awaitsOrderKey, orderQueueOf } from '../../scheduler/store/index.js';
import type { RequestFailure } from '../client/scheduler-client.js';
import type { ControlReply, ControlRequestBody, ControlResult, Result } from './control-protocol.js';
import {
  roomReason,
  debounceReason,
  orderReason,
  pauseReason,
  reasonToWait,
  type ClusterState,
} from './wait-reasons.js';

/** Sends a request to a local or remote node. Rejects if the node does not respond. */
export type Ask = (request: ControlRequestBody) => Promise<ControlResult>;

const PAGE = 1_000;

/**
 * Explains, by run id, why runs are waiting: for a pause, a limit, a quota, flow control or a matching worker, or because
 * a durable function waits.
 */
export async function readHeldBack(
  ask: Ask,
  runs: readonly RunRecord[],
  nowMs: number,
): Promise<ReadonlyMap<string, string>> {
  const due = runs.filter((run) => {
    const { state, notBeforeMs } = run;
    // A workflow is in the RUNNING state even while it is paused and its steps cannot start.
    const isDue = notBeforeMs <= nowMs || (awaitsOrderKey(run) && run.task.debounceMs === undefined);
    return (state === 'PENDING' && isDue) || (state === 'RUNNING' && !isForWorker(run));
  });
  const held = new Map<string, string>();
  for (const run of runs) {
    const reason = debounceReason(run, nowMs) ?? durableReason(run);
    if (reason !== undefined) held.set(run.executionId, reason);
  }
  if (due.length === 0) return held;
  const holders = await readOrderHolders(ask, due.filter(awaitsOrderKey));
  const cluster = await readClusterState(
    ask,
    due.filter(isForWorker).map(({ task }) => task),
    // The record of any other run shows whether it waits for room.
    due.some((run) => run.state === 'PENDING' && (!isForWorker(run) || awaitsOrderKey(run))),
  );
  for (const run of due) {
    const reason =
      orderReason(run, holders) ??
      (isForWorker(run) ? reasonToWait(run, cluster) : (pauseReason(run.task, cluster) ?? roomReason(run, cluster)));
    if (reason !== undefined) held.set(run.executionId, reason);
  }
  // This takes a request for each workflow, so a list of runs does without it.
  for (const run of runs.length === 1 && held.size === 0 ? due : []) {
    const reason = await readPausedStep(ask, run);
    if (reason !== undefined) held.set(run.executionId, reason);
  }
  const compensating = due.filter((run) => run.undo?.state === 'UNDOING' && !held.has(run.executionId));
  return new Map([...held, ...(await readCompensations(ask, compensating, nowMs))]);
}

/** A workflow that compensates stays RUNNING. Explains it by its first open compensation, if that is held back. */
async function readCompensations(
  ask: Ask,
  workflows: readonly RunRecord[],
  nowMs: number,
): Promise<readonly (readonly [runId: string, reason: string])[]> {
  const undos: RunRecord[] = [];
  for (const { steps = [] } of workflows) {
    const open = branchesOf(steps).find(({ undo }) => undo?.state === 'RUNNING' && isUndoId(undo.executionId))?.undo;
    if (open === undefined) continue;
    const { execution } = (await ask({ verb: 'show', executionId: open.executionId })) as Result<'shown'>;
    if (execution !== null) undos.push(execution);
  }
  const reasons = await readHeldBack(ask, undos, nowMs);
  return [...reasons].map(([id, reason]) => [rootRunIdOf(id), `waits for its compensation ${id}: ${reason}`]);
}

function durableReason(run: RunRecord): string | undefined {
  const wait = waitOf(run);
  return wait?.kind === 'paused' ? `paused: ${wait.reason}` : wait?.reason;
}

/** Explains why one run has not started. `reason` is null if nothing holds it back, and undefined if it is unknown. */
export async function explainRun(
  send: (request: ControlRequestBody) => Promise<ControlReply>,
  executionId: string,
): Promise<{ readonly ok: true; readonly reason: string | null | undefined } | RequestFailure> {
  let failure: RequestFailure | undefined;
  const ask: Ask = async (request) => {
    const reply = await send(request);
    if (reply.ok) return reply.result;
    failure = reply;
    throw new Error(reply.error);
  };
  try {
    const { execution } = (await ask({ verb: 'show', executionId })) as Result<'shown'>;
    if (execution === null) return { ok: true, reason: undefined };
    return { ok: true, reason: (await readHeldBack(ask, [execution], Date.now())).get(executionId) ?? null };
  } catch (error) {
    if (failure === undefined) throw error;
    return { ...failure, mayHaveHappened: false };
  }
}

/** A workflow stays RUNNING while its steps wait for matching code. They all pause alike, so the first one tells. */
async function readPausedStep(ask: Ask, { executionId, steps = [] }: RunRecord): Promise<string | undefined> {
  const [stepId] = openRunsOf(executionId, steps);
  if (stepId === undefined) return undefined;
  const { execution } = (await ask({ verb: 'show', executionId: stepId })) as Result<'shown'>;
  const wait = execution === null ? undefined : waitOf(execution);
  return wait?.kind === 'paused' ? `its step ${stepId} is paused: ${wait.reason}` : undefined;
}

/** False for a workflow, which does not run on a worker itself; only its steps do. */
function isForWorker({ task }: RunRecord): boolean {
  return task.executor.kind !== 'workflow';
}

/** Reads the workers, pauses, quotas and limits that may block `tasks`. */
async function readClusterState(
  ask: Ask,
  tasks: readonly TaskDefinition[],
  needsCapacity: boolean,
): Promise<ClusterState> {
  const { coordinator } = (await ask({ verb: 'status' })) as Result<'status'>;
  const routes = coordinator !== 'gossip';
  const areLimited = tasks.some(({ limit }) => limit !== undefined);
  const running = areLimited || tasks.some(isRouted) ? await readRunning(ask) : [];
  const diagnosis =
    areLimited || needsCapacity ? ((await ask({ verb: 'diagnose' })) as Result<'diagnosis'>) : undefined;
  return {
    capacity: needsCapacity ? diagnosis?.capacity : undefined,
    workers: routes ? ((await ask({ verb: 'workers' })) as Result<'workers'>).workers : undefined,
    pausedNames: new Set(routes ? await readPausedNames(ask) : []),
    quotas: await readQuotas(ask, routes ? tasks : []),
    openBreakers: new Set(diagnosis?.openBreakers),
    runningByLimit: countEach(running.flatMap(({ task }) => ownLimitsOf(task).map(({ key }) => key))),
    runningByNamespace: countEach(running.map(({ task }) => namespaceOf(task.id))),
    runningShards: running.filter(({ task }) => task.route?.shard !== undefined),
  };
}

/** Reads which run holds each order key, by queue. It takes one request per key. */
async function readOrderHolders(ask: Ask, waiting: readonly RunRecord[]): Promise<ReadonlyMap<string, string>> {
  const holders = new Map<string, string>();
  for (const [queue, executionId] of new Map(waiting.map((run) => [orderQueueOf(run.task)!, run.executionId]))) {
    const { waitsFor } = (await ask({ verb: 'show', executionId })) as Result<'shown'>;
    if (waitsFor !== undefined) holders.set(queue, waitsFor);
  }
  return holders;
}

async function readQuotas(ask: Ask, tasks: readonly TaskDefinition[]): Promise<ReadonlyMap<string, Quota>> {
  const byNamespace = new Map<string, Quota>();
  for (const namespace of new Set(tasks.map(({ id }) => namespaceOf(id)))) {
    if (namespace === '') continue;
    const { quotas } = (await ask({ verb: 'quotas', namespace })) as Result<'quotas'>;
    byNamespace.set(namespace, quotas[0]?.quota ?? {});
  }
  return byNamespace;
}

async function readRunning(ask: Ask): Promise<readonly RunRecord[]> {
  const running: RunRecord[] = [];
  let before: Result<'listed'>['next'];
  do {
    const page = { limit: PAGE, state: 'RUNNING', ...(before === undefined ? {} : { before }) } as const;
    const { open, next } = (await ask({ verb: 'list', ...page })) as Result<'listed'>;
    running.push(...open.filter(isForWorker));
    before = next;
  } while (before !== undefined);
  return running;
}

function countEach(names: readonly string[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}

/** Reads the names of all paused tasks, page by page. */
export async function readPausedNames(
  ask: (request: ControlRequestBody) => Promise<ControlResult>,
  namespace?: string,
): Promise<readonly string[]> {
  const all: string[] = [];
  let after: string | undefined;
  do {
    const filter = { ...(namespace !== undefined && { namespace }), ...(after !== undefined && { after }) };
    const { names, next } = (await ask({ verb: 'paused-tasks', ...filter })) as Result<'paused-tasks'>;
    all.push(...names);
    after = next;
  } while (after !== undefined);
  return all;
}
