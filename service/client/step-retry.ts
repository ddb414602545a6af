import { plainEqual } from '../../protocols/store/index.js';
import {
  CANCEL_MESSAGE,
  childRunId,
  hasUnreadSignal,
  notRequired,
  scopeOf,
  stableScope,
  type InboxMessage,
  type JournalCursor,
} from '../../scheduler/durable/index.js';
import {
  CANCELLED_BY_REQUEST,
  hasStarted,
  isTerminal,
  stepRetryId,
  storedValue,
  type RunRecord,
} from '../../scheduler/model/index.js';
import {
  hasUsedKey,
  listOf,
  NAME_IN_REPEAT,
  resumedCompensationId,
  whyUnconfirmed,
} from '../../scheduler/retries/index.js';
import type { SchedulerAnswer, SchedulerRequest } from '../../scheduler/requests/index.js';
import { firstOf, readFailedRun, wasMade, type Call, type FailedRun } from '../journal/failed-run.js';
import { inputChanges, inputRecord } from '../journal/input-hash.js';
import { inAppends, isFailure, isWork, type Earlier, type JournalRecord } from '../journal/records.js';
import { cutOf, mayHaveEffect, retriedJournal } from '../journal/retried-journal.js';
import { signalKeysOf, type RetriedJournal } from '../journal/retried-signals.js';
import { keptUuidsOf, sharersOf, type Reversed } from '../journal/shared-uuids.js';
import { findRetry, whySuperseded } from './find-retry.js';
import { mapInBatches } from './map-in-batches.js';
import { resultOrThrow, runFinder, type AnswerOf, type AskScheduler, type SchedulerReply } from './replies.js';
import type { PreviewedStep } from './retry-preview.js';

/* Writes the journal that the retry of a durable run starts with. Its requests must also cover the archive. */

/** Joins the ids of the calls that lead to a child's step, in `repeat` and in refusals. */
const PATH_SEPARATOR = ' > ';

export type RetryRequest = Extract<SchedulerRequest, { type: 'retry-run' }>;

/** A refusal. A request that has failed throws to `orFailure` instead, because trying again may help. */
class NotPrepared extends Error {}

async function orRefusal<Result>(work: () => Promise<Result>): Promise<Result | string> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof NotPrepared) return error.message;
    throw error;
  }
}

/** Stores the journal, or resolves with the reason to refuse the retry. Call this inside `orFailure`. */
export function prepareJournal(
  ask: AskScheduler,
  request: RetryRequest,
  { run, retryId }: AnswerOf<'journal-needed'>,
): Promise<string | void> {
  const copy = new JournalCopy(ask, retryId, request.repeat);
  return orRefusal(async () =>
    retryId === resumedCompensationId(run) ? copy.forCompensation(run) : copy.write(await copy.plan(run), request),
  );
}

/**
 * Lists what the retry of a durable run would do, or resolves with the reason to refuse it. Call this inside `orFailure`.
 * @param askWithoutJournal Sends `retry-run` as it is. For a durable run, that only validates the request.
 */
export async function previewSteps(
  ask: AskScheduler,
  askWithoutJournal: (request: RetryRequest) => Promise<SchedulerReply>,
  executionId: string,
  repeat: readonly string[] | undefined,
): Promise<readonly PreviewedStep[] | string> {
  const run = await runFinder(ask)(executionId);
  if (run === null) return 'there is no such run, or its history has been deleted';
  if (run.task.durable !== true || run.task.executor.kind === 'workflow') return 'only a durable run has a preview';
  if (resumedCompensationId(run) !== undefined)
    return 'a retry only resumes the compensation of this run, so it has no steps to preview';
  const result = answerOf(await askWithoutJournal({ type: 'retry-run', executionId, submissionId: 'preview' }));
  if ('reason' in result) return result.reason;
  const earlier = await findRetry(runFinder(ask), run);
  if (result.type !== 'journal-needed' || earlier !== null)
    return `it was already retried as ${earlier?.executionId ?? stepRetryId(run)}`;
  const copy = new JournalCopy(ask, result.retryId, repeat);
  return (await whySuperseded(ask, run)) ?? orRefusal(async () => (await copy.plan(result.run)).steps);
}

