// Describes events of the failing run that are easy to overlook. Each sentence says what happened, and does not claim that it
// caused the failure.
//
// Each `describe…` function looks for one pattern. `table.mention` names a statement, and adds it to the report's table. Some
// patterns are common in harmless work, so they count only for work that the table already has.
import { isBefore, type Access, type Moment } from '../access/access.js';
import { endsTransaction, isWrite, sharedNames, type DataUse } from '../access/conflicts.js';
import { append, firstOf, lastOf } from '../../../runtime/collections/lists.js';
import { hasCommitted } from './faults.js';
import type { Order } from './order.js';
import { durationText, type Table } from './table.js';
import type { Trial } from './trials.js';
import { isRetried } from './waits.js';

/** An access that its server has read. */
type Started = Access & { readonly started: Moment };

/** A notification that a listening node never read. */
interface Unheard {
  readonly notify: Access;
  /** When the server sent it, which is when it answered the commit of `notify`. */
  readonly sent: Moment;
  readonly node: string;
  /** All of the node's subscriptions to the channel. */
  readonly listeners: readonly Started[];
}

/** A notification that was sent within this time of the end may still have been in flight. */
const IN_FLIGHT_US = 50_000;
/** These commands change a key, but leave its lifetime as it is. */
const KEEPS_LIFETIME = /^([HZ]?INCR|DECR|APPEND|HM?SET|[LR]PUSH|[SZ]ADD)/i;
const USES_NOW = /\b(now\(\)|current_timestamp)/i;
const ERRORS_MAX = 2;
/** 25P02 (the transaction is aborted) follows from an earlier error. NOSCRIPT is part of a driver's routine. */
const ROUTINE_ERRORS: readonly (string | undefined)[] = ['25P02', 'NOSCRIPT'];

export function describeFacts(original: Trial, passing: Trial | undefined, table: Table): readonly string[] {
  return [
    ...describeUnheard(original, passing, table),
    ...describeErrors(original.order, passing?.order, table),
    ...describeExpiry(original.order, table),
    ...describeSharedTransaction(original.order, table),
    ...describeSharedWatch(original.order, table),
    ...describeTimestamps(original.order, table),
  ];
}

/** The last errors that were not retried successfully, and that the passing run does not have. */
export function describeErrors(order: Order, passing: Order | undefined, table: Table): readonly string[] {
  const codeOf = (access: Access | undefined): string | undefined => access?.reply?.errorCode;
  return order.log.accesses
    .filter((access) => codeOf(access) !== undefined && !ROUTINE_ERRORS.includes(codeOf(access)))
    .filter((access) => codeOf(passing?.find(access)) !== codeOf(access) && !isRetried(order, access))
    .slice(-ERRORS_MAX)
    .map((access) => `${table.mention(access)} failed with ${access.reply?.text}`);
}

/** The first statement that ran in another request's transaction, as happens after `pool.query('BEGIN')`. */
export function describeSharedTransaction({ log: { accesses } }: Order, table: Table): readonly string[] {
  const openers = new Map<string, Access>();
  for (const access of accesses) {
    const { id, work, transaction } = access;
    if (work.kind !== 'request' || transaction === undefined) continue;
    if (transaction.first === id) openers.set(id, access);
    const opener = openers.get(transaction.first);
    if (opener === undefined || opener.work.id === work.id) continue;
    return [
      `${table.mention(access)} ran inside the transaction of ${table.mention(opener)}, because both requests used the same connection.`,
    ];
  }
  return [];
}

/** `WATCH` belongs to a connection, so any `EXEC` on that connection ends it. */
function describeSharedWatch({ log: { accesses } }: Order, table: Table): readonly string[] {
  const watches = new Map<string, Access[]>();
  for (const access of accesses) {
    const { session, text, work } = access;
    if (/^watch /i.test(text)) append(watches, session, access);
    if (!/^(exec|unwatch|discard)$/i.test(text)) continue;
    const other = watches.get(session)?.find((watch) => watch.work.id !== work.id && table.has(watch.work));
    if (other !== undefined)
      return [`${table.mention(access)} also ended ${table.mention(other)}, because they share a connection.`];
    watches.delete(session);
  }
  return [];
}

/**
 * `now()` is the time at which the transaction started. So if A begins first, but writes after B has committed, the
 * later write gets the earlier time. This finds two such writes of the same shape.
 */
function describeTimestamps(order: Order, table: Table): readonly string[] {
  const isInMarkedTransaction = ({ transaction }: Access): boolean =>
    transaction !== undefined && [...table.marked].some((one) => one.transaction?.first === transaction.first);
  const writes = table.works
    .flatMap((work) => order.accessesOf(work))
    .filter((one) => hasCommitted(one) && isWrite(one) && USES_NOW.test(one.text) && isInMarkedTransaction(one));
  const startedBefore = (a: Access | undefined, b: Access | undefined): boolean =>
    b?.started !== undefined && isBefore(a?.started, b.started);
  for (const older of writes) {
    const newer = writes
      .filter((one) => one.shape === older.shape && startedBefore(order.commitOf(one), older))
      .find((one) => startedBefore(order.bodyOf(older)[0], order.bodyOf(one)[0]));
    if (newer !== undefined)
      return [
        `${table.mention(older)} ran after ${table.mention(newer)} but got an earlier now(), because its transaction started first.`,
      ];
  }
  return [];
}

