import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { t, type Infer } from '../../runtime/schema/schema.js';
import { decode, type RunRecord } from '../model/run/records.js';
import { accountType, type Account } from '../model/run/room.js';
import { hashOf } from '../model/user-key.js';
import { loanKey, openKey, resultLoansPrefix } from '../store/keys.js';
import { isPresent, put } from '../store/operations.js';
import { ancestryOf, ownerOf } from './runs.js';

/*
 * A loan records the bytes that a run has added to a store without room. It is written in the same transactions as
 * those bytes, and deleted when the run ends.
 */

/** An attempt borrows this much in advance. Unless its loan is exclusive, it stops when it has added more. */
export const ADVANCE_BYTES = 128 * 1024;
/** The size of a loan itself. Counting it limits the number of loans. */
const LOAN_BYTES = 200;

const loanType = t.object({
  account: accountType,
  bytes: t.int,
  borrower: t.string,
  root: t.string,
  depth: t.int,
  /** The bytes are a child's result in the borrower's inbox. The borrower must read it before another child runs. */
  isUnread: t.optional(t.bool),
});
export type Loan = Infer<typeof loanType>;

export function loanIn(entry: KeyValue | undefined): Loan | undefined {
  return entry && decode(loanType, entry)?.value;
}

export function putLoan(run: RunRecord, account: Account, bytes: number): Operation {
  const { root, depth } = ancestryOf(run);
  const loan: Loan = { account, bytes: Math.max(LOAN_BYTES, bytes), borrower: run.executionId, root, depth };
  return put(loanKey(run.executionId, account), loan);
}

/** The result of a child or a workflow step outlives its run, so the run's owner takes over the loan. */
export function passLoanOn(run: RunRecord, account: Account, bytes: number): Operation | undefined {
  const borrower = ownerOf(run);
  if (borrower === undefined || bytes < LOAN_BYTES) return undefined;
  const { root, depth } = ancestryOf(run);
  const loan: Loan = { account, bytes, borrower, root, depth: depth - 1, isUnread: run.parent !== undefined };
  const then = [put(resultLoansPrefix(borrower) + hashOf(run.executionId), loan)];
  return { kind: 'txn', compare: [isPresent(openKey(borrower))], then, else: [] };
}
