import type { Plain } from '../../../runtime/schema/data.js';
import {
  checkSequential,
  findSessionViolation,
  SESSION_GUARANTEES,
  type SessionGuarantee,
} from '../../../sim/checkers/guarantees/index.js';
import { isOpen, type Operation } from '../../../sim/checkers/histories/index.js';
import type { AnyModel, CheckProgress, CheckResult, Verdict } from '../../../sim/checkers/linearizability/index.js';

/** Checks a guarantee weaker than linearizability: `sequential`, `sessions`, or one of the four session guarantees. */
export function checkWeaker(
  guarantee: string,
  file: string,
  model: AnyModel,
  operations: readonly Operation[],
  goesOn: (progress: CheckProgress) => boolean,
): CheckResult {
  if (guarantee === 'sequential') {
    const { verdict, steps, explanation } = checkSequential(model, operations, { goesOn });
    return asResult(operations, verdict, steps, explanation);
  }
  const wanted = SESSION_GUARANTEES.filter(
    (one) => guarantee === 'sessions' || guarantee === one,
  ) as SessionGuarantee[];
  // A read may return the initial value of the register or store, although no operation wrote it.
  const initial = model.initial(null) as Plain;
  const found = findSessionViolation(operations, wanted, initial, file);
  const explanation = found && `line ${found.culprit.line}: ${found.explanation}`;
  return asResult(operations, found === undefined ? 'legal' : 'illegal', operations.length, explanation);
}

function asResult(
  operations: readonly Operation[],
  verdict: Verdict,
  steps: number,
  explanation: string | undefined,
): CheckResult {
  return {
    verdict,
    operations: operations.length,
    openOperations: operations.filter(isOpen).length,
    steps,
    parts: [{ key: null, verdict, operations: operations.length, steps }],
    explanation,
    ...(verdict === 'unknown' ? { unknownBecause: 'time' as const } : {}),
  };
}
