import { plainEqual } from '../../protocols/store/index.js';
import {
  CANCEL_MESSAGE,
  childRunId,
  hasUnreadSignal,
  scopeOf,
  stableScope,
  type JournalCursor,
} from '../../scheduler/durable/index.js';
import {
  CANCELLED_BY_REQUEST,
  hasKeptEffects,
  hasLooseEnds,
  hasStarted,
  isTerminal,
  storedValue,
  type RunRecord,
} from '../../scheduler/model/index.js';
import {
  hasUsedKey,
  KEEP_OTHERS,
  listOf,
  namedSteps,
  nameOf,
  OR_FRESH,
  resumedCompensationId,
  SAME_SIGNALS,
  SAME_VALUES,
  type PlannedStep,
} from '../../scheduler/retries/index.js';
import type { SchedulerAnswer, SchedulerRequest } from '../../scheduler/requests/index.js';
import { readFailedRun, wasMade, withHarmlessMarks, type Call, type FailedRun } from '../journal/failed-run.js';
import { inputChanges, inputRecord } from '../journal/input-hash.js';
import { uncoveredEffectsOf } from '../journal/recorded-values.js';
import {
  inAppends,
  isFailure,
  isWork,
  type Earlier,
  type JournalRecord,
  type Stopped,
  type Unread,
} from '../journal/records.js';
import { cutOf, isReversedChild, mayHaveEffect, retriedJournal } from '../journal/retried-journal.js';
import { hasContinued, signalKeysOf, unreadSignals, type RetriedJournal } from '../journal/retried-signals.js';
import { mapInBatches } from './map-in-batches.js';
import { readWholeInbox, resultOrThrow, type AnswerOf, type AskScheduler } from './replies.js';

/* Plans and writes the journals that the retry of a durable run starts with. Requests must also cover the archive. */

export type RetryRequest = Extract<SchedulerRequest, { type: 'retry-run' }>;

/** A request that has failed throws to `orFailure` instead, because trying again may help. */
export class Refusal extends Error {}

export function reasonOf(error: unknown): string {
  if (error instanceof Refusal) return error.message;
  throw error;
}

const MAY_REUSE_VALUE = `the input may have a random value from before continueAsNew. If no service takes it as the key of the undone work, add "${SAME_VALUES}" to repeat. Otherwise pass a new input`;

/** The retry of a run, and of the durable children that continue with it. */
interface Plan {
  /** A parent precedes its children. */
  readonly journals: readonly [RetriedJournal, ...RetriedJournal[]];
  readonly steps: readonly PlannedStep[];
  /** See `whyRefused`. */
  readonly doubts: readonly string[];
  readonly hasUndone: boolean;
  /** The names of the effects that a start from the top would repeat, and of the signals that it would drop. */
  readonly effects: readonly string[];
}

/** A child that may run again with its `link`, unless it has a `refusal`. Only a durable one has a whole plan. */
type Child = Partial<Plan> & Pick<Plan, 'effects'> & { readonly link?: Call['child']; readonly refusal?: string };

/** Only `write` changes anything. Call the methods inside `orFailure`. They throw `Refusal`. */
export class RetryJournals {
  constructor(
    private readonly ask: AskScheduler,
    private readonly retryId: string,
    private readonly request: RetryRequest,
  ) {}

