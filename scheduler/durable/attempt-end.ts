import type { Operation } from '../../protocols/coordinator/index.js';
import type { Random } from '../../runtime/ports.js';
import { validateInput } from '../definitions/validate/validate-definition.js';
import {
  hasCalledPlainHandler,
  paused,
  suspended,
  unstarted,
  urgent,
  waitOf,
  withoutLastStep,
  withStableKeys,
} from '../model/durable/durable-run.js';
import type { DurableEnd, Past } from '../model/durable/protocol.js';
import { withEffect } from '../model/run/attempt-effect.js';
import { attemptFailed, cancelled, isTerminal, PAST_EFFECTS_NOTE } from '../model/run/run.js';
import type { RunRecord } from '../model/run/records.js';
import { snoozed } from '../model/run/snooze.js';
import { PERMANENT_FAILURE } from '../model/retry/failure-classes.js';
import { functionCall, withOpaqueInput } from '../model/values/opaque.js';
import { storedValue } from '../model/values/value-types.js';
import { shortened } from '../model/workflow/steps.js';
import type { ExpiringKey } from '../store/expiring-key.js';
import { markIfUnread, wakeIfUnread } from '../store/inbox.js';
import { deleteJournal } from '../store/journal.js';
import { pausedRunKey, signalDedupeKey, signalKeysHoldKey } from '../store/keys.js';
import { put } from '../store/operations.js';
import { workTypeOf } from '../model/routing/offer.js';

export const NEEDS_DISPATCHER =
  'a durable function needs a dispatcher, and a gossip cluster has none; use the coordinator raft, lease or etcd';

const WAS_NOT_DURABLE =
  'its handler was not durable in an earlier attempt, so it would get other idempotency keys; if its effects should happen again, retry with `fresh`, or name the step in `repeat`';

/** `hasUnreadSignal` looks for this in stored runs. */
const UNREAD_SIGNAL = 'the function returned without reading a signal';

const WHY_UNREAD = Object.freeze({
  buffered: '',
  swallowed: ', which went to a waitFor that had lost a race',
  stranded: ', which went to a Promise.all that never resolved',
  listener: ', which went to a waitFor that the function itself did not await',
});

export type UnreadSignal = { readonly name: string; readonly why: keyof typeof WHY_UNREAD };

export function unreadSignalReason({ name, why }: UnreadSignal): string {
  const quoted = JSON.stringify(name);
  return `${UNREAD_SIGNAL}, ${quoted}${WHY_UNREAD[why]}; handle it by hand, and retry the run with keepOthers, which then succeeds. If the signal is optional, call run.allowUnread(${quoted})`;
}

/** The run's next state after an attempt in which its durable function did not return. */
export function afterDurableEnd(
  before: RunRecord,
  end: DurableEnd,
  reason: string,
  atMs: number,
  random: Random,
): RunRecord {
  // A producer need not know that the function is durable. The first attempt then only marks the run.
  const marked =
    before.task.durable === true ? withoutLastStep(before) : { ...before, task: { ...before.task, durable: true } };
  // A workflow cancels its steps at its deadline. The function must then still run, to compensate or keep its effects.
  const { deadlineMs: _deadlineMs, ...run } = marked;
  const failed = (detail: string, from: RunRecord = run): RunRecord =>
    withEffect(attemptFailed(from, 'failed', atMs, detail, random, { classes: [PERMANENT_FAILURE] }), true);
  if (before.task.durable !== true && hasCalledPlainHandler(before)) return failed(WAS_NOT_DURABLE, before);
  switch (end.kind) {
    case 'suspended':
      return suspended(run, atMs, end.untilMs ?? Infinity, reason);
    case 'paused':
      return paused(run, atMs, reason);
    case 'continued': {
      const { executor } = run.task;
      if (executor.kind !== 'function') return failed('only a task that calls a function can continue as new');
      const task = { ...run.task, executor: functionCall(executor.name, storedValue(end.input, end.inputTypes)) };
      const error = validateInput(task);
      if (error !== undefined) return failed(`cannot continue as new: ${error}`);
      const past = mergedPast(run, end.past);
      return {
        ...snoozed(run, atMs, 0),
        task,
        continued: (run.continued ?? 0) + 1,
        journalBytes: 0,
        ...(past && { past }),
      };
    }
    default: {
      const detail = run.past?.hasUndo === true ? reason.replace(/$/m, PAST_EFFECTS_NOTE) : reason;
      const after = end.kind === 'failed' ? failed(detail) : cancelled(run, atMs, detail);
      if (end.undo === undefined) return after;
      // Even a cancelled run fails if its compensation does, because somebody must reverse its effects.
      const state = end.undo === 'UNDO_FAILED' ? 'FAILED' : after.state;
      return { ...after, state, undo: { state: end.undo, outcome: end.kind, detail: shortened(reason) } };
    }
  }
}

