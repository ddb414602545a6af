import type { Plain } from '../../../runtime/schema/data.js';
import { isOpen, type Operation } from '../histories/index.js';
import { plainKey } from '../linearizability/index.js';
import { weakestRuledOut, type Consistency } from './anomalies/anomalies.js';
import { Budget, OutOfTime } from './budget.js';
import type { Evidence } from './graph/evidence.js';
import { findCycles, type FoundCycle } from './graph/find-cycles.js';
import { Findings } from './anomalies/findings.js';
import { GraphBuilder, type Graph } from './graph/graph.js';
import { ListDependencies } from './list-append/list-dependencies.js';
import { findListOrders } from './list-append/list-orders.js';
import { findLostUpdates, type VersionOf } from './anomalies/lost-updates.js';
import { RegisterDependencies, type KeyOrder } from './rw-register/register-dependencies.js';
import { findVersions } from './rw-register/register-versions.js';
import { reportAnomalies, type Anomaly } from './anomalies/report-anomalies.js';
import type { Times } from './graph/smallest-cycle.js';
import { addProcessOrder, addRealTimeOrder } from './graph/time-orders.js';
import { readTransactions, type Transaction, type TransactionHistory, type Workload } from './history/transaction.js';
import { checkInternalConsistency } from './anomalies/internal-consistency.js';
import { collectWrites, findCommitted } from './history/writes.js';

export interface TransactionCheckOptions {
  /** The consistency model to check. Default: `strict-serializable`. */
  readonly consistency?: Consistency;
  /** Transactions that definitely aborted. Reading their writes is an anomaly. */
  readonly failed?: readonly Operation[];
  /** The initial value of the registers: one value for all, or an object keyed by register name. Default: nil. */
  readonly initial?: Plain;
  /** The consistency that each individual register is assumed to have. Default: `unknown`. */
  readonly keyOrder?: KeyOrder;
  /** The file name to show in errors. */
  readonly file?: string;
  /**
   * Called every few thousand steps. Return false to stop the check. Use it for timeouts and progress reports. Default:
   * never stop.
   */
  readonly goesOn?: (steps: number) => boolean;
}

export interface TransactionCheckResult {
  /** `unknown` means that the check was stopped early and had found no forbidden anomaly. */
  readonly verdict: 'legal' | 'illegal' | 'unknown';
  readonly consistency: Consistency;
  /** The number of transactions that committed or may have. */
  readonly operations: number;
  /** The number of transactions with an unknown outcome. */
  readonly openOperations: number;
  readonly steps: number;
  /** The anomalies found. Those that the consistency model forbids come first, followed by those that it allows. */
  readonly anomalies: readonly Anomaly[];
  /** The weakest consistency models that the history violates. The history also violates all stronger models. */
  readonly ruledOut: readonly Consistency[];
}

/**
 * Checks a history of transactions with Elle's method (Kingsbury and Alvaro, 2020). It infers the version order of each
 * key from the reads, and from that the dependencies between transactions. Dependency cycles and invalid reads are
 * anomalies (Adya, 1999), and each consistency model forbids some of them. The running time is roughly linear in the
 * size of the history.
 * @throws HistoryError if a step does not belong to the workload, or a value is written to the same key twice.
 */
export function checkTransactions(
  workload: Workload,
  operations: readonly Operation[],
  options: TransactionCheckOptions = {},
): TransactionCheckResult {
  const { consistency = 'strict-serializable', failed = [], file = 'history', goesOn = () => true } = options;
  const inOrder = [...operations].sort((left, right) => left.calledAt - right.calledAt);
  const budget = new Budget(goesOn);
  const findings = new Findings();
  const cycles: FoundCycle[] = [];
  let anomalies: readonly Anomaly[] = [];
  let isComplete = true;
  try {
    const history = readTransactions(workload, inOrder, failed, file, budget);
    const { evidence, isCommitted } = findEvidence(history, findings, options, file, budget);
    try {
      const graph = graphOf(history, evidence, isCommitted, budget);
      findCycles(graph, timesOf(history.transactions), budget, cycles);
    } finally {
      // If time runs out, the anomalies found so far are still reported.
      anomalies = reportAnomalies(history, evidence, findings, cycles, consistency);
    }
  } catch (error) {
    if (!(error instanceof OutOfTime)) throw error;
    isComplete = false;
  }
  const isIllegal = anomalies.some(({ isForbidden }) => isForbidden);
  const otherwise = isComplete ? 'legal' : 'unknown';
  return {
    verdict: isIllegal ? 'illegal' : otherwise,
    consistency,
    operations: operations.length,
    openOperations: operations.filter(isOpen).length,
    steps: budget.steps,
    anomalies,
    ruledOut: weakestRuledOut(anomalies.map(({ name }) => name)),
  };
}

/**
 * Returns the *evidence*, which can add the dependencies between transactions to a graph and explain each of them.
 * Anomalies that are not cycles go into `findings`. The order of the calls matters: `findListOrders` and `findVersions`
 * mark the writes that were read, and the later calls use those marks.
 */
function findEvidence(
  history: TransactionHistory,
  findings: Findings,
  { initial = null, keyOrder = 'unknown' }: TransactionCheckOptions,
  file: string,
  budget: Budget,
): { readonly evidence: Evidence; readonly isCommitted: readonly boolean[] } {
  const writes = collectWrites(history, file, budget);
  if (history.workload === 'list-append') {
    const orders = findListOrders(history, writes, findings, budget);
    const strays = new Set<unknown>(orders.flatMap((order) => order.strays.map(({ list }) => list)));
    // Reads that agree on the order of a list saw the same version if they have the same length. A *stray* read is not
    // a prefix of the longest read, so its version is unknown.
    const versionOf: VersionOf = ({ value }) => (Array.isArray(value) && !strays.has(value) ? value.length : undefined);
    findLostUpdates(history, versionOf, findings);
    checkInternalConsistency(history, writes, findings);
    const isCommitted = findCommitted(history.transactions, writes);
    return { evidence: new ListDependencies(history, writes, orders, isCommitted), isCommitted };
  }
  const versions = findVersions(history, writes, initial, findings, file);
  findLostUpdates(history, ({ value }) => (value === undefined ? undefined : plainKey(value)), findings);
  checkInternalConsistency(history, writes, findings);
  const isCommitted = findCommitted(history.transactions, writes);
  return { evidence: new RegisterDependencies(history, versions, isCommitted, keyOrder), isCommitted };
}

function graphOf(
  history: TransactionHistory,
  evidence: Evidence,
  isCommitted: readonly boolean[],
  budget: Budget,
): Graph {
  const { transactions } = history;
  const graph = new GraphBuilder(transactions.length);
  evidence.addTo(graph, budget);
  const committed = [...isCommitted.keys()].filter((transaction) => isCommitted[transaction]);
  addProcessOrder(graph, transactions, committed);
  addRealTimeOrder(graph, transactions, committed);
  return graph.build();
}

function timesOf(transactions: readonly Transaction[]): Times {
  return {
    called: Float64Array.from(transactions, ({ operation }) => operation.calledAt),
    returned: Float64Array.from(transactions, ({ operation }) => operation.returnedAt),
  };
}
