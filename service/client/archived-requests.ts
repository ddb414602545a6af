import type { InboxMessage } from '../../scheduler/durable/index.js';
import { isRememberedKey, stepRetryId, taskIdOf } from '../../scheduler/model/index.js';
import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import { freshRetryId, resumedCompensationId } from '../../scheduler/retries/index.js';
import type { Unread } from '../journal/records.js';
import type { NodeArchive } from './node-archive.js';
import { failure, resultOf, type AskScheduler, type SchedulerReply } from './replies.js';
import { searchRuns, type Listed } from './run-search.js';

/* The requests that also cover runs which have left the store. The API actor knows only the store. */

type RequestOf<Type> = Extract<SchedulerRequest, { type: Type }>;

const ARCHIVE_LAGS = 'the run has left the store, and the archive has not caught up yet; try again in a moment';
const RUNS_ARE_LOST =
  'it may already have been retried, because the archive has lost some later runs; if its effects should happen again, pass fresh';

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
  const { executionId, fresh } = request;
  const archived = await archive.find(executionId);
  if (archived === undefined) {
    const { isCurrent, gaps } = await archive.search({ task: taskIdOf(executionId), limit: 1 });
    const mayHaveRun = isCurrent ? (await archive.find(executionId)) !== undefined : gaps !== undefined;
    return mayHaveRun ? failure(ARCHIVE_LAGS) : undefined;
  }
  const { task, finishedMs } = archived;
  // An earlier retry may have done or undone the work. A search waits for the archive to catch up.
  const { isCurrent, gaps } = await archive.search({ task: task.id, fromMs: finishedMs, limit: 1 });
  if (!isCurrent) return failure(ARCHIVE_LAGS);
  const earlier =
    (await archive.find(resumedCompensationId(archived) ?? stepRetryId(archived))) ??
    (await archive.find(freshRetryId(archived)));
  if (earlier !== undefined || (gaps !== undefined && fresh !== true)) {
    const reason = earlier === undefined ? RUNS_ARE_LOST : `it was already retried as ${earlier.executionId}`;
    return { ok: true, result: { type: 'not-retried', executionId, reason } };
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
  const page = await archive
    .find(executionId)
    .then((run) => run && archive.readJournal(executionId, from))
    .catch(unreadable);
  if (page === undefined || 'ok' in page) return page ?? reply;
  const { records, hasMore } = page;
  return {
    ok: true,
    result: { type: 'journal', records, ...(hasMore && { next: { from: from + records.length, size } }) },
  };
}

/** The archive keeps a run's unread signals in its journal. Those whose payload did not fit are left out here. */
export async function readInbox(
  ask: AskScheduler,
  archive: NodeArchive,
  request: RequestOf<'read-inbox'>,
): Promise<SchedulerReply> {
  const { executionId, after = 0 } = request;
  const reply = await ask(request);
  const inbox = resultOf(reply, 'inbox');
  if (inbox?.messages.length !== 0 || !lacksRun(await ask({ type: 'show', executionId }))) return reply;
  return archivedSignals(archive, executionId).then(
    (all) => ({ ok: true, result: { ...inbox, messages: all.filter(({ sequence }) => sequence > after) } }),
    // The store's answer also says whether the run has rejected a signal, and a retry needs that without the archive.
    () => reply,
  );
}

async function archivedSignals(archive: NodeArchive, executionId: string): Promise<InboxMessage[]> {
  const messages: InboxMessage[] = [];
  let hasMore = (await archive.find(executionId)) !== undefined;
  for (let from = 0; hasMore;) {
    const page = await archive.readJournal(executionId, from);
    // A worker in another language can store records of any form.
    for (const record of page.records as readonly (Unread | null)[])
      if (record?.type === 'unread' && record.isOmitted !== true) messages.push(record.message);
    from += page.records.length;
    ({ hasMore } = page);
  }
  return messages;
}
