import {
  childRunId,
  scopeOf,
  stableScope,
  type InboxMessage,
  type JournalCursor,
} from '../../scheduler/durable/index.js';
import { isTerminal, storedValue, type Execution } from '../../scheduler/model/index.js';
import type { SchedulerAnswer, SchedulerRequest } from '../../scheduler/requests/index.js';
import { resumedCompensationId } from '../../scheduler/workflows/index.js';
import { inAppends } from '../journal/appends.js';
import type { Earlier, JournalRecord } from '../journal/records.js';
import { retriedJournal } from '../journal/retried-journal.js';
import { inputChanges, inputRecord } from '../journal/value-hash.js';
import type { SchedulerReply } from './replies.js';

/* Writes the journal that the retry of a durable run starts with. */

/** Sends a request. `show` and `read-journal` must also cover the archive. */
type Ask = (request: SchedulerRequest) => Promise<SchedulerReply>;
type AnswerOf<Type> = Extract<SchedulerAnswer, { type: Type }>;

const CONCURRENT_CHILDREN = 32;

class NotPrepared extends Error {
  /** @param failure Set if a request has failed, so that trying again may help. */
  constructor(
    reason: string,
    readonly failure?: SchedulerReply,
  ) {
    super(reason);
  }
}

/** Resolves with undefined once the journal is stored, and otherwise with the reply to the request. */
export async function prepareJournal(
  ask: Ask,
  request: Extract<SchedulerRequest, { type: 'retry-run' }>,
  { run, retryId }: AnswerOf<'journal-needed'>,
): Promise<SchedulerReply | undefined> {
  const copy = new JournalCopy(ask, retryId);
  try {
    if ((await copy.find(retryId)) !== null) {
      const duplicate = { submissionId: request.submissionId, taskId: run.task.id, generation: 0, isDuplicate: true };
      return { ok: true, result: { type: 'accepted', executionId: retryId, ...duplicate } };
    }
    await (request.fromFailedStep === true ? copy.fromFailedStep(run, retryId) : copy.forCompensation(run));
    return undefined;
  } catch (error) {
    if (!(error instanceof NotPrepared)) throw error;
    return (
      error.failure ?? {
        ok: true,
        result: { type: 'not-retried', executionId: run.executionId, reason: error.message },
      }
    );
  }
}

class JournalCopy {
  constructor(
    private readonly ask: Ask,
    private readonly retryId: string,
  ) {}

  async forCompensation(run: Execution): Promise<void> {
    const source = (run.undo === undefined && run.resumes) || run;
    const records = await this.#read(source);
    if (records.length === 0) throw lost(source.executionId);
    await this.#write(this.retryId, [...records, { type: 'undo-resumed', runId: this.retryId }]);
  }

  async fromFailedStep(run: Execution, nextId: string): Promise<void> {
    const { executionId, journalBytes = 0, undo, retryOf, continued } = run;
    const old = await this.#read(run);
    if (old.length === 0 && (journalBytes > 0 || (retryOf !== undefined && continued === undefined)))
      throw lost(executionId);
    if (undo === undefined && old.some((record) => 'step' in record && record.kind === 'undo'))
      throw new NotPrepared(`${executionId} ended in the middle of its compensation, so its effects are unknown`);
    const records = retriedJournal(old, scopeOf(run));
    if (typeof records === 'string')
      throw new NotPrepared(run.parent ? `in its child ${executionId}, ${records}` : records);
    const { executor } = run.task;
    if (nextId !== this.retryId && executor.kind === 'function' && old.length > 0) {
      const input = storedValue(executor.input, executor.inputTypes);
      if (inputChanges(records, input).length === 0) records.push(inputRecord(input));
    }
    const turns = new Set(records.map((record) => record.type === 'earlier' && record.turn));
    let failedTurn = 1;
    while (turns.has(failedTurn)) failedTurn++;
    for (let from = 0; from < records.length; from += CONCURRENT_CHILDREN) {
      const part = records.slice(from, from + CONCURRENT_CHILDREN);
      const prepared = part.map(async (record) =>
        record.type === 'earlier' ? this.#withChild(record, nextId, failedTurn) : record,
      );
      records.splice(from, part.length, ...(await Promise.all(prepared)));
    }
    await this.#write(nextId, records);
    await this.#copySignals(executionId, nextId);
  }