/** No request of this file creates the retry. So after a failure, the retry has certainly not happened. */
function answerOf(reply: SchedulerReply): SchedulerAnswer {
  return resultOrThrow(reply.ok ? reply : { ...reply, mayHaveHappened: false });
}

function actionOf({ kind, undone }: Call, next: Earlier): PreviewedStep['action'] {
  if (next.outcome !== undefined) return isFailure(next.outcome) ? 'keep-failure' : 'keep';
  if (kind === 'sleep' || kind === 'signal') return 'wait';
  return next.undone === undone ? 'repeat' : 'repeat-with-new-key';
}

type Journal = RetriedJournal & { readonly failed: RunRecord; readonly nextId: string };

/** The retry of a run, and of the durable children that continue with it. */
interface Plan {
  /** A parent precedes its children. */
  readonly journals: readonly Journal[];
  readonly steps: readonly PreviewedStep[];
  /** The paths of the calls that forbid the retry. */
  readonly obstacles: readonly string[];
  /** The paths of the steps and children that may have had an effect, and keep their results or keys. */
  readonly kept: readonly string[];
  /** The paths of the compensated steps and children that `repeat` does not name. */
  readonly compensated: readonly string[];
  /** The paths of the compensated and of the kept work that may have used the same uuid. */
  readonly sharers: readonly { readonly compensated: readonly string[]; readonly kept: readonly string[] }[];
}

/** A step of the retry. `inner` is set if its child is a durable run that continues. */
type Prepared = { readonly step: Earlier; readonly inner?: Plan };

class JournalCopy {
  constructor(
    private readonly ask: AskScheduler,
    private readonly retryId: string,
    private readonly repeat: readonly string[] = [],
  ) {}

