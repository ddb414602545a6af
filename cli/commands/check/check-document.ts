import type { Operation } from '../../../sim/checkers/histories/index.js';
import { describeOperation } from '../../../sim/checkers/linearizability/index.js';
import type { CheckedHistory } from './checked-history.js';
import type { AnomalyInstance, TransactionCheckResult } from '../../../sim/checkers/transactions/index.js';

/** The output of `--json`, described in docs/reference/histories.md. An undefined field is left out. */
export function checkDocument(checked: readonly CheckedHistory[]): object {
  const verdicts = checked.map(({ result }) => result.verdict);
  const verdict = verdicts.includes('illegal') ? 'illegal' : verdicts.includes('unknown') ? 'unknown' : 'legal';
  return { version: 1, verdict, histories: checked.map(historyDocument) };
}

function historyDocument({ file, format, model, algorithm, result, wallMs, transactions }: CheckedHistory): object {
  const { verdict, operations, openOperations, steps, counterexample, unknownBecause, explanation } = result;
  return {
    file,
    format,
    model,
    algorithm,
    verdict,
    unknownBecause,
    explanation,
    operations,
    openOperations,
    steps,
    wallMs: Math.round(wallMs * 1000) / 1000,
    parts: result.parts.map(({ key, verdict, operations, steps }) => ({ key, verdict, operations, steps })),
    transactions: transactions && transactionsDocument(transactions),
    counterexample: counterexample && {
      key: counterexample.key,
      culprit: operationDocument(counterexample.culprit),
      prefix: counterexample.prefix.map(operationDocument),
      states: counterexample.states,
      refusals: counterexample.refusals.map(({ reason }) => reason),
    },
  };
}

function operationDocument(operation: Operation): object {
  return { process: operation.process, line: operation.line, text: describeOperation(operation) };
}

function transactionsDocument({ consistency, ruledOut, anomalies }: TransactionCheckResult): object {
  return {
    consistency,
    ruledOut,
    anomalies: anomalies.map(({ instances, ...anomaly }) => ({
      ...anomaly,
      instances: instances.map(instanceDocument),
    })),
  };
}

function instanceDocument({ transactions, ...instance }: AnomalyInstance): object {
  return {
    transactions: transactions.map(({ name, text, operation: { process, line } }) => ({ name, process, line, text })),
    ...instance,
  };
}
