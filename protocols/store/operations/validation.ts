import { findNotPlain, type Plain } from '../../../runtime/schema/data.js';
import type { Compare, Operation } from '../../coordinator/index.js';
import type { StoreCommand, Transaction } from '../command.js';
import { findDuplicateKey } from './duplicate-keys.js';
import type { StoreLimits } from '../limits.js';
import { plainSizeBytes } from '../../../runtime/schema/plain-value.js';

/**
 * Validates a well-formed command. Returns an error message that says where the problem is and how to fix it, or
 * undefined. The messages are part of replicated outcomes and must not change (see `outcomeType`).
 */
export function findCommandFault(command: StoreCommand, limits: StoreLimits): string | undefined {
  switch (command.kind) {
    case 'txn':
      return validateTransaction(command, limits);
    case 'lease-grant':
      if (command.ttlMs < limits.minTtlMs || command.ttlMs > limits.maxTtlMs) {
        return `ttlMs: ${command.ttlMs} is not in ${limits.minTtlMs}..${limits.maxTtlMs}; ask for a time to live in that range`;
      }
      return validateId('leaseId', command.leaseId ?? '') ?? validateId('requestId', command.requestId);
    case 'lease-revoke':
      return validateId('requestId', command.requestId);
    case 'lease-expire':
    case 'skip-revisions':
      return undefined;
    case 'compact':
      return command.revision < 0
        ? `revision: ${command.revision} is negative`
        : validateId('requestId', command.requestId);
  }
}

const ID_LENGTH_MAX = 256;

function validateId(place: 'requestId' | 'leaseId', id: string): string | undefined {
  return id.length <= ID_LENGTH_MAX ? undefined : `${place}: longer than ${ID_LENGTH_MAX} characters; shorten it`;
}

function validateTransaction(command: Transaction, limits: StoreLimits): string | undefined {
  return (
    validateNested(command, limits.maxOperations, limits) ??
    findDuplicateKey('then', command.then) ??
    findDuplicateKey('else', command.else) ??
    validateId('requestId', command.requestId)
  );
}

/** As in etcd, a nested transaction's operation limit is reduced by the size of the enclosing ones. */
function validateNested(
  { compare, then, else: otherwise }: Pick<Transaction, 'compare' | 'then' | 'else'>,
  mostOperations: number,
  limits: StoreLimits,
): string | undefined {
  const longest = Math.max(compare.length, then.length, otherwise.length);
  if (longest > mostOperations) {
    return `${longest} compares or operations, more than ${mostOperations}; split the transaction`;
  }
  for (let i = 0; i < compare.length; i++) {
    const problem = validateCompare(compare[i]!, limits);
    if (problem !== undefined) return `compare[${i}].${problem}`;
  }
  const left = mostOperations - longest;
  return validateList('then', then, left, limits) ?? validateList('else', otherwise, left, limits);
}

function validateList(
  place: string,
  operations: readonly Operation[],
  mostNested: number,
  limits: StoreLimits,
): string | undefined {
  for (let i = 0; i < operations.length; i++) {
    const operation = operations[i]!;
    const problem =
      operation.kind === 'txn' ? validateNested(operation, mostNested, limits) : validateOperation(operation, limits);
    if (problem !== undefined) return `${place}[${i}].${problem}`;
  }
  return undefined;
}

/** Validates the operations of a read or of one transaction branch. */
export function findOperationsFault(
  place: string,
  operations: readonly Operation[],
  limits: StoreLimits,
): string | undefined {
  return validateList(place, operations, limits.maxOperations, limits) ?? findDuplicateKey(place, operations);
}

function validateCompare(compare: Compare, limits: StoreLimits): string | undefined {
  if (compare.target === 'lease' && typeof compare.operand !== 'string') {
    return `operand: a lease is compared with its id, a string ('' is none)`;
  }
  const counts = compare.target === 'create' || compare.target === 'mod' || compare.target === 'version';
  if (counts && !Number.isSafeInteger(compare.operand)) {
    return `operand: ${compare.target} is compared with an integer (0: no such key)`;
  }
  const { key, end, prefix } = compare;
  if (end !== undefined && prefix === true) return `end: is given together with prefix; leave one out`;
  const keyProblem = prefix === true ? validatePrefix('key', key, limits) : validateKey('key', key, limits);
  return keyProblem ?? validateBounds(key, end, limits) ?? validateValue('operand', compare.operand, limits);
}

function validateOperation(operation: Exclude<Operation, { kind: 'txn' }>, limits: StoreLimits): string | undefined {
  switch (operation.kind) {
    case 'put':
      return validatePut(operation, limits);
    case 'get':
      return validateKey('key', operation.key, limits) ?? findNegative('revision', operation.revision);
    case 'delete':
      return validateKey('key', operation.key, limits);
    case 'range':
      return validateRange(operation, limits);
    case 'delete-prefix':
      return (
        validatePrefix('prefix', operation.prefix, limits) ?? validateBounds(operation.from, operation.end, limits)
      );
  }
}

function validatePut(put: Extract<Operation, { kind: 'put' }>, limits: StoreLimits): string | undefined {
  if (put.ignoreValue === true && put.value !== null) return 'value: is given together with ignoreValue; make it null';
  if (put.ignoreLease === true && put.leaseId !== '') return `leaseId: is given together with ignoreLease; make it ''`;
  // UTF-8 encoding would replace the lone surrogate and so change the key.
  if (!put.key.isWellFormed()) return 'key: has a lone surrogate; cut a text only between whole characters';
  return validateKey('key', put.key, limits) ?? validateValue('value', put.value, limits);
}

function validateRange(range: Extract<Operation, { kind: 'range' }>, limits: StoreLimits): string | undefined {
  if (range.limit < 0) return `limit: ${range.limit} is negative; 0 is no limit`;
  return (
    validatePrefix('prefix', range.prefix, limits) ??
    validateBounds(range.from, range.end, limits) ??
    findNegative('revision', range.revision)
  );
}

function findNegative(place: string, revision: number | undefined): string | undefined {
  return revision !== undefined && revision < 0 ? `${place}: ${revision} is negative; 0 is the present` : undefined;
}

function validateBounds(from: string | undefined, end: string | undefined, limits: StoreLimits): string | undefined {
  const longest = limits.maxKeyLength + 1;
  if (from !== undefined && from.length > longest) return 'from: longer than any key';
  if (end !== undefined && end.length > longest) return 'end: longer than any key';
  if (end === undefined || end > (from ?? '')) return undefined;
  return `end: "${end}" is not after the first key of the range; end is the first key that is not in it`;
}

function validateKey(place: string, key: string, limits: StoreLimits): string | undefined {
  if (key === '') return `${place}: is empty`;
  return key.length <= limits.maxKeyLength ? undefined : `${place}: longer than ${limits.maxKeyLength} characters`;
}

function validatePrefix(place: string, prefix: string, limits: StoreLimits): string | undefined {
  return prefix.length <= limits.maxKeyLength ? undefined : `${place}: longer than ${limits.maxKeyLength} characters`;
}

function validateValue(place: string, value: Plain, limits: StoreLimits): string | undefined {
  const notPlain = findNotPlain(value, place);
  if (notPlain !== undefined) return notPlain;
  const size = plainSizeBytes(value);
  return size <= limits.maxValueBytes
    ? undefined
    : `${place}: about ${size} bytes, more than ${limits.maxValueBytes}; store it elsewhere and put its place here`;
}
