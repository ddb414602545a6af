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
import {
  hasUsedKey,
  listOf,
  namedSteps,
  nameOf,
  resumedCompensationId,
  SAME_SIGNALS,
  SAME_VALUES,
  type PlannedStep,
} from '../../scheduler/retries/index.js';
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
import { mapInBatches } from './map-in-batches.js';
import { resultOrThrow, type AnswerOf, type AskScheduler } from './replies.js';

/* Plans and writes the journals that the retry of a durable run starts with. Requests must also cover the archive. */

export type RetryRequest = Extract<SchedulerRequest, { type: 'retry-run' }>;

/** A request that has failed throws to `orFailure` instead, because trying again may help. */
export class Refusal extends Error {}

export function reasonOf(error: unknown): string {
  if (error instanceof Refusal) return error.message;
  throw error;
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
  readonly steps: readonly PlannedStep[];
  readonly hasUndone: boolean;
  /** The ids of the calls that may have had an effect, and were not undone. */
  readonly effects: readonly string[];
  /** See `failedRunOf`. */
  readonly mayLackSteps: boolean;
}

/** A child that did not succeed. It has the `link` that it runs again with, or a `refusal` if it cannot. */
interface Child {
  readonly link?: NonNullable<Earlier['child']>;
  readonly refusal?: string;
  /** Set if it is durable. It then continues from its own cut. */
  readonly plan?: Plan | undefined;
  readonly hasEffectLeft: boolean;
}

/** Only `write` changes anything. Call the methods inside `orFailure`. They throw `Refusal`. */
export class RetryJournals {
  readonly #repeat: ReadonlySet<string>;

  constructor(
    private readonly ask: AskScheduler,
    private readonly retryId: string,
    private readonly request: RetryRequest,
  ) {
    this.#repeat = new Set(request.repeat);
  }

  async plan(run: RunRecord): Promise<Pick<Plan, 'journals' | 'steps'>> {
    const plan = await this.#plan(run, this.retryId, []);
    const unknown = [...new Set(namedSteps(this.request)).difference(new Set(plan.steps.map(nameOf)))];
    if (unknown.length > 0)
      throw new Refusal(`repeat names ${listOf(unknown)}, but the retry has no such step; a dry run lists them`);
    await this.#requireSameRetry(plan.journals[0]);
    return plan;
  }

  /** The effects that a start from the top would repeat, and the signals that it would drop. */
  async leftBy(run: RunRecord): Promise<readonly string[]> {
    const { journals, steps, effects, mayLackSteps } = await this.#plan(run, this.retryId, []);
    const unread = journals[0].messages.flatMap(({ body }) => (body.kind === 'signal' ? `unread:${body.name}` : []));
    const stale = steps.filter(({ kind, obstacle }) => kind === 'signal' && obstacle !== undefined).map(nameOf);
    return [...new Set([...effects, ...unread, ...stale, ...(mayLackSteps ? ['an interrupted step'] : [])])];
  }

