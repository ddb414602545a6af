import type { TransactionCheckResult } from '../../../sim/checkers/transactions/index.js';

/** The extra `--json` fields for a history of transactions, described in docs/reference/histories.md. */
export interface TransactionsDocument {
  readonly consistency: string;
  readonly ruledOut: readonly string[];
  readonly anomalies: readonly AnomalyDocument[];
}

interface AnomalyDocument {
  readonly name: string;
  readonly meaning: string;
  readonly isForbidden: boolean;
  readonly count: number;
  readonly instances: readonly {
    readonly transactions: readonly {
      readonly name: string;
      readonly process: number | string;
      readonly line: number;
      readonly text: string;
    }[];
    readonly dependencies: readonly {
      readonly from: string;
      readonly to: string;
      readonly kind: string;
      readonly reason: string;
    }[];
    readonly explanation?: string;
  }[];
}

export function transactionsDocument(result: TransactionCheckResult): TransactionsDocument {
  const { consistency, ruledOut, anomalies } = result;
  return {
    consistency,
    ruledOut,
    anomalies: anomalies.map(({ instances, ...anomaly }) => ({
      ...anomaly,
      instances: instances.map(({ transactions, ...instance }) => ({
        transactions: transactions.map(({ name, text, operation: { process, line } }) => ({
          name,
          process,
          line,
          text,
        })),
        ...instance,
      })),
    })),
  };
}