/** A journal that no worker has described may have had signals, and steps with an `undo`. */
function mergedPast({ past, continued }: RunRecord, last: Past | undefined): Past | undefined {
  if (last === undefined) return past && { ...past, hasSignals: true, hasUndo: true };
  const { hasSignals = continued !== undefined, hasUndo = continued !== undefined } = past ?? {};
  return { ...past, ...last, hasSignals: hasSignals || last.hasSignals, hasUndo: hasUndo || last.hasUndo };
}

/** Adds the hints for the next attempt, the circuit breaker and the retry budget to the result of `afterDurableEnd`. */
export function withHints(before: RunRecord, given: RunRecord, end: DurableEnd): RunRecord {
  const after = 'lastStep' in end ? { ...given, lastStep: end.lastStep } : given;
  if (after.state !== 'PENDING') return after;
  if (end.kind === 'continued') return unstarted({ ...after, task: withOpaqueInput(after.task) });
  if (before.task.durable !== true) return unstarted(withStableKeys(after));
  return end.kind === 'suspended' && end.isUrgent === true ? urgent(after) : after;
}

/** The function's own error may have the same words, but then its steps were compensated. */
export function hasUnreadSignal({ history, undo }: RunRecord): boolean {
  return undo === undefined && history.at(-1)?.detail.startsWith(UNREAD_SIGNAL) === true;
}

/**
 * The operations to add to the report of a durable attempt.
 * @param seen The last message that the function has had.
 * @param needsEmptyInbox Whether the report commits only if the inbox is empty. Then it leaves nothing unread, and
 * needs no nested transaction, which would keep it from merging with other reports.
 */
export function operationsOnReport(
  before: RunRecord,
  after: RunRecord,
  seen: number,
  token: number,
  needsEmptyInbox: boolean,
): readonly Operation[] {
  const { executionId } = after;
  const wait = waitOf(after);
  const operations: Operation[] = [];
  if (after.continued !== before.continued) operations.push(deleteJournal(executionId));
  if (wait !== undefined) operations.push(wakeIfUnread(executionId, seen, token));
  if (isTerminal(after.state) && !needsEmptyInbox) operations.push(markIfUnread(executionId));
  if (wait?.kind === 'paused') operations.push(put(pausedRunKey(executionId), workTypeOf(after.task.executor)));
  else if (before.snooze?.pauses !== undefined) operations.push({ kind: 'delete', key: pausedRunKey(executionId) });
  return operations;
}

/** The operations that keep a failed run's signal keys for `keptMs`, if its journal may not have all those signals. */
export function holdSignalKeys(run: RunRecord, keptMs: number): readonly Operation[] {
  const { executionId, state, continued, retryOf, finishedMs } = run;
  if (!isTerminal(state) || state === 'SUCCEEDED' || (continued ?? retryOf) === undefined) return [];
  const key = signalDedupeKey(executionId, '');
  const hasNoKeys = { key, prefix: true, target: 'create', operator: '<', operand: 1 } as const;
  const hold: ExpiringKey = { executionId, untilMs: finishedMs + keptMs };
  return [{ kind: 'txn', compare: [hasNoKeys], then: [], else: [put(signalKeysHoldKey(executionId), hold)] }];
}
