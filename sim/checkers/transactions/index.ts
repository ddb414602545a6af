/** An Elle-style checker for transaction isolation. It reports each anomaly with its smallest dependency cycle. */
export {
  CONSISTENCIES,
  CYCLE_ANOMALIES,
  DIRECT_ANOMALIES,
  isForbidden,
  meaningOf,
  type AnomalyName,
  type Consistency,
  type CycleAnomaly,
  type DirectAnomaly,
  type Order,
} from './anomalies/anomalies.js';
export { checkTransactions, type TransactionCheckOptions, type TransactionCheckResult } from './check-transactions.js';
export { KEY_ORDERS, type KeyOrder } from './rw-register/register-dependencies.js';
export {
  type Anomaly,
  type AnomalyInstance,
  type ExplainedDependency,
  type NamedTransaction,
} from './anomalies/report-anomalies.js';
export { WORKLOADS, type Workload } from './history/transaction.js';
