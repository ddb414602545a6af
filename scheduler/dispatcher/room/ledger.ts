import type { KeyValue } from '../../../protocols/coordinator/index.js';
import type { Change } from '../../../protocols/recipes/client/mirror.js';
import { addKey, emptyKeys, keysFrom, removeKey, type SortedKeys } from '../../../protocols/store/index.js';
import { loanIn, type Loan } from '../../capacity/loans.js';
import type { Account } from '../../model/run/room.js';
import { inKey, TIME_DIGITS } from '../../store/keys.js';
import { addTo } from '../base-state.js';

/** A run that an account's newest borrower waits for, or that borrower itself. See `blockers.ts`. */
export interface Dependency {
  readonly account: Account;
  readonly borrower: string;
  readonly executionId: string;
  readonly isBehindOrderKey: boolean;
  /** The first keys of the next pages of the run's children and steps. */
  readonly cursors?: readonly string[];
}

/** The dispatcher's view of the reserve, and of the runs that wait for it. */
export interface Ledger {
  /** By store key. */
  readonly loans: Map<string, Loan>;
  /** The loans' keys, sorted by account and then newest first. */
  readonly order: SortedKeys;
  readonly lentBytes: Map<Account, number>;
  /** The loan that the watch has not shown yet. Its revision is Infinity while the assignment is in flight. */
  granted: { readonly executionId: string; revision: number } | null;
  /** The gates at which queues have waited for room. */
  readonly gates: Set<string>;
  /** The prefixes of the waiting queues, by the top-level run of their first entry. */
  readonly queuesByRoot: Map<string, Set<string>>;
  /** `owed`: a borrower has ended in a full store. No loan is granted until retention has removed that run. */
  cleanup: 'done' | 'owed' | 'requested';
  /** The store's size when retention was last asked for room. */
  requestedAtBytes: number;
  isPolling: boolean;
  /** The run that may use each spent account in place of its newest borrower. */
  readonly blockers: Map<Account, Dependency>;
  /** The search for blockers. The last run of `stack` is being read. */
  readonly search: { stack: Dependency[]; readonly seen: Set<string> };
}

export function newLedger(): Ledger {
  return {
    loans: new Map(),
    order: emptyKeys(),
    lentBytes: new Map(),
    granted: null,
    gates: new Set(),
    queuesByRoot: new Map(),
    cleanup: 'done',
    requestedAtBytes: 0,
    isPolling: false,
    blockers: new Map(),
    search: { stack: [], seen: new Set() },
  };
}

function positionOf({ account }: Loan, { key, createRevision }: KeyValue): string {
  return `${account}/${inKey(Number('9'.repeat(TIME_DIGITS)) - createRevision)}${key}`;
}

export function applyLoanChange({ loans, order, lentBytes }: Ledger, { key, before, after }: Change): void {
  const [old, loan] = [loans.get(key), loanIn(after)];
  if (old !== undefined) {
    loans.delete(key);
    removeKey(order, positionOf(old, before!));
    addTo(lentBytes, old.account, -old.bytes);
  }
  if (loan === undefined) return;
  loans.set(key, loan);
  addKey(order, positionOf(loan, after!));
  addTo(lentBytes, loan.account, loan.bytes);
}

export function newestLoan({ loans, order }: Ledger, account: Account): Loan | undefined {
  const prefix = `${account}/`;
  const [position] = keysFrom(order, prefix);
  return position?.startsWith(prefix) ? loans.get(position.slice(prefix.length + TIME_DIGITS)) : undefined;
}
