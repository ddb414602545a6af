// What accesses get from the transactions that they are part of.
import type { Access, Touch, Transaction } from './access.js';
import { touchesConflict } from './conflicts.js';
import type { Call } from './connection.js';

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

/** Each search reads the whole run, so only the last waits get one. */
const HOLDER_SEARCHES_MAX = 50;

export type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

export interface Entry {
  readonly access: Mutable<Access>;
  readonly call: Call;
  readonly footprint: Footprint;
}

/** Takes the entries in the order of sending. */
export function addTransactions(entries: readonly Entry[]): void {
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
    const staysOpen = access.reply
      ? call.exchange.isInTransaction
      : control === 'begin' || (members.length > 0 && !isEnd);
    if (control === 'watch') watched.set(session, [...(watched.get(session) ?? []), ...touches]);
    if (staysOpen || members.length > 0) members.push(entry);
    if (members.length > 0 && (!staysOpen || isEnd)) {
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

function complete(members: readonly Entry[], last: Entry | undefined): void {
  const { access: first, call } = members[0]!;
  const outcome = outcomeOf(last, call);
  const transaction = { first: first.id, ...(last && { last: last.access.id }), outcome };
  const isQueued = 'words' in call.exchange.command!;
  for (const { access } of members) {
    access.transaction = transaction;
    // Until the commit, an increment locks its row like any other update.
    if (!isQueued)
      access.touches = access.touches.map((one) => (one.mode === 'increment' ? { ...one, mode: 'write' } : one));
  }
  const all = distinct(members.flatMap(({ access }) => access.touches));
  const isRollback = last?.footprint.control === 'rollback';
  if (isQueued) {
    const expiry = members.find(({ access }) => access.expiry)?.access.expiry;
    for (const { access } of members) {
      access.touches = [];
      delete access.expiry;
    }
    if (last && !isRollback) Object.assign(last.access, { touches: all }, expiry && { expiry });
    return;
  }
  const reader = members.find(({ access }) => access.touches.length > 0)?.access;
  if (reader && members.some(({ footprint }) => footprint.hasSnapshot))
    reader.touches = distinct([...reader.touches, ...all.filter(({ mode }) => mode === 'read')]);
  if (last === undefined) return;
  const isChecked = !isRollback && members.some(({ footprint }) => footprint.isCheckedAtCommit);
  const held = all.filter(({ mode, kind }) => isChecked || mode !== 'read' || kind === 'channel');
  last.access.touches = distinct([...last.access.touches, ...(isRollback ? held.flatMap(asLock) : held)]);
}

function asLock(touch: Touch, _index: number, all: readonly Touch[]): readonly Touch[] {
  // A new row blocks others only through a unique key.
  const isFree = touch.mode === 'insert' && !all.some(({ name, mode }) => name === touch.name && mode === 'share');
  if (isFree || touch.kind === 'channel' || touch.kind === 'setting') return [];
  return [touch.mode === 'share' ? touch : { ...touch, mode: 'lock' }];
}

function outcomeOf(last: Entry | undefined, { connection }: Call): Transaction['outcome'] {
  const reply = last?.call.exchange.reply;
  if (reply === undefined) return connection.ended && !last?.access.started ? 'rolled-back' : 'open';
  return last?.footprint.control === 'rollback' || reply.errorCode || reply.isAborted ? 'rolled-back' : 'committed';
}

/** The server names the holder only when a wait succeeds. Otherwise it is known if just one session can have had the lock. */
function findHolder(waiter: Mutable<Access>, entries: readonly Entry[]): void {
  const until = waiter.reply?.sent.order ?? Infinity;
  const holders = new Map<string, 'transaction' | 'session'>();
  for (const { access, call, footprint } of entries) {
    const { session, database, transaction, reply, touches, id } = access;
    if (session === waiter.session || database !== waiter.database || (reply?.sent.order ?? Infinity) >= until)
      continue;
    if ((call.connection.ended?.order ?? Infinity) < waiter.sent.order) continue;
    const locks = touches.filter(
      (one) => one.mode !== 'read' && waiter.touches.some((own) => touchesConflict(one, own)),
    );
    if (footprint.lacksLock && locks.some(({ kind }) => kind === 'lock')) holders.delete(session);
    else if (transaction?.last === id) {
      if (holders.get(session) === 'transaction') holders.delete(session);
    } else if (transaction && locks.length > 0) holders.set(session, holders.get(session) ?? 'transaction');
    else if (locks.some(({ kind }) => kind === 'lock')) holders.set(session, 'session');
  }
  if (holders.size === 1) waiter.wait = { holder: [...holders.keys()][0]! };
}

export function distinct(touches: readonly Touch[]): readonly Touch[] {
  return [...new Map(touches.map((touch) => [JSON.stringify(touch), touch])).values()];
}
