import type { WatchEvent } from '../../protocols/coordinator/index.js';
import { sendToCoordinator, type StoreContext } from '../../protocols/recipes/client/client.js';
import { addressOf } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import type { SchedulerOptions } from '../options.js';
import { KEYS } from '../store/keys.js';

/*
 * A sleeping planner does not request scans periodically. Instead, the retention actor reminds it when a scan could find
 * something: after a write to the store, or when the first of the kept records expires.
 */

export interface Reminder {
  /** The watch that waits for the first write since the last scan started. '' if the store may have changed. */
  watchId: string;
  /** When the first kept record expires (monotonic). Until the scan has finished, only the records seen so far count. */
  expiryMs: number;
  /** The number of scans that have yet to finish without a failure. */
  scansLeft: number;
  /** When the timer fires (monotonic). */
  dueMs: number;
}

type ReminderContext = StoreContext & Pick<Context<{ readonly type: 'remind-planner' }>, 'setTimer'>;
type State = { readonly options: SchedulerOptions; readonly reminder: Reminder };

const TIMER = 'reminder';

export function newReminder(): Reminder {
  return { watchId: '', expiryMs: Infinity, scansLeft: 0, dueMs: Infinity };
}

/**
 * Call before starting `scans` scans. The reminder is due after `pruneEveryMs`, unless they all finish and nothing is
 * written. Pass 0 if an earlier scan is still running, because that scan may have missed a write.
 */
export function startReminder(context: ReminderContext, state: State, scans: number): void {
  const { reminder } = state;
  endWatch(context, reminder);
  Object.assign(reminder, newReminder(), { scansLeft: scans });
  remindSoon(context, state);
  if (scans === 0) return;
  reminder.watchId = context.uniqueId();
  sendToCoordinator(context, { type: 'watch', watchId: reminder.watchId, prefix: KEYS.all, fromRevision: 0 });
}

/** Call when a scan has finished. `expiryMs` is when the first record that it kept expires (monotonic). */
export function scanFinished(context: ReminderContext, { options, reminder }: State, expiryMs: number): void {
  if (reminder.watchId === '') return;
  reminder.expiryMs = Math.min(reminder.expiryMs, expiryMs);
  if (--reminder.scansLeft > 0) return;
  // Waiting one more interval lets a single scan delete the records that expire at about the same time.
  remindAt(context, reminder, Math.max(context.nowMs(), reminder.expiryMs) + options.pruneEveryMs);
}

/** Handles events of the watch, or its end (`events` is undefined). Deletions leave nothing new to clean up. */
export function storeChanged(
  context: ReminderContext,
  state: State,
  watchId: string,
  events?: readonly WatchEvent[],
): void {
  if (watchId !== state.reminder.watchId || events?.every(({ kind }) => kind === 'delete') === true) return;
  endWatch(context, state.reminder);
  remindSoon(context, state);
}

export function remindPlanner(context: ReminderContext, { reminder }: State): void {
  endWatch(context, reminder);
  context.send(addressOf(context.node, 'planner'), { type: 'prune-now' });
}

function remindSoon(context: ReminderContext, { options, reminder }: State): void {
  remindAt(context, reminder, Math.min(reminder.dueMs, context.nowMs() + options.pruneEveryMs));
}

function remindAt(context: ReminderContext, reminder: Reminder, dueMs: number): void {
  reminder.dueMs = dueMs;
  if (dueMs === Infinity) context.cancelTimer(TIMER);
  else context.setTimer(TIMER, Math.max(0, dueMs - context.nowMs()), { type: 'remind-planner' });
}

function endWatch(context: ReminderContext, reminder: Reminder): void {
  if (reminder.watchId !== '') sendToCoordinator(context, { type: 'unwatch', watchId: reminder.watchId });
  reminder.watchId = '';
}
