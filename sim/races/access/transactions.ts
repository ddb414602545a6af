// Groups the accesses of each session into transactions, and moves their touches to the moment at which they take effect.
//
// In `BEGIN; UPDATE a; COMMIT`, others see the write only at the commit, so `COMMIT` repeats the touches of `UPDATE`. In
// Redis's `MULTI; SET k; EXEC`, nothing runs before `EXEC`, so `EXEC` takes the touches of `SET` away.
import { firstOf } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import type { Access, Touch, Transaction } from './access.js';
import { touchesConflict } from './conflicts.js';
import type { Call } from './call.js';

/** What one statement does by itself. */
export interface Footprint extends Pick<Access, 'touches' | 'expiry'> {
  /** The queue from which it tries to take a job. */
  readonly queue?: string;
  readonly control?: 'begin' | 'commit' | 'rollback' | 'watch' | 'unwatch';
  /** Whether it released its advisory lock, or failed to get it. */
  readonly lacksLock?: boolean;
  /** Whether its transaction reads from the snapshot of its first statement. */
  readonly hasSnapshot?: boolean;
  /** Whether the commit can fail because of what the transaction has read. */
  readonly isCheckedAtCommit?: boolean;
}

/** `findHolder` scans the whole run, so it runs only for this many of the last waits. */
const HOLDER_SEARCHES_MAX = 50;

export type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

export interface Entry {
  readonly access: Mutable<Access>;
  readonly call: Call;
  readonly footprint: Footprint;
}

/** Takes the entries in the order of sending. */
export function addTransactions(entries: readonly Entry[]): void {
  /** By session: the members of its open transaction, and the keys of its Redis `WATCH`. */
  const open = new Map<string, Entry[]>();
  const watched = new Map<string, readonly Touch[]>();
  for (const entry of entries) {
    const {
      access,
      call,
      footprint: { control, touches },
    } = entry;
    const { session } = access;
    const members = open.get(session) ?? [];
    const isEnd = control === 'commit' || control === 'rollback';
    // The server's reply says whether a transaction is open. Without one, the statement's text decides.
    const staysOpen = access.reply
      ? call.exchange.isInTransaction
      : control === 'begin' || (members.length > 0 && !isEnd);
    if (control === 'watch') watched.set(session, [...(watched.get(session) ?? []), ...touches]);
    if (staysOpen || members.length > 0) members.push(entry);
    if (members.length > 0 && (!staysOpen || isEnd)) {
      // `EXEC` reads the watched keys again.
      if (control === 'commit') access.touches = [...touches, ...(watched.get(session) ?? [])];
      complete(members.splice(0), entry);
    }
    if (isEnd || control === 'unwatch') watched.delete(session);
    open.set(session, members);
  }
  for (const members of open.values()) if (members.length > 0) complete(members, undefined);
  const unexplained = entries.filter(({ access: { wait } }) => wait && !wait.holder);
  for (const { access } of unexplained.slice(-HOLDER_SEARCHES_MAX)) findHolder(access, entries);
}

/** @param last The member that ends the transaction, if it has ended. */
function complete(members: readonly Entry[], last: Entry | undefined): void {
  const { access: first, call } = firstOf(members);
  const transaction = { first: first.id, ...(last && { last: last.access.id }), outcome: outcomeOf(last, call) };
  for (const { access } of members) access.transaction = transaction;
  if ('words' in required(call.exchange.command, 'the command of an access')) completeRedis(members, last);
  else completeSql(members, last);
}

function completeRedis(members: readonly Entry[], last: Entry | undefined): void {
  const touches = distinct(members.flatMap(({ access }) => access.touches));
  const expiry = members.find(({ access }) => access.expiry)?.access.expiry;
  for (const { access } of members) {
    access.touches = [];
    delete access.expiry;
  }
  if (last === undefined || last.footprint.control === 'rollback') return;
  last.access.touches = touches;
  if (expiry !== undefined) last.access.expiry = expiry;
}