  async forCompensation(run: RunRecord): Promise<void> {
    const source = (run.undo === undefined && run.resumes) || run;
    const records = await this.#read(source);
    if (records.length === 0) throw lost(source.executionId);
    await this.#requireCompensated(readFailedRun(records, false).calls);
    const resumed = { type: 'undo-resumed', runId: this.retryId } as const;
    await this.#write({ failed: run, nextId: this.retryId, old: records, records: [...records, resumed] });
    if (!(await this.#wasCancelled(run))) return;
    // The journal may only know of a failure, and the new run must not end as one.
    const body = { kind: 'cancel', reason: `${run.executionId} was cancelled` } as const;
    await this.#copy(this.retryId, { messages: [{ id: CANCEL_MESSAGE, sequence: 0, atMs: run.finishedMs, body }] });
  }

  /** A run that has lost too many workers fails even if it was asked to cancel itself. */
  async #wasCancelled({ executionId, state, undo }: RunRecord): Promise<boolean> {
    if (undo?.outcome !== 'lost') return state === 'CANCELLED';
    for await (const { body } of this.#inbox(executionId)) if (body.kind === 'cancel') return true;
    return false;
  }

  /** Decides everything before anything is written, so a refusal leaves nothing behind and a preview is exact. */
  async plan(run: RunRecord): Promise<Plan> {
    const plan = await this.#plan(run, this.retryId, []);
    const paths = new Set(plan.steps.map(({ path }) => path.join(PATH_SEPARATOR)));
    const unknown = this.repeat.filter((name) => !paths.has(name));
    if (unknown.length > 0)
      throw new NotPrepared(`repeat names ${listOf(unknown)}, but the retry has no such step; a dry run lists them`);
    if (plan.obstacles.length > 0) throw new NotPrepared(describeObstacles(plan));
    if (plan.sharers.length > 0) throw new NotPrepared(describeSharers(plan));
    await this.#requireSameRetry(plan);
    return plan;
  }

  /** The first append of the retry's journal is never overwritten. It decides which request may write the rest. */
  async write(plan: Plan, request: RetryRequest): Promise<void> {
    const unconfirmed = whyUnconfirmed(request, plan.kept);
    if (unconfirmed !== undefined) throw new NotPrepared(unconfirmed);
    await this.#copy(this.retryId, { records: inAppends(plan.journals[0]!.records)[0]! });
    await this.#requireSameRetry(plan);
    await mapInBatches(plan.journals, (journal) => this.#write(journal));
  }

  /** Another request may be writing its journals, or may have failed to create its run. They must not be mixed. */
  async #requireSameRetry({ journals }: Plan): Promise<void> {
    const { records } = await this.#send({ type: 'read-journal', executionId: this.retryId }, 'journal');
    const [stored, own] = [records as readonly JournalRecord[], journals[0]!.records].map((journal) =>
      journal.find((record) => record.type === 'retried'),
    );
    if (stored === undefined || plainEqual(stored, own!)) return;
    throw new NotPrepared(
      `an earlier request has prepared a retry that repeats ${listOf(stored.repeat ?? []) || 'no named step'}; ask for that retry, or wait an hour`,
    );
  }

  async #plan(run: RunRecord, nextId: string, parents: readonly string[]): Promise<Plan> {
    const { old, failed } = await this.#readFailed(run);
    const nameOf = ({ id }: { readonly id: string }): string => [...parents, id].join(PATH_SEPARATOR);
    const repeat = new Set(this.repeat);
    const cut = cutOf(failed, new Set(failed.calls.flatMap((call) => (repeat.has(nameOf(call)) ? call.id : []))));
    await this.#requireCompensated(failed.calls.filter((call) => call.isUndone && !repeat.has(nameOf(call))));
    const before = new Map(old.flatMap((record) => (record.type === 'earlier' ? [[record.id, record]] : [])));
    const prepared = await mapInBatches(cut.steps, (step) =>
      this.#withChild(step, before.get(step.id), nextId, parents),
    );
    const records = retriedJournal(
      old,
      scopeOf(run),
      { ...cut, steps: prepared.map(({ step }) => step) },
      parents.length === 0 ? [...repeat].toSorted() : [],
    );
    const { executor } = run.task;
    if (parents.length > 0 && executor.kind === 'function' && old.length > 0) {
      const input = storedValue(executor.input, executor.inputTypes);
      if (inputChanges(records, input).length === 0) records.push(inputRecord(input));
    }
    const staleSignals = await this.#staleSignals(
      run,
      failed.calls.filter((call) => isWork(call) && (call.isUndone ?? repeat.has(nameOf(call)))),
    );
    const stale = [...new Set(staleSignals.values())];
    const remains = await mapInBatches(cut.obstacles, (call) => this.#hasEffectLeft(call));
    const children = prepared.flatMap(({ inner }) => inner ?? []);
    const byId = new Map(prepared.map((one) => [one.step.id, one]));
    const steps = failed.calls.flatMap((call): PreviewedStep[] => {
      const { step, inner } = byId.get(call.id) ?? {};
      if (step === undefined || !wasMade(call)) return [];
      const action = inner ? 'continue' : actionOf(call, step);
      return [{ path: [...parents, call.id], kind: call.kind, action }, ...(inner?.steps ?? [])];
    });
    const obstacles = [...cut.obstacles.filter((_call, index) => remains[index]), ...stale.map((id) => ({ id }))]
      .map(nameOf)
      .filter((name) => !repeat.has(name));
    const compensatedIn = (call: Call): readonly string[] =>
      call.isUndone && !repeat.has(nameOf(call)) ? [nameOf(call)] : (byId.get(call.id)?.inner?.compensated ?? []);
    const uuids = keptUuidsOf(old, failed.renumbered, cut);
    const shared = sharersOf(uuids, uuids.length === 0 ? [] : await this.#reversed(failed.calls, compensatedIn), cut);
    const sharers = shared.compensated.length === 0 ? [] : [{ ...shared, kept: shared.kept.map(nameOf) }];
    return {
      compensated: failed.calls.flatMap(compensatedIn),
      sharers: [...sharers, ...children.flatMap((child) => child.sharers)],
      journals: [{ failed: run, nextId, old, records, staleSignals }, ...children.flatMap(({ journals }) => journals)],
      steps: [
        ...steps,
        ...stale.map((id): PreviewedStep => ({ path: [...parents, id], kind: 'signal', action: 'wait' })),
      ],
      obstacles: [...new Set(obstacles), ...children.flatMap((child) => child.obstacles)],
      kept: prepared.flatMap(
        ({ step, inner }) => inner?.kept ?? (isWork(step) && !step.hadNoEffect ? nameOf(step) : []),
      ),
    };
  }

  #reversed(calls: readonly Call[], compensatedIn: (call: Call) => readonly string[]): Promise<readonly Reversed[]> {
    const reversed = calls.filter((call) => compensatedIn(call).length > 0);
    return mapInBatches(reversed, async (call) => {
      const executor = call.child && (await this.#find(call.child.runId))?.task.executor;
      return { call, paths: compensatedIn(call), input: JSON.stringify(executor ?? null) };
    });
  }

  /**
   * Names the unread signals that may be about one of the `undone` calls, by message id. Only a signal that came
   * with the submission is certainly older, because the worker and the member have different clocks.
   */
  async #staleSignals(run: RunRecord, undone: readonly Call[]): Promise<ReadonlyMap<string, string>> {
    const names = new Map<string, string>();
    if (undone.length === 0) return names;
    const sinceMs = firstOf([
      run.createdMs,
      ...undone.map(({ startedMs, outcome }) => startedMs ?? outcome?.startedMs),
    ]);
    for await (const { id, atMs, body } of this.#inbox(run.executionId))
      if (body.kind === 'signal' && atMs > sinceMs) names.set(id, `unread:${body.name}`);
    return names;
  }

  async #readFailed(run: RunRecord): Promise<{ old: JournalRecord[]; failed: FailedRun }> {
    const { executionId, journalBytes = 0, retryOf, continued, state, history } = run;
    const old = await this.#read(run);
    if (old.length === 0 && (journalBytes > 0 || (retryOf !== undefined && continued === undefined)))
      throw lost(executionId);
    const last = history.at(-1);
    // A failed attempt ends its run as CANCELLED if a cancellation has come in the meantime.
    const hasFailed = last?.outcome === 'failed' && (state === 'FAILED' || last.endedMs === run.finishedMs);
    const hasThrown = hasFailed && !hasUnreadSignal(run);
    const failed = readFailedRun(old, hasThrown);
    if (mayBeHalfUndone(run, old, failed.calls, hasThrown))
      throw new NotPrepared(
        `${executionId} may have been ended while it aborted or compensated its steps, so its effects are unknown; check them, and pass fresh`,
      );
    // The function has returned, and will do so again without starting a step.
    const onlyReplays = hasUnreadSignal(run) && this.repeat.length === 0;
    if (!onlyReplays) return { old, failed };
    // It has done without the steps that were compensated, so their failures are kept.
    const calls = failed.calls.map(({ isUndone: _isUndone, ...call }) => call);
    return { old, failed: { ...failed, calls, caughtTurn: Infinity } };
  }

  /** A child that did not succeed has left no effect if it never began its work, or has undone all of it. */
  async #hasEffectLeft({ child, outcome, hadNoEffect }: Call): Promise<boolean> {
    if (child === undefined || (outcome !== undefined && outcome.error === undefined)) return true;
    const first = await this.#find(child.runId);
    if (first === null || first.continued !== undefined) return true;
    const run = await this.#afterCompensation(first);
    if (run.task.durable !== true) return !hadNoEffect && hasUsedKey(run);
    const { old, failed } = await this.#readFailed(run);
    // In a journal that 0.5.0 stored, an interrupted step has no record.
    const isInterrupted = hasStarted(run) && run.history.at(-1)?.outcome !== 'failed';
    if (isInterrupted && !old.some((record) => record.type === 'stopped' && record.cause !== 'finished')) return true;
    for (const call of failed.calls)
      if (call.isUndone !== true && mayHaveEffect(call) && (await this.#hasEffectLeft(call))) return true;
    return false;
  }

  /** A child that runs again keeps its idempotency key. A durable child also continues from its own cut. */
  async #withChild(
    step: Earlier,
    before: Earlier | undefined,
    parentId: string,
    parents: readonly string[],
  ): Promise<Prepared> {
    if (step.child === undefined || step.outcome !== undefined) return { step };
    const { runId, taskId } = step.child;
    const first = await this.#find(runId);
    if (first === null) throw lost(runId);
    const keys = (first.task.durable === true || hasUsedKey(first)) && { retryOf: first.retryOf ?? runId };
    const again = { ...step, child: { runId, taskId, ...keys } };
    const child = await this.#afterCompensation(first);
    const path = [...parents, step.id];
    if (first.continued !== undefined)
      throw new NotPrepared(
        `its child ${runId} has continued as new; to start that child again with new keys, name ${listOf([path.join(PATH_SEPARATOR)])} in repeat`,
      );
    if (child.task.durable === true)
      return { step: again, inner: await this.#plan(child, childRunId(stableScope(parentId), step.id, taskId), path) };
    // A run may be marked as durable only when it starts. If this one never did, its predecessor has the steps.
    const previous = before?.child;
    return previous === undefined || previous.runId === runId
      ? { step: again }
      : this.#withChild({ ...step, child: previous }, undefined, parentId, parents);
  }

  /** A call's `undo` does not replace the compensations of its child, which could still undo the work of a retry. */
  async #requireCompensated(calls: readonly Call[]): Promise<void> {
    const runIds = calls.flatMap(({ child, outcome }) => (child && outcome?.error ? child.runId : []));
    await mapInBatches(runIds, async (runId) => {
      const child = await this.#find(runId);
      if (child !== null) await this.#afterCompensation(child);
    });
  }

  /** Follows the retries of a child's failed compensation. */
  async #afterCompensation(child: RunRecord): Promise<RunRecord> {
    const { executionId, state } = child;
    if (!isTerminal(state))
      throw new NotPrepared(`its child ${executionId} is still ${state}; wait for it, or cancel it`);
    const nextId = resumedCompensationId(child);
    if (nextId === undefined) return child;
    const next = await this.#find(nextId);
    if (next !== null) return this.#afterCompensation(next);
    throw new NotPrepared(`the compensation of its child ${executionId} has failed; retry that child first`);
  }

