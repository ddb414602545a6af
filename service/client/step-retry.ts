import { plainEqual } from '../../protocols/store/index.js';
import {
  CANCEL_MESSAGE,
  childRunId,
  hasUnreadSignal,
  scopeOf,
  stableScope,
  type InboxMessage,
  type JournalCursor,
} from '../../scheduler/durable/index.js';
import {
  CANCELLED_BY_REQUEST,
  hasStarted,
  isTerminal,
  storedValue,
  type RunRecord,
} from '../../scheduler/model/index.js';
import { hasUsedKey, listOf, resumedCompensationId, whyUnconfirmed } from '../../scheduler/retries/index.js';
import type { SchedulerAnswer, SchedulerRequest } from '../../scheduler/requests/index.js';
import { readFailedRun, wasMade, type Call, type FailedRun } from '../journal/failed-run.js';
import { inputChanges, inputRecord } from '../journal/input-hash.js';
import { inAppends, isFailure, isWork, type Earlier, type JournalRecord, type Unread } from '../journal/records.js';
import { cutOf, mayHaveEffect, retriedJournal } from '../journal/retried-journal.js';
import {
  signalKeysOf,
  unreadSignals,
  withInbox,
  type RetriedJournal,
  type StoredJournal,
} from '../journal/retried-signals.js';
import { describeObstacles, SAME_SIGNALS, SAME_VALUES, type Obstacle } from '../journal/retry-obstacles.js';
import { mapInBatches } from './map-in-batches.js';
import { resultOrThrow, type AnswerOf, type AskScheduler } from './replies.js';
import type { PreviewedStep } from './retry-preview.js';

/* Plans and writes the journal that the retry of a durable run starts with. Its requests must also cover the archive. */

/** Joins the ids of the calls that lead to a child's step, in `repeat` and in refusals. */
const PATH_SEPARATOR = ' > ';

export type RetryRequest = Extract<SchedulerRequest, { type: 'retry-run' }>;

/** A refusal. A request that has failed throws to `orFailure` instead, because trying again may help. */
class NotPrepared extends Error {}

function reasonOf(error: unknown): string {
  if (error instanceof NotPrepared) return error.message;
  throw error;
}

/**
 * Plans the retry, and stores its journals unless this is a dry run. Resolves with its steps, or with the reason to
 * refuse it. Everything is decided before anything is written. Call this inside `orFailure`.
 */
export function prepareJournal(
  ask: AskScheduler,
  request: RetryRequest,
  { run, retryId }: AnswerOf<'journal-needed'>,
  isDryRun = false,
): Promise<readonly PreviewedStep[] | string> {
  return new JournalCopy(ask, retryId, request).prepare(run, isDryRun).catch(reasonOf);
}

type Journal = RetriedJournal & {
  readonly failed: RunRecord;
  readonly nextId: string;
  readonly messages: readonly InboxMessage[];
};

/** The retry of a run, and of the durable children that continue with it. */
interface Plan {
  /** A parent precedes its children. */
  readonly journals: readonly [Journal, ...Journal[]];
  readonly steps: readonly PreviewedStep[];
  readonly obstacles: readonly Obstacle[];
  /** The paths of the steps and children that may have had an effect, and keep their results or keys. */
  readonly kept: readonly string[];
  readonly hasUndone: boolean;
  /** False if the run never began its work, or has undone all of it. */
  readonly hasEffectLeft: boolean;
}

/** A child that did not succeed. It has the `link` that it runs again with, or a `refusal` if it cannot. */
interface Child {
  readonly link?: NonNullable<Earlier['child']>;
  readonly refusal?: string;
  /** Set if it is durable. It then continues from its own cut. */
  readonly plan?: Plan | undefined;
  readonly hasEffectLeft: boolean;
}

class JournalCopy {
  readonly #repeat: ReadonlySet<string>;
  /** The calls and unread signals in `repeat`. */
  readonly #named: ReadonlySet<string>;
  /** The names that those may have. */
  readonly #known = new Set<string>();

  constructor(
    private readonly ask: AskScheduler,
    private readonly retryId: string,
    private readonly request: RetryRequest,
  ) {
    this.#repeat = new Set(request.repeat);
    this.#named = this.#repeat.difference(new Set([SAME_VALUES, SAME_SIGNALS]));
  }