  async write(journals: Plan['journals']): Promise<void> {
    // The first append is never overwritten, so it decides which request may write the rest.
    await this.#copy(this.retryId, { records: inAppends(journals[0].records)[0] ?? [] });
    await this.#requireSameRetry(journals[0]);
    await mapInBatches(journals, (journal) => this.#write(journal));
  }

  /** The journal of the run that resumes a failed compensation. */
  async resumed(run: RunRecord): Promise<Journal> {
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
    throw new Refusal(
      `an earlier request has prepared a retry that repeats ${listOf(stored.repeat ?? []) || 'no named step'}; ask for that retry, or wait an hour`,
    );
  }

  async #plan(run: RunRecord, nextId: string, parents: readonly string[]): Promise<Plan> {
    const { old, unread } = await this.#read(run);
    const failed = failedRunOf(run, old, namedSteps(this.request).length > 0);
    const isNamed = ({ id }: Pick<Call, 'id'>): boolean => this.#repeat.has(nameOf({ path: [...parents, id] }));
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
      if (refusal !== undefined) throw new Refusal(refusal);
      if (plan !== undefined) continuing.set(step.id, plan);
      return link === undefined ? step : { ...step, child: link };
    });
    const repeat = parents.length === 0 ? [...this.#repeat].toSorted() : [];
    const records = retriedJournal(old, scopeOf(run), { ...cut, steps: earlier }, repeat);
    if (parents.length > 0 && old.length > 0) records.push(...inputRecordsOf(run, records));
    const { messages, stale } = unreadSignals(run, unread, undone);
    const hasEffectLeft = (call: Call): boolean => children.get(call.id)?.hasEffectLeft ?? mayHaveEffect(call);
    const obstacles = new Map(cut.obstacles.filter(hasEffectLeft).map(({ id, cause }) => [id, cause]));
    const steps = failed.calls.flatMap((call, index): PlannedStep[] => {
      const [next, plan] = [earlier[index], continuing.get(call.id)];
      const step = { path: [...parents, call.id], kind: call.kind, obstacle: obstacles.get(call.id) };
      if (plan !== undefined) return [{ ...step, action: 'continue' }, ...plan.steps];
      const isReliedOn = isWork(call) && next?.hadNoEffect !== true;
      return wasMade(call) || mayHaveEffect(call) ? [{ ...step, action: actionOf(call, next), isReliedOn }] : [];
    });
    for (const [id, cause] of new Map(stale.values().map(({ name, obstacle }) => [name, obstacle])))
      steps.push({
        path: [...parents, id],
        kind: 'signal',
        action: 'wait',
        obstacle: isNamed({ id }) ? undefined : cause,
      });
    const journal = { failed: run, nextId, old, records, messages, staleIds: [...stale.keys()] };
    return {
      journals: [journal, ...continuing.values().flatMap((plan) => plan.journals)],
      steps,
      hasUndone: undone.length > 0 || partlyUndone.size > 0,
      effects: failed.calls
        .filter((call) => !call.isUndone && !isNamed(call) && hasEffectLeft(call))
        .map(({ id }) => id),
      mayLackSteps: failed.mayLackSteps,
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
        `its child ${runId} has continued as new; to start that child again with new keys, name ${listOf([nameOf({ path: [...path] })])} in repeat`,
      );
    const keys = (first.task.durable === true || hasUsedKey(first)) && { retryOf: first.retryOf ?? runId };
    const link = { runId, taskId, ...keys };
    if (run.task.durable === true) {
      const plan = await this.#plan(run, childRunId(stableScope(parentId), call.id, taskId), path).catch(reasonOf);
      return typeof plan === 'string'
        ? refused(plan)
        : { link: { ...link, wasDurable: true }, plan, hasEffectLeft: plan.mayLackSteps || plan.effects.length > 0 };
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
    if (!isTerminal(state)) throw new Refusal(`its child ${executionId} is still ${state}; wait for it, or cancel it`);
    const nextId = resumedCompensationId(child);
    if (nextId === undefined) return child;
    const next = await this.#compensated(await this.#find(nextId));
    if (next !== null) return next;
    throw new Refusal(`the compensation of its child ${executionId} has failed; retry that child first`);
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
    throw new Refusal(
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
    throw new Refusal('reason' in answer ? answer.reason : `unexpected response: ${answer.type}`);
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
    throw new Refusal(
      `${executionId} may have been ended while it aborted or compensated its steps, so its effects are unknown; check them, and pass fresh`,
    );
  const hasStopped = old.some((record) => record.type === 'stopped' && record.cause !== 'finished');
  const mayLackSteps = hasStarted(run) && last?.outcome !== 'failed' && !hasStopped;
  const onlyReplays = hasUnreadSignal(run) && !repeatsSteps;
  if (!onlyReplays) return { ...failed, onlyReplays, mayLackSteps };
  // It has done without the steps that were compensated. So their outcomes are kept, and owe no second compensation.
  const calls = failed.calls.map(({ isUndone, ...call }): Call => {
    if (!isUndone || call.outcome === undefined) return call;
    const { owesUndo: _owesUndo, ...outcome } = call.outcome;
    return { ...call, outcome };
  });
  return { ...failed, calls, caughtTurn: Infinity, onlyReplays, mayLackSteps };
}

function inputRecordsOf({ task: { executor } }: RunRecord, records: readonly JournalRecord[]): JournalRecord[] {
  if (executor.kind !== 'function') return [];
  const input = storedValue(executor.input, executor.inputTypes);
  return inputChanges(records, input).length === 0 ? [inputRecord(input)] : [];
}

function actionOf({ kind, undone }: Call, next: Earlier | undefined): PlannedStep['action'] {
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

function lost(runId: string): Refusal {
  return new Refusal(`neither the store nor the archive has the steps of ${runId}`);
}