function completeSql(members: readonly Entry[], last: Entry | undefined): void {
  // Until the commit, an increment locks its row like any other update.
  for (const { access } of members)
    access.touches = access.touches.map((touch) => (touch.mode === 'increment' ? { ...touch, mode: 'write' } : touch));
  const all = distinct(members.flatMap(({ access }) => access.touches));
  // With a snapshot, all reads see the data as of the first statement.
  const reader = members.find(({ access }) => access.touches.length > 0)?.access;
  if (reader && members.some(({ footprint }) => footprint.hasSnapshot))
    reader.touches = distinct([...reader.touches, ...all.filter(({ mode }) => mode === 'read')]);
  if (last === undefined) return;
  const isRollback = last.footprint.control === 'rollback';
  const isChecked = !isRollback && members.some(({ footprint }) => footprint.isCheckedAtCommit);
  // The end repeats what was held until then: writes, locks, subscriptions, and reads that the commit checks again.
  const held = all.filter(({ mode, kind }) => isChecked || mode !== 'read' || kind === 'channel');
  last.access.touches = distinct([...last.access.touches, ...(isRollback ? held.flatMap(asLock) : held)]);
}

/** A rollback changes no data, but others have waited for the locks that it releases. */
function asLock(touch: Touch, _index: number, all: readonly Touch[]): readonly Touch[] {
  // A new row blocks others only through a unique key.
  const isFree = touch.mode === 'insert' && !all.some(({ name, mode }) => name === touch.name && mode === 'share');
  if (isFree || touch.kind === 'channel' || touch.kind === 'setting') return [];
  return [touch.mode === 'share' ? touch : { ...touch, mode: 'lock' }];
}

function outcomeOf(last: Entry | undefined, { connection }: Call): Transaction['outcome'] {
  const reply = last?.call.exchange.reply;
  if (reply === undefined) {
    // The server rolls back when it loses the session before it has read a commit.
    return connection.ended && !last?.access.started ? 'rolled-back' : 'open';
  }
  return last?.footprint.control === 'rollback' || reply.errorCode || reply.isAborted ? 'rolled-back' : 'committed';
}

/**
 * Fills in which session held the lock that `waiter` waited for. The server reports that only for a wait that succeeds.
 * For other waits, this replays the other sessions' locks, and names the holder if exactly one session remains.
 */
function findHolder(waiter: Mutable<Access>, entries: readonly Entry[]): void {
  const waitEnd = waiter.reply?.sent.order ?? Infinity;
  /** The sessions that have a conflicting lock, and whether it lasts for their transaction or for the whole session. */
  const holders = new Map<string, 'transaction' | 'session'>();
  for (const { access, call, footprint } of entries) {
    const { session, database, transaction, reply, touches, id } = access;
    const isOtherSession = session !== waiter.session && database === waiter.database;
    const ranBeforeWaitEnded = (reply?.sent.order ?? Infinity) < waitEnd;
    const wasClosedEarlier = (call.connection.ended?.order ?? Infinity) < waiter.sent.order;
    if (!isOtherSession || !ranBeforeWaitEnded || wasClosedEarlier) continue;
    const locks = touches.filter(
      (one) => one.mode !== 'read' && waiter.touches.some((own) => touchesConflict(one, own)),
    );
    // An advisory lock lasts until it is released, and any other lock until the end of its transaction.
    if (footprint.lacksLock && locks.some(({ kind }) => kind === 'lock')) holders.delete(session);
    else if (transaction?.last === id) {
      if (holders.get(session) === 'transaction') holders.delete(session);
    } else if (transaction && locks.length > 0) holders.set(session, holders.get(session) ?? 'transaction');
    else if (locks.some(({ kind }) => kind === 'lock')) holders.set(session, 'session');
  }
  if (holders.size === 1) waiter.wait = { holder: firstOf([...holders.keys()]) };
}

export function distinct(touches: readonly Touch[]): readonly Touch[] {
  return [...new Map(touches.map((touch) => [JSON.stringify(touch), touch])).values()];
}
