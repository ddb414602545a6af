import type { History } from '../../../sim/checkers/histories/index.js';
import type { Plain } from '../../../runtime/schema/data.js';

/** Returns a warning if the verdict on this history could be misleading. */
export function historyWarning({ operations }: History): string | undefined {
  const pair = operations.find(({ argument, result }) => readsByKey(argument, result));
  if (pair === undefined) return undefined;
  return `line ${pair.line} reads ${JSON.stringify(pair.argument)}, which looks like a [key value] pair from jepsen.independent. Use --independent to check each key separately.`;
}

/** True if a read operation is invoked with `[key nil]` and returns `[key value]`. */
function readsByKey(argument: Plain, result: Plain | undefined): boolean {
  if (!Array.isArray(argument) || !Array.isArray(result)) return false;
  const [[key, asked], [returnedKey]] = [argument as readonly Plain[], result as readonly Plain[]];
  return argument.length === 2 && result.length === 2 && asked === null && !Array.isArray(key) && key === returnedKey;
}
