import type { OperationResult } from '../../coordinator/index.js';
import { DELETED_ONE, PUT_RESULT, type Outcome } from '../command.js';
import { packedText } from './packed-text.js';

/**
 * The outcome of a packed transaction, encoded as one string. The compact form matters because each replica keeps
 * thousands of outcomes for deduplication.
 */
export type PackedOutcome = string;

/**
 * A packed outcome is a flat JSON list of codes and values. The codes are stored in snapshots and must not change. A
 * transaction's code is followed by its result count and results. A non-negative number is the count of keys that a
 * delete removed.
 */
const PUT = -1;
const SUCCEEDED = -2;
const NOT_SUCCEEDED = -3;

type Item = number | OperationResult;

const LENGTH_MAX = 64 * 1024;

/**
 * Encodes an outcome as a compact string. Failures, and outcomes that have large results or contain byte arrays, are
 * returned unchanged.
 */
export function packOutcome(outcome: Outcome): PackedOutcome | Outcome {
  if (outcome.kind !== 'txn-done') return outcome;
  const { revision, succeeded, results } = outcome;
  const items: Item[] = [revision];
  addResult(items, { kind: 'txn', succeeded, results });
  return packedText(items, LENGTH_MAX) ?? outcome;
}

export function unpackOutcome(outcome: PackedOutcome | Outcome): Outcome {
  if (typeof outcome !== 'string') return outcome;
  const left = (JSON.parse(outcome) as Item[]).reverse();
  const revision = left.pop() as number;
  const { succeeded, results } = takeResult(left) as Extract<OperationResult, { kind: 'txn' }>;
  return { kind: 'txn-done', succeeded, revision, results };
}

function addResult(items: Item[], result: OperationResult): void {
  if (result.kind === 'txn') {
    items.push(result.succeeded ? SUCCEEDED : NOT_SUCCEEDED, result.results.length);
    for (const inner of result.results) addResult(items, inner);
  } else if (result.kind === 'put' && result.previous === undefined) items.push(PUT);
  else if (result.kind === 'delete' && result.previous === undefined) items.push(result.deleted);
  else items.push(result);
}

/** Decodes the next operation result. `left` holds the remaining items in reverse order. */
function takeResult(left: Item[]): OperationResult {
  const item = left.pop()!;
  if (typeof item !== 'number') return item;
  if (item >= 0) return item === 1 ? DELETED_ONE : { kind: 'delete', deleted: item };
  if (item === PUT) return PUT_RESULT;
  const results = new Array<OperationResult>(left.pop() as number);
  for (let at = 0; at < results.length; at++) results[at] = takeResult(left);
  return { kind: 'txn', succeeded: item === SUCCEEDED, results };
}
