import type { KeyValue, Operation, OperationResult } from '../../protocols/coordinator/index.js';
import { t } from '../../runtime/schema/schema.js';
import { resubmissionId } from '../model/run/ids.js';
import { decode, type RunRecord } from '../model/run/records.js';
import { taskDefinitionType } from '../model/task.js';
import { hashOf } from '../model/user-key.js';
import { signalType } from '../requests/durable.js';
import type { SchedulerRequest } from '../requests/messages.js';
import { CANCEL_MESSAGE, messageIn, readInbox } from '../store/inbox.js';
import { inboxKey, submissionsPrefix } from '../store/keys.js';
import { foundIn } from '../store/operations.js';

/*
 * A run can end before it has read a signal. If that signal came with a submission whose key is free again, the
 * conductor repeats the submission, as if it had arrived a moment later. Any other unread signal is reported.
 */

/** A submission that has only signalled an existing run. */
const joinedSubmissionType = t.object({ task: taskDefinitionType, signal: signalType });

/** What to do next about the messages of a run that has ended. */
type NextAction =
  /** Without `request`, the submission under `key` is only deleted. */
  | { readonly kind: 'resubmit'; readonly key: string; readonly request?: SchedulerRequest }
  | { readonly kind: 'read-more'; readonly after: number }
  | { readonly kind: 'report'; readonly names: readonly string[] };

export function readUnread(runId: string, after: number): readonly Operation[] {
  return [
    { kind: 'range', prefix: submissionsPrefix(runId), limit: 1, sort: { by: 'create', order: 'ascending' } },
    { kind: 'get', key: inboxKey(runId, CANCEL_MESSAGE), keysOnly: true },
    readInbox(runId, after),
  ];
}

/** Interprets the results of `readUnread`. */
export function nextAction(
  run: RunRecord | undefined,
  [joined, cancel, inbox]: readonly OperationResult[],
): NextAction {
  const [entry] = entriesIn(joined);
  if (entry !== undefined) {
    const { key, createRevision } = entry;
    const submission = decode(joinedSubmissionType, entry)?.value;
    // A cancellation also applies to the signals that came before it.
    const isCancelled = run?.state === 'CANCELLED' && createRevision < (foundIn(cancel!)?.createRevision ?? Infinity);
    if (submission === undefined || isCancelled) return { kind: 'resubmit', key };
    const submissionId = resubmissionId(hashOf(key));
    // A producer need not know that the function is durable. Without the mark, a lost first attempt could fail the new run.
    const task = run?.task.durable === true ? { ...submission.task, durable: true } : submission.task;
    const request = { type: 'submit', submissionId, keepsSchedule: true, task, signal: submission.signal } as const;
    return { kind: 'resubmit', key, request };
  }
  const entries = entriesIn(inbox);
  const names = entries
    .map((one) => messageIn(one)?.body)
    .flatMap((body) => (body?.kind === 'signal' ? body.name : []));
  if (names.length > 0 || inbox?.kind !== 'range' || !inbox.more) return { kind: 'report', names: [...new Set(names)] };
  return { kind: 'read-more', after: entries.at(-1)!.createRevision };
}

export function entriesIn(result: OperationResult | undefined): readonly KeyValue[] {
  return result?.kind === 'range' ? result.found : [];
}
