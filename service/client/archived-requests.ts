import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import { isRememberedKey } from '../../scheduler/retention/index.js';
import type { NodeArchive } from './node-archive.js';
import { failure, resultOf, type AskScheduler, type SchedulerReply } from './replies.js';
import { searchRuns, type Listed } from './run-search.js';

/* The requests that also cover runs which have left the store. The API actor knows only the store. */

type RequestOf<Type> = Extract<SchedulerRequest, { type: Type }>;

class StoreFailure extends Error {
  constructor(readonly reply: SchedulerReply) {
    super('the store has not listed the runs');
  }
}

export async function list(
  ask: AskScheduler,
  archive: NodeArchive | undefined,
  request: RequestOf<'list'>,
): Promise<SchedulerReply> {
  const { type, ...query } = request;
  const listStore = async (fields: typeof query): Promise<Listed> => {
    const reply = await ask({ type, ...fields });
    if (reply.ok && reply.result.type === 'listed') return reply.result;
    throw new StoreFailure(reply);
  };
  try {
    return { ok: true, result: await searchRuns(listStore, archive, query) };
  } catch (error) {
    if (error instanceof StoreFailure) return error.reply;
    throw error;
  }
}

export async function show(
  ask: AskScheduler,
  archive: NodeArchive,
  request: RequestOf<'show'>,
): Promise<SchedulerReply> {
  const reply = await ask(request);
  if (!lacksRun(reply)) return reply;
  return archive
    .find(request.executionId)
    .then(
      (execution) => (execution === undefined ? reply : { ok: true, result: { type: 'shown', execution } }),
      unreadable,
    );
}

/** A caller must not conclude that a run does not exist, only because the archive is down. */
function unreadable({ message }: Error): SchedulerReply {
  return failure(`the run is not in the store, and the archive cannot be read: ${message}`);
}

function lacksRun(reply: SchedulerReply): boolean {
  const run = resultOf(reply, 'shown')?.execution;
  return run === null || (run !== undefined && isRememberedKey(run));
}

export async function retry(
  ask: AskScheduler,
  archive: NodeArchive | undefined,
  request: RequestOf<'retry-run'>,
): Promise<SchedulerReply> {
  const { executionId } = request;
  const reply = await ask(request);
  if (archive === undefined) return reply;
  if (!reply.ok || reply.result.type !== 'not-retried' || !lacksRun(await ask({ type: 'show', executionId })))
    return reply;
  return (await retryArchived(ask, archive, request).catch(unreadable)) ?? reply;
}

async function retryArchived(
  ask: AskScheduler,
  archive: NodeArchive,
  request: RequestOf<'retry-run'>,
): Promise<SchedulerReply | undefined> {
  const { executionId, fresh, input } = request;
  const archived = await archive.find(executionId);
  if (archived === undefined) return undefined;
  const { task, state, finishedMs } = archived;
  const hasSteps = task.durable === true || task.executor.kind === 'workflow';
  if (hasSteps && state !== 'SUCCEEDED' && fresh !== true && input === undefined) {
    // A lost retry may have undone the steps that this one would keep.
    const { isCurrent, gaps } = await archive.search({ task: task.id, fromMs: finishedMs, limit: 1 });
    const reason = 'it may already have been retried, because the archive lacks some later runs';
    if (!isCurrent || gaps !== undefined) return { ok: true, result: { type: 'not-retried', executionId, reason } };
  }
  return ask({ ...request, archived });
}

export async function readJournal(
  ask: AskScheduler,
  archive: NodeArchive,
  request: RequestOf<'read-journal'>,
): Promise<SchedulerReply> {
  const { executionId, cursor: { from, size } = { from: 0, size: 1 } } = request;
  const reply = await ask(request);
  const isEmpty = resultOf(reply, 'journal')?.records.length === 0;
  if (!isEmpty || !lacksRun(await ask({ type: 'show', executionId }))) return reply;
  const page = await archive.readJournal(executionId, from).catch(() => undefined);
  if (page === undefined) return reply;
  const { records, hasMore } = page;
  return {
    ok: true,
    result: { type: 'journal', records, ...(hasMore && { next: { from: from + records.length, size } }) },
  };
}
