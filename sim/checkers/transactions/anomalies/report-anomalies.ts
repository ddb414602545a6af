import type { Operation } from '../../histories/index.js';
import { isForbidden, meaningOf, type AnomalyName, type Consistency } from './anomalies.js';
import type { Evidence, Namer } from '../graph/evidence.js';
import type { FoundCycle } from '../graph/find-cycles.js';
import { SHOWN_MAX, type Findings } from './findings.js';
import { KIND, type Kind } from '../graph/graph.js';
import type { Cycle } from '../graph/smallest-cycle.js';
import type { Step, Transaction, TransactionHistory } from '../history/transaction.js';
import { formatValue } from '../history/format-value.js';
import { getOrInsert, itemAt } from '../../../../runtime/collections/lists.js';

/** One kind of anomaly found in a history. */
export interface Anomaly {
  readonly name: AnomalyName;
  readonly meaning: string;
  /** Whether the checked consistency model forbids this anomaly. */
  readonly isForbidden: boolean;
  /**
   * The number of occurrences. Overlapping cycles count as one occurrence per strongly connected component of the
   * dependency graph.
   */
  readonly count: number;
  /** The first few occurrences. Cycles are sorted smallest first. */
  readonly instances: readonly AnomalyInstance[];
}

export interface AnomalyInstance {
  readonly transactions: readonly NamedTransaction[];
  /** For a cycle, its edges in order. Empty for other anomalies. */
  readonly dependencies: readonly ExplainedDependency[];
  /** For an anomaly that is not a cycle, a one-sentence explanation. */
  readonly explanation?: string;
}

export interface NamedTransaction {
  /** The transaction's name in the explanation: T1, T2 and so on. */
  readonly name: string;
  readonly operation: Operation;
  /** The transaction's steps, for example `r(x) = [1 2], append(x, 3)`. */
  readonly text: string;
}

export interface ExplainedDependency {
  readonly from: string;
  readonly to: string;
  /**
   * The kind of dependency. `ww`: `to` overwrote a write of `from`. `wr`: `to` read a write of `from`. `rw`: `from` did
   * not see a write of `to`. `process`: one process ran `from` before `to`. `realtime`: `from` completed before `to`
   * started.
   */
  readonly kind: 'ww' | 'wr' | 'rw' | 'process' | 'realtime';
  readonly reason: string;
}

/** Only this many edges of a cycle get a detailed reason. */
const REASONS_MAX = 100;

/** Builds the report. Forbidden anomalies come first. */
export function reportAnomalies(
  history: TransactionHistory,
  evidence: Evidence,
  findings: Findings,
  cycles: readonly FoundCycle[],
  consistency: Consistency,
): readonly Anomaly[] {
  const anomalies = new Map<AnomalyName, { count: number; instances: AnomalyInstance[] }>();
  for (const { name, transactions, explanation } of findings.all) {
    const anomaly = getOrInsert(anomalies, name, () => ({ count: findings.countOf(name), instances: [] }));
    anomaly.instances.push({ transactions: named(history, transactions), dependencies: [], explanation });
  }
  const smallestFirst = [...cycles].sort((left, right) => left.cycle.length - right.cycle.length);
  for (const { name, cycle } of smallestFirst) {
    const anomaly = getOrInsert(anomalies, name, () => ({ count: 0, instances: [] }));
    anomaly.count++;
    if (anomaly.count <= SHOWN_MAX) anomaly.instances.push(explainCycle(history, evidence, cycle));
  }
  const reported = [...anomalies].map(([name, anomaly]) => ({
    name,
    meaning: meaningOf(name),
    isForbidden: isForbidden(consistency, name),
    ...anomaly,
  }));
  return reported.sort((left, right) => Number(right.isForbidden) - Number(left.isForbidden));
}

function explainCycle(history: TransactionHistory, evidence: Evidence, cycle: Cycle): AnomalyInstance {
  const members = cycle.map(({ from }) => from);
  const places = new Map(members.map((member, place) => [member, place]));
  const nameOf: Namer = (transaction) => {
    const place = places.get(transaction);
    return place !== undefined
      ? `T${place + 1}`
      : `the transaction at line ${itemAt(history.transactions, transaction).operation.line}`;
  };
  const dependencies = cycle.map(({ from, to, kind }, place) => ({
    from: nameOf(from),
    to: nameOf(to),
    kind: wordOf(kind),
    reason:
      place < REASONS_MAX
        ? reasonOf(history, evidence, from, to, kind, nameOf)
        : `${nameOf(from)} precedes ${nameOf(to)}`,
  }));
  return { transactions: named(history, members), dependencies };
}

function reasonOf(
  { transactions }: TransactionHistory,
  evidence: Evidence,
  from: number,
  to: number,
  kind: Kind,
  nameOf: Namer,
): string {
  if (kind === KIND.realtime) return `${nameOf(from)} completed before ${nameOf(to)} started`;
  if (kind !== KIND.process) return evidence.explain(from, to, kind, nameOf);
  const { process } = itemAt(transactions, from).operation;
  return `process ${process} ran ${nameOf(from)} before ${nameOf(to)}`;
}

/** Every kind of anti-dependency is reported as `rw`. */
function wordOf(kind: Kind): ExplainedDependency['kind'] {
  return (['ww', 'wr', 'process', 'realtime'] as const).find((word) => KIND[word] === kind) ?? 'rw';
}

function named(history: TransactionHistory, transactions: readonly number[]): readonly NamedTransaction[] {
  return transactions.map((number, index) => {
    const transaction = itemAt(history.transactions, number);
    return { name: `T${index + 1}`, operation: transaction.operation, text: formatTransaction(history, transaction) };
  });
}

/** Formats a transaction, for example `r(x) = [1 2], append(x, 3)`. */
function formatTransaction(history: TransactionHistory, { steps }: Transaction): string {
  return steps.map((step) => formatStep(history, step)).join(', ');
}

function formatStep({ workload, keyNames }: TransactionHistory, { isWrite, key, value }: Step): string {
  const name = itemAt(keyNames, key);
  if (!isWrite) return `r(${name}) = ${formatValue(value)}`;
  return `${workload === 'list-append' ? 'append' : 'w'}(${name}, ${formatValue(value)})`;
}