  async prepare(run: RunRecord, isDryRun: boolean): Promise<readonly PreviewedStep[]> {
    if (this.retryId === resumedCompensationId(run)) {
      await this.#write(await this.#resumed(run));
      return [];
    }
    const { journals, steps, obstacles, kept } = await this.#plan(run, this.retryId, []);
    const unknown = [...this.#named.difference(this.#known)];
    if (unknown.length > 0)
      throw new NotPrepared(`repeat names ${listOf(unknown)}, but the retry has no such step; a dry run lists them`);
    if (obstacles.length > 0) throw new NotPrepared(describeObstacles(obstacles));
    await this.#requireSameRetry(journals[0]);
    if (isDryRun) return steps;
    const unconfirmed = whyUnconfirmed({ ...this.request, repeat: [...this.#named] }, kept);
    if (unconfirmed !== undefined) throw new NotPrepared(unconfirmed);
    // The first append is never overwritten, so it decides which request may write the rest.
    await this.#copy(this.retryId, { records: inAppends(journals[0].records)[0] ?? [] });
    await this.#requireSameRetry(journals[0]);
    await mapInBatches(journals, (journal) => this.#write(journal));
    return steps;
  }

  /** The journal of the run that resumes a failed compensation. */
  async #resumed(run: RunRecord): Promise<Journal> {
    const { executionId, state, undo, resumes, finishedMs } = run;
    const source = (undo === undefined && resumes) || run;
    const { old } = await this.#read(source);
    if (old.length === 0) throw lost(source.executionId);
    await mapInBatches(readFailedRun(old, false).calls, async ({ child, outcome }) => {
      if (child && outcome?.error) await this.#compensated(await this.#find(child.runId));
    });
    const inbox = (await this.#read(run)).unread.flatMap(({ message, isOmitted }) => (isOmitted ? [] : message));
    const messages = inbox.filter(({ body }) => body.kind === 'signal');
    // The journal may only know of a failure, and the new run must not end as one if this run was cancelled.
    const body = { kind: 'cancel', reason: `${executionId} was cancelled` } as const;
    if (state === 'CANCELLED' || undo?.outcome === 'cancelled' || inbox.some(({ id }) => id === CANCEL_MESSAGE))
      messages.push({ id: CANCEL_MESSAGE, sequence: 0, atMs: finishedMs, body });
    const records = [...old, { type: 'undo-resumed', runId: this.retryId } as const];
    return { failed: run, nextId: this.retryId, old, records, messages };
  }

  /** Another request may be writing its journals, or may have failed to create its run. They must not be mixed. */
  async #requireSameRetry(journal: Journal): Promise<void> {
    const { records } = await this.#send({ type: 'read-journal', executionId: this.retryId }, 'journal');
    const stored = (records as readonly JournalRecord[]).find((record) => record.type === 'retried');
    if (stored === undefined || journal.records.some((own) => own.type === 'retried' && plainEqual(stored, own)))
      return;
    throw new NotPrepared(
      `an earlier request has prepared a retry that repeats ${listOf(stored.repeat ?? []) || 'no named step'}; ask for that retry, or wait an hour`,
    );
  }

  async #plan(run: RunRecord, nextId: string, parents: readonly string[]): Promise<Plan> {
    const { old, unread } = await this.#read(run);
    const failed = failedRunOf(run, old, this.#named.size > 0);
    const nameOf = (id: string): string => [...parents, id].join(PATH_SEPARATOR);
    const isNamed = ({ id }: Call): boolean => this.#repeat.has(nameOf(id));
    const before = new Map(old.flatMap((record) => (record.type === 'earlier' ? [[record.id, record.child]] : [])));
    const children = new Map<string, Child>();
    await mapInBatches(failed.calls, async (call) => {
      const { id, child, outcome } = call;
      if (child === undefined || isNamed(call) || (outcome && !outcome.error)) return;
      children.set(id, await this.#child({ ...call, child }, before.get(id), nextId, [...parents, id]));
    });
    const undone = failed.calls.filter((call) => isWork(call) && (call.isUndone ?? isNamed(call)));
    const partlyUndone = new Set(
      children.keys().filter((id) => children.get(id)?.plan?.hasUndone && !failed.onlyReplays),
    );
    const named = new Set(failed.calls.filter(isNamed).map(({ id }) => id));
    const [keepsValues, keepsSignals] = [this.#repeat.has(SAME_VALUES), this.#repeat.has(SAME_SIGNALS)];
    const cut = cutOf(failed, { named, partlyUndone, keepsValues, keepsSignals });
    const continuing = new Map<string, Plan>();
    const earlier = cut.steps.map((step): Earlier => {
      const { link, plan, refusal } = (step.child && !step.outcome && children.get(step.id)) || {};
      if (refusal !== undefined) throw new NotPrepared(refusal);
      if (plan !== undefined) continuing.set(step.id, plan);
      return link === undefined ? step : { ...step, child: link };
    });
    const repeat = parents.length === 0 ? [...this.#repeat].toSorted() : [];
    const records = retriedJournal(old, scopeOf(run), { ...cut, steps: earlier }, repeat);
    if (parents.length > 0 && old.length > 0) records.push(...inputRecordsOf(run, records));
    const { messages, stale } = unreadSignals(run, unread, undone);
    const causes = new Map(stale.values().map(({ name, cause }) => [name, cause]));
    const staleNames = [...causes.keys()];
    for (const id of [...failed.calls.filter(wasMade).map((call) => call.id), ...staleNames])
      this.#known.add(nameOf(id));
    const hasEffectLeft = (call: Call): boolean => children.get(call.id)?.hasEffectLeft ?? mayHaveEffect(call);
    const inner = [...continuing.values()];
    return {
      journals: [
        { failed: run, nextId, old, records, messages, staleIds: [...stale.keys()] },
        ...inner.flatMap((plan) => plan.journals),
      ],
      steps: [
        ...failed.calls.flatMap((call, index): PreviewedStep[] => {
          const plan = continuing.get(call.id);
          const action = plan ? 'continue' : actionOf(call, earlier[index]);
          return wasMade(call)
            ? [{ path: [...parents, call.id], kind: call.kind, action }, ...(plan?.steps ?? [])]
            : [];
        }),
        ...staleNames.map((id): PreviewedStep => ({ path: [...parents, id], kind: 'signal', action: 'wait' })),
      ],
      obstacles: [
        ...cut.obstacles.filter(hasEffectLeft).map(({ id, cause }) => ({ name: nameOf(id), cause })),
        ...causes.entries().map(([id, cause]) => ({ name: nameOf(id), cause })),
        ...inner.flatMap((plan) => plan.obstacles),
      ].filter(({ name }) => !this.#repeat.has(name)),
      kept: earlier.flatMap(
        (step) => continuing.get(step.id)?.kept ?? (isWork(step) && !step.hadNoEffect ? nameOf(step.id) : []),
      ),
      hasUndone: undone.length > 0 || partlyUndone.size > 0,
      hasEffectLeft:
        failed.mayLackSteps || failed.calls.some((call) => !call.isUndone && !isNamed(call) && hasEffectLeft(call)),
    };
  }

  /** @param previous The child that the same call had in an earlier run. */
  async #child(
    call: Call & Required<Pick<Call, 'child'>>,
    previous: Call['child'],
    parentId: string,
    path: readonly string[],
  ): Promise<Child> {
    const { runId, taskId } = call.child;
    const first = await this.#find(runId);
    // A call's `undo` does not replace the compensations of its child, which could still undo the work of a retry.
    const run = await this.#compensated(first);
    const refused = (refusal: string): Child => ({ refusal, hasEffectLeft: true });
    if (first === null || run === null) return refused(lost(runId).message);
    if (first.continued !== undefined)
      return refused(
        `its child ${runId} has continued as new; to start that child again with new keys, name ${listOf([path.join(PATH_SEPARATOR)])} in repeat`,
      );
    const keys = (first.task.durable === true || hasUsedKey(first)) && { retryOf: first.retryOf ?? runId };
    const link = { runId, taskId, ...keys };
    if (run.task.durable === true) {
      const plan = await this.#plan(run, childRunId(stableScope(parentId), call.id, taskId), path).catch(reasonOf);
      return typeof plan === 'string'
        ? refused(plan)
        : { link: { ...link, wasDurable: true }, plan, hasEffectLeft: plan.hasEffectLeft };
    }
    // A run may be marked as durable only when it starts. If this one never did, its predecessor has the steps.
    const isFirst = previous === undefined || previous.runId === runId;
    const source = isFirst ? { link } : await this.#child({ ...call, child: previous }, undefined, parentId, path);
    return { ...source, hasEffectLeft: !call.hadNoEffect && hasUsedKey(run) };
  }

  /** Follows the retries of a child's failed compensation. */
  async #compensated(child: RunRecord | null): Promise<RunRecord | null> {
    if (child === null) return null;
    const { executionId, state } = child;
    if (!isTerminal(state))
      throw new NotPrepared(`its child ${executionId} is still ${state}; wait for it, or cancel it`);
    const nextId = resumedCompensationId(child);
    if (nextId === undefined) return child;
    const next = await this.#compensated(await this.#find(nextId));
    if (next !== null) return next;
    throw new NotPrepared(`the compensation of its child ${executionId} has failed; retry that child first`);
  }

  async #inbox(executionId: string): Promise<InboxMessage[]> {
    const all: InboxMessage[] = [];
    for (;;) {
      const after = all.at(-1)?.sequence ?? 0;
      const { messages, hasMore } = await this.#send({ type: 'read-inbox', executionId, after }, 'inbox');
      all.push(...messages);
      if (!hasMore || messages.length === 0) return all;
    }
  }

  async #find(executionId: string): Promise<RunRecord | null> {
    return (await this.#send({ type: 'show', executionId }, 'shown')).execution;
  }

  async #read({ executionId, createdMs }: Pick<RunRecord, 'executionId' | 'createdMs'>): Promise<StoredJournal> {
    // The inbox comes first. If the run leaves the store meanwhile, the archive's journal has its unread signals.
    const inbox = await this.#inbox(executionId);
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
      return withInbox(records as (JournalRecord | Unread)[], inbox);
    throw new NotPrepared(
      `the journal of ${executionId} was not written by orrery/tasks; pass fresh to start again with new keys`,
    );
  }

  /** Writes the journal, the unread signals and the signal keys of one run. */
  async #write(journal: Journal): Promise<void> {
    const { failed, nextId, records, messages } = journal;
    let at = 0;
    for (const part of inAppends(records)) {
      await this.#copy(nextId, { at, records: part });
      at += part.length;
    }
    for (const message of messages) await this.#copy(nextId, { messages: [message] });
    const unreadIds = messages.map(({ id }) => id);
    for (const keys of signalKeysOf(failed, journal, unreadIds)) await this.#copy(nextId, keys);
  }

  async #copy(executionId: string, part: Partial<Extract<SchedulerRequest, { type: 'copy-journal' }>>): Promise<void> {
    const empty = { executionId, retryId: this.retryId, at: 0, records: [], messages: [] };
    await this.#send({ type: 'copy-journal', ...empty, ...part }, 'journal-copied');
  }

  /** No request of this file creates the retry. So after a failure, the retry has certainly not happened. */
  async #send<Type extends SchedulerAnswer['type']>(request: SchedulerRequest, type: Type): Promise<AnswerOf<Type>> {
    const reply = await this.ask(request);
    const answer = resultOrThrow(reply.ok ? reply : { ...reply, mayHaveHappened: false });
    if (answer.type === type) return answer as AnswerOf<Type>;
    throw new NotPrepared('reason' in answer ? answer.reason : `unexpected response: ${answer.type}`);
  }
}

/**
 * `onlyReplays` means that the function has returned, and will do so again without starting a step.
 * `mayLackSteps` means that it was interrupted. In a journal that 0.5.0 stored, an interrupted step has no record.
 */
function failedRunOf(
  run: RunRecord,
  old: readonly JournalRecord[],
  repeatsSteps: boolean,
): FailedRun & { readonly onlyReplays: boolean; readonly mayLackSteps: boolean } {
  const { executionId, journalBytes = 0, retryOf, continued, state, history } = run;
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
  const hasStopped = old.some((record) => record.type === 'stopped' && record.cause !== 'finished');
  const mayLackSteps = hasStarted(run) && last?.outcome !== 'failed' && !hasStopped;
  const onlyReplays = hasUnreadSignal(run) && !repeatsSteps;
  if (!onlyReplays) return { ...failed, onlyReplays, mayLackSteps };
  // It has done without the steps that were compensated, so their failures are kept.
  const calls = failed.calls.map(({ isUndone: _isUndone, ...call }) => call);
  return { ...failed, calls, caughtTurn: Infinity, onlyReplays, mayLackSteps };
}

function inputRecordsOf({ task: { executor } }: RunRecord, records: readonly JournalRecord[]): JournalRecord[] {
  if (executor.kind !== 'function') return [];
  const input = storedValue(executor.input, executor.inputTypes);
  return inputChanges(records, input).length === 0 ? [inputRecord(input)] : [];
}

function actionOf({ kind, undone }: Call, next: Earlier | undefined): PreviewedStep['action'] {
  if (next?.outcome !== undefined) return isFailure(next.outcome) ? 'keep-failure' : 'keep';
  if (kind === 'sleep' || kind === 'signal') return 'wait';
  return next?.undone === undone ? 'repeat' : 'repeat-with-new-key';
}

/** Whether a forced cancellation may have ended the run after it had begun to compensate. */
function mayBeHalfUndone(
  { undo, history, state }: RunRecord,
  records: readonly JournalRecord[],
  calls: readonly Call[],
  hasThrown: boolean,
): boolean {
  const stop = records.find((record) => record.type === 'stopped');
  if (stop?.cause === 'finished' && stop.owesUndo === true && state === 'CANCELLED' && undo === undefined) return true;
  // A step of this run that has failed in doubt is compensated while its function goes on.
  if (stop === undefined || stop.cause === 'finished')
    return calls.some(
      ({ outcome, startedMs, isUndone }) => outcome?.error && outcome.owesUndo && startedMs !== undefined && !isUndone,
    );
  if (stop.cause === 'failed' && !hasThrown) return true;
  if (undo !== undefined || stop.keepsEffects === true) return false;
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

function lost(runId: string): NotPrepared {
  return new NotPrepared(`neither the store nor the archive has the steps of ${runId}`);
}
