import type { Operation } from '../../../protocols/coordinator/index.js';
import { readStore, transact, type Completed } from '../../../protocols/recipes/client/client.js';
import { transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { isSubmissionKey, KEY_FORM } from '../../model/limits.js';
import { hasReusableKey } from '../../model/task.js';
import { FORGET_MAX, LIST_LIMIT, type RequestOf } from '../../requests/messages.js';
import { callerOf, reject, respond } from '../../requests/responses.js';
import { lastPartOf, outboxKey, outboxRowKey } from '../../store/keys.js';
import { foundIn, isAbsent, isUnchanged, put } from '../../store/operations.js';
import { entriesIn } from '../../store/pages.js';
import type { CreateContinuation, OutboxContinuation, OutboxEpoch } from '../continuations.js';
import type { ApiContext, ApiState } from '../state.js';
import { needsDispatcher } from '../needs-dispatcher.js';
import { accept, createQueued } from './create.js';

/*
 * Each row of an application's outbox table gets a marker, which is written with the row's run and outlives it. A relay
 * removes the marker after it has deleted the row, and every removal changes the outbox's epoch. A submission must carry
 * an epoch that the relay got before it read the row. So a second submission of a row either finds the marker or has an
 * outdated epoch. See docs/decisions/0049.
 */

/** Returns true, and responds, if the request is invalid or the cluster cannot store markers. */
function isRefused(context: ApiContext, state: ApiState, outbox: string, error?: string): boolean {
  const caller = callerOf(context);
  const idError = isSubmissionKey(outbox) ? undefined : `outbox: use ${KEY_FORM}`;
  const reason = state.options.assigns ? (idError ?? error) : needsDispatcher('an outbox');
  if (reason === undefined) return false;
  reject(context, caller, reason);
  return true;
}

/** Returns true, and responds, if the row cannot be submitted. */
export function isRowRefused(context: ApiContext, state: ApiState, { outbox, task }: RequestOf<'submit-row'>): boolean {
  const isOneRun = task.schedule.kind !== 'cron' && !hasReusableKey(task);
  const error = isOneRun
    ? undefined
    : 'an outbox row cannot have a cron schedule or a reusable key (debounceMs, dedupeForMs or dedupeWhileOpen, also from its handler); use submit instead';
  return isRefused(context, state, outbox, error);
}

export function createFromRow(
  context: ApiContext,
  state: ApiState,
  submission: CreateContinuation,
  { outbox, epoch }: OutboxEpoch,
): void {
  const marker = outboxRowKey(outbox, submission.submissionId);
  const compare = [isUnchanged(outboxKey(outbox), epoch), isAbsent(marker)];
  createQueued(context, state, submission, { compare, then: [put(marker, {})] });
}

/**
 * Continues after `createFromRow` has failed its comparisons. A row whose dedupe key matched an existing run gets a
 * marker too. Otherwise a late copy of the request could create a run once that key has been forgotten.
 */
export function rowConflicted(
  context: ApiContext,
  { store }: ApiState,
  submission: CreateContinuation,
  { outbox }: OutboxEpoch,
  hasRun: boolean,
): void {
  const marker = outboxRowKey(outbox, submission.submissionId);
  const transaction = { compare: [isAbsent(marker)], then: hasRun ? [put(marker, {})] : [], else: [] };
  const continuation = { kind: 'outbox', step: 'mark', replyTo: submission.replyTo, submission, hasRun } as const;
  transactTogether(context, store, 'duplicates', transaction, continuation);
}

export function listOutboxRows(context: ApiContext, state: ApiState, request: RequestOf<'outbox-rows'>): void {
  const { outbox, after } = request;
  const error = after === undefined || isSubmissionKey(after) ? undefined : `after: use ${KEY_FORM}`;
  if (isRefused(context, state, outbox, error)) return;
  const prefix = outboxRowKey(outbox, '');
  const from = after === undefined ? prefix : `${outboxRowKey(outbox, after)}\0`;
  const reads: Operation[] = [
    { kind: 'range', prefix, limit: LIST_LIMIT, from },
    { kind: 'get', key: outboxKey(outbox) },
  ];
  readStore(context, state.store, reads, { kind: 'outbox', step: 'list', ...callerOf(context) });
}

export function forgetOutboxRows(context: ApiContext, state: ApiState, request: RequestOf<'forget-rows'>): void {
  const { outbox, rows } = request;
  const isValid = rows.length <= FORGET_MAX && rows.every(isSubmissionKey);
  const error = isValid ? undefined : `rows: give at most ${FORGET_MAX} ids, each of ${KEY_FORM}`;
  if (isRefused(context, state, outbox, error)) return;
  const deletes = [...new Set(rows)].map((row): Operation => ({ kind: 'delete', key: outboxRowKey(outbox, row) }));
  const transaction = { compare: [], then: [...deletes, put(outboxKey(outbox), {})], else: [] };
  transact(context, state.store, transaction, { kind: 'outbox', step: 'forget', ...callerOf(context) });
}

export function outboxSettled(context: ApiContext, state: ApiState, settled: Completed<OutboxContinuation>): void {
  const { continuation, results } = settled;
  if (continuation.step === 'mark') {
    const { submission, hasRun } = continuation;
    const hadMarker = settled.kind === 'lost';
    if (hasRun || hadMarker) return accept(context, state, submission, submission.execution.executionId, true);
    return respond(context, continuation, { type: 'epoch-outdated' });
  }
  if (continuation.step === 'forget') return respond(context, continuation, { type: 'rows-forgotten' });
  const { entries, more } = entriesIn(results.slice(0, 1));
  const rows = entries.map(({ key }) => lastPartOf(key));
  const next = more ? rows.at(-1) : undefined;
  const epoch = foundIn(results[1]!)?.modRevision ?? 0;
  respond(context, continuation, { type: 'outbox-rows', epoch, rows, ...(next !== undefined && { next }) });
}