  async *#inbox(executionId: string): AsyncGenerator<InboxMessage> {
    for (let after: number | undefined = 0; after !== undefined;) {
      const { messages, hasMore }: AnswerOf<'inbox'> = await this.#send(
        { type: 'read-inbox', executionId, after },
        'inbox',
      );
      yield* messages;
      after = hasMore ? messages.at(-1)?.sequence : undefined;
    }
  }

  async #find(executionId: string): Promise<RunRecord | null> {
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
    if ((await this.#find(executionId))?.createdMs !== createdMs) throw lost(executionId);
    const records = pages.flat();
    if (records.every((one) => typeof one === 'object' && one !== null && 'type' in one))
      return records as JournalRecord[];
    throw new NotPrepared(
      `the journal of ${executionId} was not written by orrery/tasks; pass fresh to start again with new keys`,
    );
  }

  /** Writes the journal, the unread signals and the signal keys of one run. */
  async #write(journal: Journal): Promise<void> {
    const { failed, nextId, records, staleSignals } = journal;
    let at = 0;
    for (const part of inAppends(records)) {
      await this.#copy(nextId, { at, records: part });
      at += part.length;
    }
    const unreadIds: string[] = [];
    for await (const message of this.#inbox(failed.executionId)) {
      if (message.body.kind !== 'signal' || staleSignals?.has(message.id) === true) continue;
      // If the run has failed for an unread signal, its retry may succeed without reading it.
      await this.#copy(nextId, { messages: [hasUnreadSignal(failed) ? notRequired(message) : message] });
      unreadIds.push(message.id);
    }
    for (const keys of signalKeysOf(failed, journal, unreadIds)) await this.#copy(nextId, keys);
  }

  async #copy(executionId: string, part: Partial<Extract<SchedulerRequest, { type: 'copy-journal' }>>): Promise<void> {
    const empty = { executionId, retryId: this.retryId, at: 0, records: [], messages: [] };
    await this.#send({ type: 'copy-journal', ...empty, ...part }, 'journal-copied');
  }

  async #send<Type extends SchedulerAnswer['type']>(request: SchedulerRequest, type: Type): Promise<AnswerOf<Type>> {
    const answer = answerOf(await this.ask(request));
    if (answer.type === type) return answer as AnswerOf<Type>;
    throw new NotPrepared('reason' in answer ? answer.reason : `unexpected response: ${answer.type}`);
  }
}

