import { readHistory } from '../../histories/index.js';
import { checkLinearizable, MODELS, type AnyModel } from '../index.js';

/**
 * Checks a history of JSON lines against the named model and returns the verdict. Throws if an operation is invalid.
 */
export function verdict(name: string, ...calls: readonly string[]): string {
  const model = MODELS[name]?.make() as AnyModel;
  const { operations } = readHistory(calls.join('\n'), { file: 'h' });
  for (const operation of operations) {
    const fault = model.fault?.(operation);
    if (fault !== undefined) throw new Error(fault);
  }
  return checkLinearizable(model, operations).verdict;
}

type Fields = Readonly<Record<string, unknown>>;

export function invoke(process: number, f: string, fields: Fields = {}): string {
  return JSON.stringify({ process, type: 'invoke', f, ...fields });
}

export function ok(process: number, f: string, fields: Fields = {}): string {
  return JSON.stringify({ process, type: 'ok', f, ...fields });
}

export function info(process: number, f: string): string {
  return JSON.stringify({ process, type: 'info', f });
}

/** An invocation followed immediately by its completion. */
export function call(
  process: number,
  f: string,
  value: unknown,
  result?: unknown,
  times?: readonly [number, number],
): string {
  const argument = value === undefined ? {} : { value };
  const returned = result === undefined ? {} : { value: result };
  const [calledMs, returnedMs] = times === undefined ? [{}, {}] : times.map((timeMs) => ({ timeMs }));
  return `${invoke(process, f, { ...argument, ...calledMs })}\n${ok(process, f, { ...returned, ...returnedMs })}`;
}