  /** @param parents The ids of the calls that lead to `run`. */
  async plan(run: RunRecord, nextId = this.retryId, parents: readonly string[] = []): Promise<Plan> {
    const { repeat = [], keepOthers } = this.request;
    const { old, unread } = await this.#read(run);
    const isNamed = (id: string): boolean => repeat.includes(nameOf({ path: [...parents, id] }));
    const { doubts, onlyReplays, mayLackSteps, ...read } = failedRunOf(run, old, namedSteps(this.request).length > 0);
    const named = read.calls.map((call) => (isNamed(call.id) ? asNamed(call) : call));
    const before = new Map(old.flatMap((record) => (record.type === 'earlier' ? [[record.id, record.child]] : [])));
    const childOf = (call: Call): Promise<Child> =>
      this.#child(call, before.get(call.id), nextId, [...parents, call.id]);
    const unfinished = named.filter(({ id, child, outcome }) => child && !isNamed(id) && (!outcome || outcome.error));
    const children = new Map(await mapInBatches(unfinished, async (call) => [call.id, await childOf(call)] as const));
    const isUndoneElsewhere = named.some(({ id }) => isNamed(id)) || children.values().some((child) => child.hasUndone);
    const calls = onlyReplays || isUndoneElsewhere ? named : withHarmlessMarks(named);
    const cut = cutOf({ ...read, calls }, this.request, onlyReplays ? undefined : children);
    const undone = calls.filter((call) => isWork(call) && call.isUndone);
    const uncovered = undone.filter((call) => !isNamed(call.id) && mayOutlastUndo(call)).map(({ id }) => id);
    const hasUndone = undone.length > 0 || (!onlyReplays && children.values().some((child) => child.hasUndone));
    const doubtsSignals = hasUndone && !repeat.includes(SAME_SIGNALS);
    const planned = await mapInBatches([...calls.entries()], async ([index, call]) => {
      const next = cut.steps[index] as Earlier;
      const child = next.child && !next.outcome ? (children.get(call.id) ?? (await childOf(call))) : undefined;
      if (child?.refusal !== undefined) throw new Refusal(child.refusal);
      const keepsSignal = doubtsSignals && next.outcome !== undefined && (await this.#hasTakenSignal(call));
      const obstacle = uncovered.includes(call.id)
        ? 'childEffects'
        : (cut.effects.get(call.id) ?? (keepsSignal ? 'earlySignal' : undefined));
      const step = { path: [...parents, call.id], kind: call.kind, obstacle };
      const own: PlannedStep = child?.steps
        ? { ...step, action: 'continue' }
        : {
            ...step,
            action: actionOf(call, next),
            isReliedOn: isWork(call) && !call.isHarmless && next.hadNoEffect !== true,
          };
      const steps = wasMade(call) || mayHaveEffect(call) ? [own, ...(child?.steps ?? [])] : [];
      return { ...child, next: child?.link ? { ...next, child: child.link } : next, steps };
    });
    const choices = parents.length > 0 ? [] : [...new Set(repeat)].sort().concat(keepOthers ? 'keepOthers' : []);
    const records = retriedJournal(old, scopeOf(run), { ...cut, steps: planned.map(({ next }) => next) }, choices);
    if (parents.length > 0 && old.length > 0) records.push(...inputRecordsOf(run, records));
    const { messages, stale } = unreadSignals(run, unread, [...undone, ...calls.filter(isReversedChild)]);
    const isContinued = hasContinued(run, old);
    const mayHaveRead = isContinued && run.past?.hasSignals !== false;
    const signal = mayHaveRead ? 'a signal from before continueAsNew' : messages.length > 0 && 'an unread signal';
    const mayBeRefunded = `the undone work may have reversed a payment that ${signal} has reported. If it has not, ${KEEP_OTHERS}. Or ${OR_FRESH}`;
    if (doubtsSignals && !onlyReplays && signal) doubts.push(mayBeRefunded);
    if (hasUndone && !onlyReplays && isContinued && run.past?.hasValues === true && !repeat.includes(SAME_VALUES))
      doubts.push(MAY_REUSE_VALUE);
    const waits = [...new Map(stale.map((one) => [unreadName(one), one]))].map(([id, { isOmitted }]): PlannedStep => {
      const obstacle = isOmitted ? 'omittedSignal' : 'signal';
      return { path: [...parents, id], kind: 'signal', action: 'wait', ...(!isNamed(id) && { obstacle }) };
    });
    return {
      journals: [
        { failed: run, nextId, old, records, messages, stale },
        ...planned.flatMap((one) => one.journals ?? []),
      ],
      steps: [...planned.flatMap(({ steps }) => steps), ...waits],
      doubts: [...doubts, ...planned.flatMap((one) => one.doubts ?? [])],
      hasUndone,
      effects: [
        ...cut.effects.keys(),
        ...uncovered,
        ...new Set(unread.flatMap((one) => unreadName(one) || [])),
        ...(mayLackSteps ? ['an interrupted step'] : []),
        ...(isContinued ? ['the steps before continueAsNew'] : []),
      ],
    };
  }

  async write(journals: Plan['journals']): Promise<void> {
    await this.#requireSameRetry(journals[0]);
    // The first append is never overwritten, so it decides which request may write the rest.
    await this.#copy(this.retryId, { records: inAppends(journals[0].records)[0] ?? [] });
    await this.#requireSameRetry(journals[0]);
    await mapInBatches(journals, (journal) => this.#write(journal));
  }

  /** The journal of the run that resumes a failed compensation. */
  async resumed(run: RunRecord): Promise<RetriedJournal & { readonly outlasting: readonly string[] }> {
    const { executionId, state, undo, resumes, finishedMs } = run;
    const source = (undo === undefined && resumes) || run;
    const { old } = await this.#read(source);
    if (old.length === 0) throw lost(source.executionId);
    const { calls } = readFailedRun(old, false);
    const outlasting = calls.filter(({ outcome, isUndone }) => outcome?.isStillRunning && isUndone).map(({ id }) => id);
    const failed = calls.flatMap(({ child, outcome }) => (outcome?.error && child) || []);
    await mapInBatches(failed, async ({ runId }) => this.#compensated(await this.#find(runId)));
    const inbox = (await this.#read(run)).unread.flatMap(({ message, isOmitted }) => (isOmitted ? [] : message));
    const messages = inbox.filter(({ body }) => body.kind === 'signal');
    // The journal may only know of a failure, and the new run must not end as one if this run was cancelled.
    const body = { kind: 'cancel', reason: `${executionId} was cancelled` } as const;
    if (state === 'CANCELLED' || undo?.outcome === 'cancelled' || inbox.some(({ id }) => id === CANCEL_MESSAGE))
      messages.push({ id: CANCEL_MESSAGE, sequence: 0, atMs: finishedMs, body });
    const records = [...old, { type: 'undo-resumed', runId: this.retryId } as const];
    return { failed: run, nextId: this.retryId, old, records, messages, outlasting };
  }

  /** Another request may be writing its journals, or may have failed to create its run. They must not be mixed. */
  async #requireSameRetry(journal: RetriedJournal): Promise<void> {
    const { records } = await this.#send({ type: 'read-journal', executionId: this.retryId }, 'journal');
    const stored = (records as readonly JournalRecord[]).find((record) => record.type === 'retried');
    if (stored === undefined || journal.records.some((own) => own.type === 'retried' && plainEqual(stored, own)))
      return;
    throw new Refusal(
      `an earlier request has prepared a retry with ${listOf(stored.repeat ?? []) || 'no options'}; ask for that retry, or wait an hour`,
    );
  }

  /** @param previous The child that the same call had in an earlier run. */
  async #child(call: Call, previous: Call['child'], parentId: string, path: string[]): Promise<Child> {
    const { runId = '', taskId = '' } = call.child ?? {};
    const first = await this.#find(runId);
    // A call's `undo` does not replace the compensations of its child, which could still undo the work of a retry.
    const run = await this.#compensated(first);
    const refused = (refusal: string): Child => ({ refusal, effects: [call.id] });
    if (first === null || run === null) return refused(lost(runId).message);
    if (first.continued !== undefined)
      return refused(
        `its child ${runId} has continued as new; to repeat all its effects with new keys, name ${listOf([nameOf({ path })])} in repeat`,
      );
    const keys = (first.task.durable === true || hasUsedKey(first)) && { retryOf: first.retryOf ?? runId };
    const link = { runId, taskId, ...keys };
    if (run.task.durable === true) {
      const repeat = [...new Set([...(this.request.repeat ?? []), ...(call.child?.repeat ?? [])])];
      const journals = new RetryJournals(this.ask, this.retryId, { ...this.request, repeat });
      const plan = await journals.plan(run, childRunId(stableScope(parentId), call.id, taskId), path).catch(reasonOf);
      const own = repeat.filter((name) => name.startsWith(nameOf({ path: [...path, ''] }))).sort();
      if (typeof plan === 'string') return refused(plan);
      return { ...plan, link: { ...link, wasDurable: true, ...(own.length > 0 && { repeat: own }) } };
    }
    // A run may be marked as durable only when it starts. If this one never did, its predecessor has the steps.
    const isFirst = previous === undefined || previous.runId === runId;
    const source = isFirst ? { link } : await this.#child({ ...call, child: previous }, undefined, parentId, path);
    return { ...source, effects: !call.hadNoEffect && hasUsedKey(run) ? [call.id] : [] };
  }

  /** Whether a child that has succeeded, or one of its descendants, may have read a signal, such as that of a payment. */
  async #hasTakenSignal({ child, outcome }: Call): Promise<boolean> {
    const run = child && outcome?.error === undefined ? await this.#find(child.runId) : null;
    if (run?.task.durable !== true) return false;
    if (run.continued !== undefined) return true;
    const { calls } = readFailedRun((await this.#read(run)).old, false);
    if (calls.some((call) => call.kind === 'signal' && mayHaveEffect(call))) return true;
    return (await mapInBatches(calls, (call) => this.#hasTakenSignal(call))).includes(true);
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

  async #find(executionId: string): Promise<RunRecord | null> {
    return (await this.#send({ type: 'show', executionId }, 'shown')).execution;
  }

  async #read(run: Pick<RunRecord, 'executionId' | 'createdMs'>): Promise<{ old: JournalRecord[]; unread: Unread[] }> {
    const { executionId, createdMs } = run;
    // The inbox comes first. If the run leaves the store meanwhile, the archive's journal has its unread signals.
    const inbox = await readWholeInbox((request) => this.#send(request, 'inbox'), executionId);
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
    if (!pages.flat().every((one) => typeof one === 'object' && one !== null && 'type' in one))
      throw new Refusal(`the journal of ${executionId} was not written by orrery/tasks; you can only ${OR_FRESH}`);
    const records = pages.flat() as (JournalRecord | Unread)[];
    // The store can keep an inbox longer than its journal, so a message may be in both.
    const unread = new Map(records.filter((one) => one.type === 'unread').map((one) => [one.message.id, one]));
    for (const message of inbox) unread.set(message.id, { type: 'unread', message });
    return { old: records.filter((one) => one.type !== 'unread'), unread: [...unread.values()] };
  }

  /** Writes the journal, the unread signals and the signal keys of one run. */
  async #write(journal: RetriedJournal): Promise<void> {
    const { nextId, records, messages } = journal;
    let at = 0;
    for (const part of inAppends(records)) {
      await this.#copy(nextId, { at, records: part });
      at += part.length;
    }
    for (const message of messages) await this.#copy(nextId, { messages: [message] });
    for (const keys of signalKeysOf(journal)) await this.#copy(nextId, keys);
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
): FailedRun & { readonly doubts: string[]; readonly onlyReplays: boolean; readonly mayLackSteps: boolean } {
  const { executionId, journalBytes = 0, retryOf, continued, state, history } = run;
  if (old.length === 0 && (journalBytes > 0 || (retryOf !== undefined && continued === undefined)))
    throw lost(executionId);
  const last = history.at(-1);
  // A failed attempt ends its run as CANCELLED if a cancellation has come in the meantime.
  const hasFailed = last?.outcome === 'failed' && (state === 'FAILED' || last.endedMs === run.finishedMs);
  const hasThrown = hasFailed && !hasUnreadSignal(run);
  const failed = readFailedRun(old, hasThrown);
  const stop = old.find((record) => record.type === 'stopped');
  const isHalfUndone = mayBeHalfUndone(run, stop, failed.calls, hasThrown);
  const doubts = [];
  if (isHalfUndone)
    doubts.push(
      `${executionId} may have been ended while it aborted or compensated its steps, so its effects are unknown. Name each reversed step in \`repeat\`, and ${KEEP_OTHERS}`,
    );
  if (hasUnreadSignal(run)) doubts.push(`${executionId} has not read a signal. Handle it, and ${KEEP_OTHERS}`);
  const mayLackSteps =
    isHalfUndone || (hasStarted(run) && last?.outcome !== 'failed' && (stop?.cause ?? 'finished') === 'finished');
  const onlyReplays = hasUnreadSignal(run) && !repeatsSteps;
  if (!onlyReplays) return { ...failed, doubts, onlyReplays, mayLackSteps };
  // It has done without the steps that were compensated. So their outcomes are kept, and owe no second compensation.
  const calls = failed.calls.map(({ isUndone, ...call }): Call => {
    if (!isUndone || call.outcome === undefined) return call;
    const { owesUndo: _owesUndo, ...outcome } = call.outcome;
    return { ...call, outcome };
  });
  return { ...failed, calls, caughtTurn: Infinity, doubts, onlyReplays, mayLackSteps };
}

function asNamed(call: Call): Call {
  return { isUndone: 'named', ...call, isNamed: true };
}

/** Whether a child has left something that the `undo` of its call may not have reversed. */
function mayOutlastUndo({ kind, outcome }: Call): boolean {
  if (kind !== 'call' || outcome === undefined) return false;
  return uncoveredEffectsOf(outcome).length > 0 || hasLooseEnds(outcome.error?.message ?? '');
}

function inputRecordsOf({ task: { executor } }: RunRecord, records: readonly JournalRecord[]): JournalRecord[] {
  if (executor.kind !== 'function') return [];
  const input = storedValue(executor.input, executor.inputTypes);
  return inputChanges(records, input).length === 0 ? [inputRecord(input)] : [];
}

/** Empty for a cancellation. */
function unreadName({ message: { body } }: Unread): string {
  return body.kind === 'signal' ? `unread:${body.name}` : '';
}

function actionOf({ kind, undone }: Call, next: Earlier): PlannedStep['action'] {
  if (next.outcome !== undefined) return isFailure(next.outcome) ? 'keep-failure' : 'keep';
  if (kind === 'sleep' || kind === 'signal') return 'wait';
  return next.undone === undone ? 'repeat' : 'repeat-with-new-key';
}

/** Whether a forced cancellation may have ended the run after it had begun to compensate. */
function mayBeHalfUndone(
  run: RunRecord,
  stop: Stopped | undefined,
  calls: readonly Call[],
  hasThrown: boolean,
): boolean {
  if (stop?.cause === 'failed' && !hasThrown) return true;
  const hasDecidedToKeep = stop?.keepsEffects === true || (hasKeptEffects(run) && run.leftEffects?.wasForced !== true);
  if (run.undo !== undefined || hasDecidedToKeep) return false;
  const owing = calls.filter(
    ({ outcome, startedMs, isUndone }) => outcome?.owesUndo && startedMs !== undefined && !isUndone,
  );
  // While its function goes on, a run compensates the steps that have failed in doubt. Then come the losers of races.
  if (stop === undefined || stop.cause === 'finished')
    return owing.some(({ outcome }) => outcome?.error) || (stop?.owesUndo === true && run.state === 'CANCELLED');
  // A stored journal may not say which steps have an `undo`. Any step may then have one, unless the run ended by itself.
  const last = run.history.at(-1);
  const mayBeForced = last?.outcome !== 'cancelled' || last.detail.startsWith(CANCELLED_BY_REQUEST);
  if (stop.cause === 'cancelled' && stop.owesUndo === undefined && mayBeForced) return calls.some(isWork);
  return stop.owesUndo === true || owing.length > 0;
}

function lost(runId: string): Refusal {
  return new Refusal(`neither the store nor the archive has the steps of ${runId}`);
}