/** Whether a forced cancellation may have ended the run after it had begun to compensate. */
function mayBeHalfUndone(
  { undo, history }: RunRecord,
  records: readonly JournalRecord[],
  calls: readonly Call[],
  hasThrown: boolean,
): boolean {
  const stop = records.find((record) => record.type === 'stopped');
  // A step of this run that has failed in doubt is compensated while its function goes on.
  if (stop === undefined || stop.cause === 'finished')
    return calls.some(
      ({ outcome, startedMs, isUndone }) => outcome?.error && outcome.owesUndo && startedMs !== undefined && !isUndone,
    );
  if (stop.cause === 'failed' && !hasThrown) return true;
  if (undo !== undefined) return false;
  // A stored journal may not say which steps have an `undo`. Any step may then have one, unless the run ended by itself.
  const last = history.at(-1);
  const mayBeForced = last?.outcome !== 'cancelled' || last.detail.startsWith(CANCELLED_BY_REQUEST);
  const isUnknown = stop.cause === 'cancelled' && stop.owesUndo === undefined && mayBeForced;
  const mayOwe = (record: JournalRecord): boolean => {
    if (!('step' in record) || record.kind === 'sleep' || record.kind === 'signal') return false;
    return isUnknown || record.kind === 'undo' || 'owesUndo' in record;
  };
  return stop.owesUndo === true || records.some(mayOwe);
}

