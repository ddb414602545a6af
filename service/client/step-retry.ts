import {
  childRunId,
  scopeOf,
  stableScope,
  type InboxMessage,
  type JournalCursor,
} from '../../scheduler/durable/index.js';
import { isTerminal, stepRetryId, storedValue, type RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerAnswer, SchedulerRequest } from '../../scheduler/requests/index.js';
import { resumedCompensationId } from '../../scheduler/workflows/index.js';
import { canRunAgain, inAppends, isFailure, type Earlier, type JournalRecord } from '../journal/records.js';
import { retriedJournal } from '../journal/retried-journal.js';
import { inputChanges, inputRecord } from '../journal/value-hash.js';
import { mapInBatches } from './map-in-batches.js';
import type { AnswerOf, AskScheduler, RequestFailure, SchedulerReply } from './replies.js';
import { previewOf, refusedPreview, type PreviewedStep, type RetryPreview } from './retry-preview.js';

/* Writes the journal that the retry of a durable run starts with. Its requests must also cover the archive. */

class NotPrepared extends Error {
  /** @param failure Set if a request has failed, so that trying again may help. */
  constructor(
    reason: string,
    readonly failure?: RequestFailure,
  ) {
    super(reason);
  }
}

/** Resolves with undefined once the journal is stored, and otherwise with the reply to the request. */
export async function prepareJournal(
  ask: AskScheduler,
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
    const refusal = { type: 'not-retried', executionId: run.executionId, reason: error.message } as const;
    return error.failure ?? { ok: true, result: refusal };
  }
}

/**
 * Prepares a retry from the failed step without writing anything.
 * @param askWithoutJournal Sends `retry-run` as it is. For a durable run, that only validates the request.
 */
export async function previewRetry(
  ask: AskScheduler,
  askWithoutJournal: (request: Extract<SchedulerRequest, { type: 'retry-run' }>) => Promise<SchedulerReply>,
  executionId: string,
): Promise<RetryPreview | RequestFailure> {
  const shown = await ask({ type: 'show', executionId });
  if (!shown.ok) return shown;
  const { execution: run } = shown.result as AnswerOf<'shown'>;
  if (run === null) return refusedPreview('there is no such run, or its history has been deleted');
  if (run.task.durable !== true || run.task.executor.kind === 'workflow')
    return refusedPreview('only a durable run has a preview');
  const reply = await askWithoutJournal({
    type: 'retry-run',
    executionId,
    submissionId: 'preview',
    fromFailedStep: true,
  });
  if (!reply.ok) return { ...reply, mayHaveHappened: false };
  const { result } = reply;
  if ('reason' in result) return refusedPreview(result.reason);
  const retryId = stepRetryId(run);
  const copy = new JournalCopy(ask, retryId, true);
  try {
    if (result.type !== 'journal-needed' || (await copy.find(retryId)) !== null)
      return refusedPreview(`it was already retried as ${retryId}`);
    return previewOf(await copy.fromFailedStep(result.run, retryId));
  } catch (error) {
    if (!(error instanceof NotPrepared)) throw error;
    return error.failure ?? refusedPreview(error.message);
  }
}

function actionOf(step: Earlier, undoneBefore: number | undefined): PreviewedStep['action'] {
  const { kind, outcome, late, undone } = step;
  if (outcome !== undefined)
    return isFailure(outcome) ? 'keep-failure' : late && canRunAgain(step) ? 'keep-or-repeat' : 'keep';
  if (kind === 'sleep' || kind === 'signal') return 'wait';
  return undone === undoneBefore ? 'repeat' : 'repeat-with-new-key';
}

/** A step of the retry. `inner` lists the steps of its child, if that is a durable run which continues. */
type Prepared = { readonly step: Earlier; readonly inner?: readonly PreviewedStep[] };

class JournalCopy {
  constructor(
    private readonly ask: AskScheduler,
    private readonly retryId: string,
    private readonly isDryRun = false,
  ) {}

  async forCompensation(run: RunRecord): Promise<void> {
    const source = (run.undo === undefined && run.resumes) || run;
    const records = await this.#read(source);
    if (records.length === 0) throw lost(source.executionId);
    await this.#write(this.retryId, [...records, { type: 'undo-resumed', runId: this.retryId }]);
  }

  async fromFailedStep(run: RunRecord, nextId: string): Promise<PreviewedStep[]> {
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
    const before = new Map(old.flatMap((record) => (record.type === 'earlier' ? [[record.id, record]] : [])));
    const steps = await mapInBatches(
      records.filter((record) => record.type === 'earlier'),
      (step) => this.#withChild(step, before.get(step.id), nextId, failedTurn),
    );
    if (!this.isDryRun) {
      let index = 0;
      await this.#write(
        nextId,
        records.map((record) => (record.type === 'earlier' ? steps[index++]!.step : record)),
      );
      await this.#copySignals(executionId, nextId);
    }
    const ran = new Set(old.flatMap((record) => ('step' in record ? record.step : [])));
    return steps.flatMap(({ step, inner }) => [
      {
        path: [step.id],
        kind: step.kind,
        action: inner ? 'continue' : actionOf(step, ran.has(step.id) ? before.get(step.id)?.undone : undefined),
      },
      ...(inner ?? []).map((one) => ({ ...one, path: [step.id, ...one.path] })),
    ]);
  }

  /** A child that runs again keeps its idempotency key. A durable child also continues from its failed step. */
  async #withChild(
    step: Earlier,
    before: Earlier | undefined,
    parentId: string,
    failedTurn: number,
  ): Promise<Prepared> {
    if (step.child === undefined || (step.outcome !== undefined && step.turn! < failedTurn)) return { step };
    const { runId, taskId } = step.child;
    const first = await this.find(runId);
    const again = { ...step, child: { runId, taskId, retryOf: first?.retryOf ?? runId } };
    // A plain child that ended after the failure may have to run again. See `Deliveries`.
    if (step.outcome !== undefined)
      return { step: first === null || first.task.durable === true ? { ...step, child: { runId, taskId } } : again };
    if (first === null) throw lost(runId);
    const child = await this.#afterCompensation(first);
    if (first.continued !== undefined)
      throw new NotPrepared(`its child ${runId} has continued as new; use a plain retry`);
    if (child.task.durable === true)
      return {
        step: again,
        inner: await this.fromFailedStep(child, childRunId(stableScope(parentId), step.id, taskId)),
      };
    // A run may be marked as durable only when it starts. If this one never did, its predecessor has the steps.
    const previous = before?.child;
    return previous === undefined || previous.runId === runId
      ? { step: again }
      : this.#withChild({ ...step, child: previous }, undefined, parentId, failedTurn);
  }

  /** Follows the retries of a child's failed compensation. */
  async #afterCompensation(child: RunRecord): Promise<RunRecord> {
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

  async find(executionId: string): Promise<RunRecord | null> {
    return (await this.#send({ type: 'show', executionId }, 'shown')).execution;
  }

  async #read({ executionId, createdMs }: Pick<RunRecord, 'executionId' | 'createdMs'>): Promise<JournalRecord[]> {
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

  async #write(runId: string, records: readonly JournalRecord[]): Promise<void> {
    let at = 0;
    for (const part of inAppends(records)) {
      await this.#copy(runId, at, part, []);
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

function lost(runId: string): NotPrepared {
  return new NotPrepared(`neither the store nor the archive has the steps of ${runId}`);
}
