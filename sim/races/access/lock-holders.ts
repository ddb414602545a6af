// Finds the session that held the lock for which a statement waited. The server reports that only for a wait that succeeds.
//
// The rule: replay the other sessions' conflicting locks up to the end of the wait. If exactly one session still has such a
// lock, it is the holder. After A's `BEGIN; UPDATE a` and B's `BEGIN; UPDATE a; COMMIT`, only A can be what C waits for.
import { firstOf } from '../../../runtime/collections/lists.js';
import { isBefore, isDeadlock, type Access } from './access.js';
import { endsTransaction, locksOf, touchesConflict } from './conflicts.js';
import type { Entry } from './transactions.js';

/** Only this many of the last waits are explained, because each search scans the whole run. */
const SEARCHES_MAX = 50;

/** Fills in `wait.holder` where it is missing. The accesses must already have their transactions. */
export function addLockHolders(entries: readonly Entry[]): void {
  const unexplained = entries.filter(({ access: { wait } }) => wait && !wait.holder);
  for (const { access } of unexplained.slice(-SEARCHES_MAX)) {
    // The holder in a deadlock is waiting too.
    const isWaiting = (session: string): boolean =>
      entries.some(
        ({ access: other }) =>
          other.session === session &&
          other.wait !== undefined &&
          isBefore(other.started, access.reply?.sent) &&
          !isBefore(other.reply?.sent, access.started),
      );
    const possible = possibleHolders(access, entries);
    const holders = possible.length > 1 && isDeadlock(access.reply) ? possible.filter(isWaiting) : possible;
    if (holders.length === 1) access.wait = { holder: firstOf(holders) };
  }
}

function possibleHolders(waiter: Access, entries: readonly Entry[]): readonly string[] {
  /** By session: how long its lock lasts. An advisory lock outside a transaction lasts until it is released. */
  const holders = new Map<string, 'until-commit' | 'until-released'>();
  for (const { access, call, footprint } of entries) {
    const { session, database, transaction, reply } = access;
    if (session === waiter.session || database !== waiter.database) continue;
    // Skip a statement that was answered after the wait, and a session that had ended before it.
    if (!isBefore(reply?.sent, waiter.reply?.sent) || isBefore(call.connection.ended, waiter.sent)) continue;
    const locks = locksOf(access).touches.filter((lock) => waiter.touches.some((own) => touchesConflict(lock, own)));
    const isAdvisory = locks.some(({ kind }) => kind === 'lock');
    // An unlock or a failed try leaves the session without the advisory lock. The end of a transaction frees its own locks.
    if (isAdvisory && footprint.lacksLock) holders.delete(session);
    else if (endsTransaction(access)) {
      if (holders.get(session) === 'until-commit') holders.delete(session);
    } else if (transaction && locks.length > 0) holders.set(session, holders.get(session) ?? 'until-commit');
    else if (isAdvisory) holders.set(session, 'until-released');
  }
  return [...holders.keys()];
}