function describeObstacles({ obstacles, steps }: Plan): string {
  const waits = new Set(steps.flatMap(({ kind, path }) => (kind === 'signal' ? path.join(PATH_SEPARATOR) : [])));
  const { effects, signals } = Object.groupBy(obstacles, (name) => (waits.has(name) ? 'signals' : 'effects'));
  const late = 'came after the failure or after a compensated step';
  return [
    effects && `${listOf(effects)} ${late}, and may have had an effect that was not undone; ${NAME_IN_REPEAT}`,
    signals &&
      `${listOf(signals)} ${late}, and a signal from that time may be about work that was undone. ` +
        'Name each such signal in repeat, and send it again to the new run if it still applies. It can have the same key',
  ]
    .filter((part) => part !== undefined)
    .join('. ');
}

function describeSharers({ sharers }: Plan): string {
  const kept = listOf(sharers.flatMap((one) => one.kept));
  const compensated = listOf(sharers.flatMap((one) => one.compensated));
  return (
    `the retry would keep a value of run.uuid() for ${kept}, but the compensated ${compensated} may have used it too. ` +
    'If a service takes that uuid as a key, name the kept work in repeat to get a new uuid, or pass fresh. Otherwise name the compensated work in repeat'
  );
}

function lost(runId: string): NotPrepared {
  return new NotPrepared(`neither the store nor the archive has the steps of ${runId}`);
}
