import type { Compare } from '../../../protocols/coordinator/index.js';
import type { StoreClient, Transaction } from '../../../protocols/recipes/client/client.js';
import { isFilled } from '../../../protocols/recipes/client/mirror.js';
import { capacityOf, hasRoom } from '../../capacity/gate.js';
import { ADVANCE_BYTES, putLoan, type Loan } from '../../capacity/loans.js';
import { accountOf, ancestryOf, levelOf, ownerOf, withRoom } from '../../capacity/runs.js';
import type { RunRecord } from '../../model/run/records.js';
import { ACCOUNTS, type Account, type Room } from '../../model/run/room.js';
import { wakeIfUnread } from '../../store/inbox.js';
import { loanKey } from '../../store/keys.js';
import { rewriteWaiting, type StoredPlaced } from '../../store/places.js';
import type { LeaderState } from '../state.js';
import { newestLoan, type Ledger } from './ledger.js';

/*
 * Decides which runs may start in a store without room (decision 0091). An account lends to any run until its share is
 * spent. It then lends only to its newest borrower and that run's descendants, so one run can always finish.
 */

export const LOANS_MIRROR = 'loans';
/** All accounts together have an eighth of the capacity. */
const ACCOUNT_SHARE = 1 / 8 / ACCOUNTS.length;
/** Their newest borrower may wait for another signal. So they lend beyond their share, as far as plain tasks may go. */
const OVERDRAWN: readonly Account[] = Object.freeze(['signalled', 'signalled-large']);
/** The gate of the runs that wait until the ledger is current. */
const LEDGER_GATE = 'room/ledger';

export type Grant = NonNullable<Room['loan']>;

/** Returns undefined if the store has room for the run. Otherwise returns its loan, or the gate at which it must wait. */
export function admit({ store, leadership: { ledger } }: LeaderState, run: RunRecord): Grant | string | undefined {
  if (hasRoom(store, 'start')) return undefined;
  const level = levelOf(run);
  if (level === undefined || hasRoom(store, level)) return undefined;
  if (!isFilled(store, LOANS_MIRROR) || ledger.granted !== null || ledger.cleanup !== 'done')
    return `${LEDGER_GATE}/${level}`;
  const leftIn = (one: Account): number => bytesLeft(store, ledger, one);
  const borrowers = [run.executionId, ownerOf(run) ?? run.executionId];
  const used = ACCOUNTS.filter((one) => borrowers.some((id) => ledger.loans.has(loanKey(id, one))));
  const allowed = [...used, accountOf(run)];
  // A parent that spent `ordered` on its own steps could block the queue in which its next child waits.
  const held = ACCOUNTS.find((one) => holds(ledger, one, run) && (one !== 'ordered' || leftIn(one) <= 0));
  const entitled = held ?? allowed.find((one) => leftIn(one) > 0);
  const account = entitled ?? allowed.find((one) => OVERDRAWN.includes(one) && hasRoom(store, 'task'));
  // A gate lets its queues pass in turn, so they must all wait for the same accounts.
  if (account === undefined) return `room/${allowed.join()}`;
  const owed = ledger.loans.get(loanKey(run.executionId, account));
  const isNewest = owed === undefined || newestLoan(ledger, account)?.borrower === run.executionId;
  const isExclusive = entitled !== undefined && isNewest && leftIn(account) <= ADVANCE_BYTES;
  return { account, bytes: owed?.bytes ?? 0, isExclusive };
}

function bytesLeft(store: StoreClient, { lentBytes }: Ledger, account: Account): number {
  return ACCOUNT_SHARE * capacityOf(store) - (lentBytes.get(account) ?? 0);
}

/** The newest loan of each spent account. */
export function blockingLoans({ store, leadership: { ledger } }: LeaderState): Loan[] {
  return ACCOUNTS.filter((one) => bytesLeft(store, ledger, one) <= 0).flatMap((one) => newestLoan(ledger, one) ?? []);
}

/** Whether the run is the account's newest borrower, is deeper in the same tree of runs, or blocks that borrower. */
function holds(ledger: Ledger, account: Account, run: RunRecord): boolean {
  const newest = newestLoan(ledger, account);
  const blocker = ledger.blockers.get(account);
  if (blocker?.executionId === run.executionId && blocker.borrower === newest?.borrower) return true;
  const { root, depth } = ancestryOf(run);
  if (newest?.root !== root) return false;
  return newest.borrower === run.executionId || (depth > newest.depth && newest.isUnread !== true);
}

/** Returns the gate if the first run of this queue must wait for room. */
export function findRoomGate(state: LeaderState, prefix: string, run: RunRecord): string | undefined {
  const gate = admit(state, run);
  if (typeof gate !== 'string') return undefined;
  const { gates, queuesByRoot } = state.leadership.ledger;
  const { root } = ancestryOf(run);
  gates.add(gate);
  if (!gate.startsWith(LEDGER_GATE)) queuesByRoot.set(root, (queuesByRoot.get(root) ?? new Set<string>()).add(prefix));
  return gate;
}

/** Moves a run to a queue where it blocks no other kind of run. The conductor then looks at its messages. */
export function awaitRoom(before: StoredPlaced, guard: Compare): Transaction {
  const run = before.value.execution;
  const move = rewriteWaiting(before, withRoom(run, { awaits: accountOf(run) }), guard);
  return { ...move, then: [...move.then, wakeIfUnread(run.executionId, 0, 'room')] };
}

export function withLoan(run: RunRecord, assignment: Transaction): Transaction {
  const loan = run.room?.loan;
  if (loan === undefined) return assignment;
  return { ...assignment, then: [...assignment.then, putLoan(run, loan.account, loan.bytes + ADVANCE_BYTES)] };
}