  /** A child that runs again keeps its idempotency key. A durable child also continues from its failed step. */
  async #withChild(step: Earlier, parentId: string, failedTurn: number): Promise<Earlier> {
    if (step.child === undefined || (step.outcome !== undefined && step.turn! < failedTurn)) return step;
    const { runId, taskId } = step.child;
    const first = await this.find(runId);
    const again = { ...step, child: { runId, taskId, retryOf: first?.retryOf ?? runId } };
    // A plain child that ended after the failure may have to run again. See `Deliveries`.
    if (step.outcome !== undefined)
      return first === null || first.task.durable === true ? { ...step, child: { runId, taskId } } : again;
    if (first === null) throw lost(runId);
    const child = await this.#afterCompensation(first);
    if (first.continued !== undefined)
      throw new NotPrepared(`its child ${runId} has continued as new; use a plain retry`);
    if (child.task.durable === true)
      await this.fromFailedStep(child, childRunId(stableScope(parentId), step.id, taskId));
    return again;
  }

  /** Follows the retries of a child's failed compensation. */
  async #afterCompensation(child: Execution): Promise<Execution> {
    const { executionId, state } = child;
    if (!isTerminal(state))
      throw new NotPrepared(`its child ${executionId} is still ${state}; wait for it, or cancel it`);
    const nextId = resumedCompensationId(child);
    if (nextId === undefined) return child;
    const next = await this.find(nextId);
    if (next !== null) return this.#afterCompensation(next);
    throw new NotPrepared(`the compensation of its child ${executionId} has failed; retry that child first`);
  }

  async #copySignals(executionId: string, nextId: string): Promise<void> {
    for (let after: number | undefined = 0; after !== undefined;) {
      const { messages, hasMore }: AnswerOf<'inbox'> = await this.#send(
        { type: 'read-inbox', executionId, after },
        'inbox',
      );
      for (const message of messages) if (message.body.kind === 'signal') await this.#copy(nextId, 0, [], [message]);
      after = hasMore ? messages.at(-1)?.sequence : undefined;
    }
  }

  async find(executionId: string): Promise<Execution | null> {
    return (await this.#send({ type: 'show', executionId }, 'shown')).execution;
  }

  async #read({ executionId, createdMs }: Pick<Execution, 'executionId' | 'createdMs'>): Promise<JournalRecord[]> {
    const pages: AnswerOf<'journal'>['records'][] = [];
    let cursor: JournalCursor | undefined;
    do {
      const page = await this.#send({ type: 'read-journal', executionId, ...(cursor && { cursor }) }, 'journal');
      // Half a journal would repeat the steps of the other half.
      if (page.records.length === 0 && cursor !== undefined) throw lost(executionId);
      pages.push(page.records);
      cursor = page.next;
    } while (cursor !== undefined);
    if ((await this.find(executionId))?.createdMs !== createdMs) throw lost(executionId);
    const records = pages.flat();
    if (records.every((one) => typeof one === 'object' && one !== null && 'type' in one))
      return records as JournalRecord[];
    throw new NotPrepared(`the journal of ${executionId} was not written by orrery/tasks; use a plain retry`);
  }

  async #write(executionId: string, records: readonly JournalRecord[]): Promise<void> {
    let at = 0;
    for (const part of inAppends(records)) {
      await this.#copy(executionId, at, part, []);
      at += part.length;
    }
  }

  async #copy(executionId: string, at: number, records: JournalRecord[], messages: InboxMessage[]): Promise<void> {
    await this.#send(
      { type: 'copy-journal', executionId, retryId: this.retryId, at, records, messages },
      'journal-copied',
    );
  }

  async #send<Type extends SchedulerAnswer['type']>(request: SchedulerRequest, type: Type): Promise<AnswerOf<Type>> {
    const reply = await this.ask(request);
    if (!reply.ok) throw new NotPrepared(reply.error, { ...reply, mayHaveHappened: false });
    if (reply.result.type === type) return reply.result as AnswerOf<Type>;
    throw new NotPrepared('reason' in reply.result ? reply.result.reason : `unexpected response: ${reply.result.type}`);
  }
}

function lost(executionId: string): NotPrepared {
  return new NotPrepared(`neither the store nor the archive has the steps of ${executionId}`);
}
