// Groups the accesses of each session into transactions, and moves their touches to the moment at which they take effect.
//
// In `BEGIN; UPDATE a; COMMIT`, others see the write only at the commit, so `COMMIT` repeats the touches of `UPDATE`. In
// Redis's `MULTI; SET k; EXEC`, nothing runs before `EXEC`, so `EXEC` takes the touches of `SET` away.
import { firstOf, groupBy, uniqueBy } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import type { Access, Touch, Transaction } from './access.js';
import type { Call } from './call.js';
import { changesData } from './conflicts.js';

/** What one statement does by itself. */
export interface Footprint extends Pick<
  Access,
  'touches' | 'expiry' | 'isRandom' | 'sessionChanges' | 'writingFunction' | 'readsSnapshot' | 'commitsAtStart'
> {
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

export type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

/** An access that is being built, with the data that it is built from. */
export interface Entry {
  readonly access: Mutable<Access>;
  readonly call: Call;
  readonly footprint: Footprint;
}

/** Sets the `transaction` of each access, and rewrites its `touches`. Takes the entries in the order of sending. */
export function addTransactions(entries: readonly Entry[]): void {
  for (const ofSession of groupBy(entries, ({ access }) => access.session).values()) addToSession(ofSession);
}

function addToSession(entries: readonly Entry[]): void {
  /** The entries of the open transaction. */
  let members: Entry[] = [];
  /** The keys of Redis's `WATCH`, which `EXEC` reads again. */
  let watched: readonly Touch[] = [];
  for (const entry of entries) {
    const { control, touches } = entry.footprint;
    if (control === 'watch') watched = [...watched, ...touches];
    const wasOpen = members.length > 0;
    const isOpen = isOpenAfter(entry, wasOpen);
    if (wasOpen || isOpen) {
      members.push(entry);
      // `COMMIT AND CHAIN` ends its transaction, although another one is open afterwards.
      if (!isOpen || isCommitOrRollback(entry)) {
        if (control === 'commit') entry.access.touches = [...touches, ...watched];
        complete(members, entry);
        members = [];
      }
    }
    if (isCommitOrRollback(entry) || control === 'unwatch') watched = [];
  }
  if (members.length > 0) complete(members, undefined);
}

/** The server's reply says whether a transaction is open. Without a reply, the statement's text decides. */
function isOpenAfter(entry: Entry, wasOpen: boolean): boolean {
  if (entry.access.reply) return entry.call.exchange.isInTransaction;
  return entry.footprint.control === 'begin' || (wasOpen && !isCommitOrRollback(entry));
}

function isCommitOrRollback({ footprint: { control } }: Entry): boolean {
  return control === 'commit' || control === 'rollback';
}

/** @param last The member that ends the transaction, if it has ended. */
function complete(members: readonly Entry[], last: Entry | undefined): void {
  const { access: first, call } = firstOf(members);
  const transaction = { first: first.id, ...(last && { last: last.access.id }), outcome: outcomeOf(last, call) };
  for (const { access } of members) access.transaction = transaction;
  const isRedis = 'words' in required(call.exchange.command, 'the command of an access');
  if (isRedis) moveTouchesToExec(members, last);
  else repeatTouchesAtEnd(members, last);
}

function moveTouchesToExec(members: readonly Entry[], last: Entry | undefined): void {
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

function repeatTouchesAtEnd(members: readonly Entry[], last: Entry | undefined): void {
  // Until the commit, an increment locks its row like any other update.
  for (const { access } of members)
    access.touches = access.touches.map((touch) => (touch.mode === 'increment' ? { ...touch, mode: 'write' } : touch));
  const all = distinct(members.flatMap(({ access }) => access.touches));
  // With a snapshot, all reads see the data as of the first statement.
  const reader = members.find(({ access }) => access.touches.length > 0)?.access;
  if (reader && members.some(({ footprint }) => footprint.hasSnapshot))
    reader.touches = distinct([...reader.touches, ...all.filter(({ mode }) => mode === 'read')]);
  moveReadsToSnapshot(members.map(({ access }) => access));
  if (last === undefined) return;
  // Writes, locks and subscriptions (which read a channel) take effect or end now. Plain reads are over.
  const lasting = all.filter(({ mode, kind }) => mode !== 'read' || kind === 'channel');
  let repeated: readonly Touch[] = lasting;
  if (last.footprint.control === 'rollback') repeated = locksReleasedByRollback(lasting);
  else if (members.some(({ footprint }) => footprint.isCheckedAtCommit)) repeated = all;
  last.access.touches = distinct([...last.access.touches, ...repeated]);
}

/**
 * In MySQL, only plain reads use the snapshot. ORMs read back each row that they write. Those reads are not moved, because the
 * write already has their conflicts, and a report would blame the wrong statement.
 */
function moveReadsToSnapshot(accesses: readonly Entry['access'][]): void {
  const taker = accesses.find(({ readsSnapshot }) => readsSnapshot);
  const written = new Set<string>();
  for (const { touches, readsSnapshot } of accesses) {
    for (const { name } of touches.filter(changesData)) written.add(name);
    if (taker && readsSnapshot)
      taker.touches = distinct([...taker.touches, ...touches.filter(({ name }) => !written.has(name))]);
  }
}

/** A rollback changes no data, but others may have waited for its locks. */
function locksReleasedByRollback(touches: readonly Touch[]): readonly Touch[] {
  const checksKeyOf = (table: string): boolean => touches.some(({ name, mode }) => name === table && mode === 'share');
  return touches
    .filter(({ kind }) => kind !== 'channel' && kind !== 'setting')
    // A new row blocks others only through a unique key.
    .filter(({ mode, name }) => mode !== 'insert' || checksKeyOf(name))
    .map((touch) => (touch.mode === 'share' ? touch : { ...touch, mode: 'lock' }));
}

function outcomeOf(last: Entry | undefined, { connection }: Call): Transaction['outcome'] {
  const reply = last?.call.exchange.reply;
  // The server rolls back when it loses the session before it has read a commit.
  if (reply === undefined) return connection.ended && !last?.access.started ? 'rolled-back' : 'open';
  const hasFailed = reply.errorCode || reply.isAborted;
  return hasFailed || last?.footprint.control === 'rollback' ? 'rolled-back' : 'committed';
}

export function distinct(touches: readonly Touch[]): readonly Touch[] {
  return uniqueBy(touches, (touch) => JSON.stringify(touch));
}
