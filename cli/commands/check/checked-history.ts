import type { Algorithm, CheckResult } from '../../../sim/checkers/linearizability/index.js';
import type { HistoryFormat } from '../../../sim/checkers/histories/index.js';
import type { TransactionCheckResult } from '../../../sim/checkers/transactions/index.js';

export interface CheckedHistory {
  readonly file: string;
  readonly format: HistoryFormat;
  readonly model: string;
  readonly algorithm: Algorithm | 'cycles';
  readonly result: CheckResult;
  /** The anomalies found, for a history of transactions. */
  readonly transactions?: TransactionCheckResult;
  readonly wallMs: number;
}