/** A key that expired while the work that set it was still running, or between two uses by one work. */
export function describeExpiry(order: Order, table: Table): readonly string[] {
  for (const setter of order.log.accesses) {
    const { expiry, started, work, reply } = setter;
    if (!expiry || !started || reply?.isEmpty !== false) continue;
    const expiredUs = started.atUs + expiry.afterMs * 1000;
    const uses = laterUses(order, { ...setter, started }, expiry.key);
    const next = uses.find((one) => one.started.atUs >= expiredUs || endsLifetime(one));
    // The key did not expire if it was deleted or replaced in time.
    if (next === undefined || next.started.atUs < expiredUs) continue;
    // First case, as for a lock: the key was next used after it had expired, while the setter's work was still running.
    const lastReply = lastOf(order.accessesOf(work)).reply;
    const wasRunning = lastReply === undefined || next.started.atUs <= lastReply.sent.atUs;
    if (table.has(work) && wasRunning) {
      return [
        `The key ${expiry.key} expired ${durationText(expiry.afterMs * 1000)} after ${table.mention(setter)}, while ${table.nameOf(work)} was still running and before ${table.mention(next)}.`,
      ];
    }
    // Second case, as for a cache: one work used the key both before and after it expired.
    const before = uses.findLast((one) => one.work.id === next.work.id && one.started.atUs < expiredUs);
    const isAboutOtherWork = table.works.length > 0 && !table.has(next.work);
    if (before === undefined || isAboutOtherWork) continue;
    table.add(setter);
    return [`The key ${expiry.key} expired between ${table.mention(before)} and ${table.mention(next)}.`];
  }
  return [];
}

function laterUses({ log }: Order, { database, started }: Started, key: string): readonly Started[] {
  const later = log.accesses.filter(hasStarted).filter((one) => one.started.order > started.order);
  return later.filter((one) => one.database === database && one.touches.some(({ name }) => name === key));
}

/** Whether a command deleted or replaced its key, so that the key's earlier expiry no longer applies. */
function endsLifetime({ reply, text, touches }: Access): boolean {
  return reply?.isEmpty === false && !KEEPS_LIFETIME.test(text) && touches.some(({ mode }) => mode === 'write');
}

/** The last notification that a listening node did not read, although it did in the passing run. */
export function describeUnheard(trial: Trial, passing: Trial | undefined, table: Table): readonly string[] {
  const usual = new Set(passing && unheard(passing).map(({ notify, node }) => `${node} ${notify.id}`));
  const found = unheard(trial).findLast(({ notify, node }) => !usual.has(`${node} ${notify.id}`));
  if (found === undefined) return [];
  const { notify, node, listeners, sent } = found;
  // The node's last subscription before the notification, and its first one after it.
  const before = listeners.findLast(({ started }) => started.order < sent.order);
  const after = listeners.find(({ started }) => started.order >= sent.order);
  const channel = sharedNames(onChannels(notify, 'write'), firstOf(listeners)).join(', ');
  const head = `${node} never heard the notification on ${channel} from ${table.mention(notify)}`;
  const hasEnded = trial.order.log.sessions.some(({ id, ended }) => id === before?.session && ended !== undefined);
  if (after !== undefined) table.mark(after);
  const reasons: string[] = [];
  if (before)
    reasons.push(`the connection of ${table.mention(before)} ${hasEnded ? 'was lost' : 'received nothing more'}`);
  if (after) {
    const lateUs = after.started.atUs - sent.atUs;
    reasons.push(`${before ? 'the next one' : table.mention(after)} came ${durationText(lateUs)} too late`);
  } else reasons.push('it did not listen again');
  return [`${head}: ${reasons.join(', and ')}.`];
}

function hasStarted(access: Access): access is Started {
  return access.started !== undefined;
}

/** The channels on which an access listens (`read`) or notifies (`write`). */
function onChannels({ database, touches }: Access, mode: 'read' | 'write'): DataUse {
  return { database, touches: touches.filter((touch) => touch.kind === 'channel' && touch.mode === mode) };
}

/** Lists each committed notification once for every node that missed it, but subscribed to its channel at some time. */
function unheard({ order, lastReadUs, endUs }: Trial): readonly Unheard[] {
  const { accesses } = order.log;
  const listening = accesses.filter(hasStarted).filter((access) => onChannels(access, 'read').touches.length > 0);
  return accesses.flatMap((notify) => {
    const sent = order.commitOf(notify)?.reply?.sent;
    const isInFlight = sent === undefined || sent.atUs + IN_FLIGHT_US > endUs;
    // A COMMIT only repeats the notifications of its statements.
    if (isInFlight || !hasCommitted(notify) || endsTransaction(notify)) return [];
    // A trigger does not fire for a statement that changes no row.
    if (notify.reply?.isEmpty && notify.touches.some(({ kind }) => kind === 'table')) return [];
    const all = listening.filter((listener) => sharedNames(onChannels(notify, 'write'), listener).length > 0);
    return [...Map.groupBy(all, ({ work }) => work.node)].flatMap(([node, listeners]) => {
      // The log does not record the receipt of a notification. So it counts as heard if a listening connection read anything
      // later.
      const isHeard = listeners.some(
        ({ started, connection }) => started.order < sent.order && (lastReadUs.get(connection) ?? 0) > sent.atUs,
      );
      return isHeard ? [] : { notify, sent, node, listeners };
    });
  });
}
