import type { Compare, KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { isRememberedKey } from '../model/run/run.js';
import { rootRunIdOf } from '../model/run/ids.js';
import { endedRunsIn, lineOf, type EndedRun } from '../store/ended-runs.js';
import { deleteInput, LARGE_BYTES } from '../store/inputs.js';
import { deleteJournal, deleteJournalAndInbox } from '../store/journal.js';
import { doneKey, endedKey, finishedMsOf, openKey } from '../store/keys.js';
import { isAbsent, isUnchanged, put } from '../store/operations.js';
import { packRun } from '../store/packed-run.js';
import { opaqueRunIn } from '../store/stored-run.js';
import { SHRINKABLE_BYTES } from './finished-runs.js';
import { forgottenMs, markerMsOf, mayLeaveMarker, receiptOf, rememberedKey } from './remembered-key.js';
import type { Removal } from './selection.js';
import type { RetentionState } from './state.js';
import type { RunRecord } from '../model/run/records.js';

/** The size of a receipt without a failure reason, and of its line in the index, at two bytes per character. */
const RECEIPT_BYTES = 400;

/** Whether a removal replaces this run with a marker or a receipt. The run's record must then be read first. */
export function isReplaced({ action }: Removal, run: EndedRun): boolean {
  const { bytes, isForUndo } = run;
  if (action === 'delete' || (action === 'offload' && isForUndo)) return false;
  if (action === 'mark') return mayLeaveMarker(run);
  return bytes >= (action === 'shrink' ? SHRINKABLE_BYTES : LARGE_BYTES);
}

/** Deletes what a run stores outside its record. */
export function deleteAttachments(
  { executionId, isDurable, hasDetachedInput }: EndedRun,
  keepsInbox = false,
): readonly Operation[] {
  return [
    ...(isDurable ? [(keepsInbox ? deleteJournal : deleteJournalAndInbox)(executionId)] : []),
    ...(hasDetachedInput ? [deleteInput(executionId)] : []),
  ];
}

export function hasWorkflowEnded(stepId: string): Compare {
  return isAbsent(openKey(rootRunIdOf(stepId)));
}

/**
 * Builds the operations that carry out a removal. A step that an open workflow may need for its
 * `undo` is not removed. It moves to the end of the index, so that it does not hold up the runs behind it.
 * @param records The records of the replaced runs, by key.
 */
export function operationsOf(
  removal: Removal,
  records: ReadonlyMap<string, KeyValue>,
  state: Pick<RetentionState, 'options' | 'clusterVersion'>,
  nowMs: number,
): readonly Operation[] {
  const { entry, action } = removal;
  const isDeleted = action === 'delete' || action === 'mark';
  const [others, ofSteps]: [EndedRun[], Operation[]] = [[], []];
  for (const run of endedRunsIn(entry)) {
    if (!run.isForUndo || !(isDeleted || isReplaced(removal, run))) {
      others.push(run);
      continue;
    }
    const { compare, then, lines } = changesOf(removal, [run], records, state);
    const key = endedKey(Math.max(Math.floor(nowMs), finishedMsOf(entry.key) + 1), run.executionId);
    compare.push(hasWorkflowEnded(run.executionId));
    then.push(...lines.map((line) => put(key, line)));
    ofSteps.push({ kind: 'txn', compare, then, else: [put(key, lineOf(run))] });
  }
  const { compare, then, lines } = changesOf(removal, others, records, state);
  const unlist: Operation = { kind: 'delete', key: entry.key };
  if (isDeleted || others.length === 0)
    return [{ kind: 'txn', compare, then: [unlist, ...then], else: [unlist] }, ...ofSteps];
  compare.push(isUnchanged(entry.key, entry.modRevision));
  return [{ kind: 'txn', compare, then: [put(entry.key, lines.join('')), ...then], else: [] }, ...ofSteps];
}

/** The conditions and writes that remove `runs`, and the lines that stay in the index. */
function changesOf(
  removal: Removal,
  runs: readonly EndedRun[],
  records: ReadonlyMap<string, KeyValue>,
  { options, clusterVersion }: Pick<RetentionState, 'options' | 'clusterVersion'>,
): { compare: Compare[]; then: Operation[]; lines: string[] } {
  const { entry, action } = removal;
  const staysListed = action === 'shrink' || action === 'offload';
  const stubOf = (run: RunRecord): RunRecord =>
    staysListed
      ? receiptOf(run, options, clusterVersion)
      : rememberedKey(run, markerMsOf(run, options), clusterVersion);
  const [compare, then, lines]: [Compare[], Operation[], string[]] = [[], [], []];
  for (const run of runs) {
    const { executionId } = run;
    const key = doneKey(executionId);
    // A scan may have deleted a listed run already, and a newer run may have taken its id.
    if (isReplaced(removal, run)) {
      const record = records.get(key);
      if (record === undefined || record.createRevision > entry.createRevision) continue;
      compare.push(isUnchanged(key, record.modRevision));
      const stub = replacementOf(record, stubOf);
      const isExpired = action === 'mark' && stub !== undefined && forgottenMs(stub) <= finishedMsOf(entry.key);
      if (isExpired) then.push({ kind: 'delete', key });
      else if (stub !== undefined) then.push(put(key, packRun(stub) ?? stub));
      // The conductor may not have passed on a recent run's unread signals yet, so its inbox stays with the receipt.
      then.push(...deleteAttachments(run, staysListed));
      const bytes = RECEIPT_BYTES + 2 * (stub?.reason?.length ?? 0);
      lines.push(lineOf({ ...run, bytes, hasDetachedInput: false, isForUndo: false }));
    } else if (staysListed) lines.push(lineOf(run));
    else {
      const attachments = deleteAttachments(run);
      compare.push({ key, target: 'create', operator: '<', operand: entry.createRevision + 1 });
      if (attachments.length > 0) compare.push(isAbsent(openKey(executionId)));
      then.push({ kind: 'delete', key }, ...attachments);
    }
  }
  return { compare, then, lines };
}

/** An unreadable record is kept. */
function replacementOf(record: KeyValue, stubOf: (run: RunRecord) => RunRecord): RunRecord | undefined {
  const run = opaqueRunIn(record)?.value;
  return run === undefined || isRememberedKey(run) ? undefined : stubOf(run);
}
