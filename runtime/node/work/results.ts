import type { WorkPort, WorkResult } from '../../ports.js';
import { findNotPlain, type Plain } from '../../schema/data.js';
import { setImmediate } from '../real-time.js';

/** The executor is external code, so its result is validated before an actor treats it as plain data. */
export function checkedResult(result: WorkResult): WorkResult {
  const fault = findNotPlain(result, 'result') ?? (isWorkResult(result) ? undefined : 'it is not a valid WorkResult');
  if (fault === undefined) return result;
  return { ok: false, error: `the work has ended, but its result cannot be kept: ${fault}`, mayHaveHappened: true };
}

function isWorkResult(result: Partial<Record<'ok' | 'value' | 'error' | 'mayHaveHappened', Plain>> | null): boolean {
  if (result?.ok === true) return result.value !== undefined;
  return result?.ok === false && typeof result.error === 'string' && typeof result.mayHaveHappened === 'boolean';
}

/** The executor of a node that has none. It fails every operation. */
export function noWork(done: (workId: number, result: WorkResult) => void): WorkPort {
  return {
    start: (workId, kind) =>
      void setImmediate(() =>
        done(workId, { ok: false, error: `this node runs no ${kind} work`, mayHaveHappened: false }),
      ),
    cancel: () => undefined,
  };
}
