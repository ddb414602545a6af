import type { Plain } from '../../runtime/schema/data.js';
import { comparePlain, plainEqual } from '../../runtime/schema/plain-value.js';
import { t, type Infer, type Type, type Variants } from '../../runtime/schema/schema.js';

/*
 * The building blocks of transactions and reads: etcd's v3 KV API as plain data. The optional fields need a
 * multi-version store (ranges, old revisions, sorting, previous values, nesting). Other coordinators reject them with
 * `invalid`; see `findMultiVersionField`.
 */

export const compareType = t.object({
  key: t.string,
  /** `create` and `mod` are revisions (0: no such key), `version` counts changes since creation, `lease` is a lease id. */
  target: t.oneOf('create', 'mod', 'version', 'lease', 'value'),
  operator: t.oneOf('=', '!=', '<', '>'),
  operand: t.plain,
  /** Compares every key k with `key` <= k < `end`. An empty range is treated like a missing key. */
  end: t.optional(t.string),
  /** Compares every key that starts with `key`. Cannot be combined with `end`. */
  prefix: t.optional(t.bool),
});
export type Compare = Infer<typeof compareType>;

/**
 * As the `limit` of a range that has only bounds and a revision, this asks a multi-version store for as many entries as
 * fit in a message. It is a limit and not a field, because release 0.5.0 rejects unknown fields.
 */
export const ONE_PAGE = Number.MAX_SAFE_INTEGER;

/** Restricts a prefix to the keys with `from` <= key < `end`. */
const boundFields = { from: t.optional(t.string), end: t.optional(t.string) };

const sortType = t.object({
  by: t.oneOf('key', 'version', 'create', 'mod', 'value'),
  order: t.oneOf('ascending', 'descending'),
});
export type Sort = Infer<typeof sortType>;

const flatOperations = {
  /**
   * Writes a key. An empty `leaseId` attaches no lease. `previous` returns the previous entry. `ignoreValue` keeps the
   * current value (pass a null `value`) and `ignoreLease` keeps the current lease (pass an empty `leaseId`). Both fail
   * with `key-not-found` if the key does not exist.
   */
  put: {
    key: t.string,
    value: t.plain,
    leaseId: t.string,
    previous: t.optional(t.bool),
    ignoreValue: t.optional(t.bool),
    ignoreLease: t.optional(t.bool),
  },
  delete: { key: t.string, previous: t.optional(t.bool) },
  'delete-prefix': { prefix: t.string, ...boundFields, previous: t.optional(t.bool) },
  /** Reads a key, at `revision` if that is not 0. With `keysOnly`, the value is null. */
  get: { key: t.string, revision: t.optional(t.int), keysOnly: t.optional(t.bool) },
  /**
   * Reads a range in key order, or ordered by `sort` with ties in key order. A `limit` of 0 means no limit. `count`
   * also returns the number of keys in the range, ignoring the limit and filters; `countOnly` returns only that number.
   * The revision filters are inclusive, and 0 disables a filter.
   */
  range: {
    prefix: t.string,
    limit: t.int,
    ...boundFields,
    revision: t.optional(t.int),
    sort: t.optional(sortType),
    keysOnly: t.optional(t.bool),
    count: t.optional(t.bool),
    countOnly: t.optional(t.bool),
    minModRevision: t.optional(t.int),
    maxModRevision: t.optional(t.int),
    minCreateRevision: t.optional(t.int),
    maxCreateRevision: t.optional(t.int),
  },
};

export type NestedTransaction = {
  readonly kind: 'txn';
  readonly compare: readonly Compare[];
  readonly then: readonly Operation[];
  readonly else: readonly Operation[];
};

/**
 * An operation in a transaction. It can itself be a transaction. Nested comparisons see the state from before the
 * outermost transaction. All nested writes share one revision.
 */
export type Operation = Variants<typeof flatOperations> | NestedTransaction;

/** The maximum nesting depth of transactions. */
const NESTING_MAX = 8;

function operationTypeAt(depthLeft: number): Type<Operation> {
  if (depthLeft === 0) return t.variants(flatOperations);
  const branch = t.array(operationTypeAt(depthLeft - 1));
  const txn = { compare: t.array(compareType), then: branch, else: branch };
  return t.variants({ ...flatOperations, txn }) as Type<Operation>;
}

export const operationType: Type<Operation> = operationTypeAt(NESTING_MAX);

export const keyValueType = t.object({
  key: t.string,
  value: t.plain,
  createRevision: t.int,
  modRevision: t.int,
  version: t.int,
  leaseId: t.string,
});
export type KeyValue = Infer<typeof keyValueType>;

/** Why a request failed, and whether it may have taken effect. */
export const coordinatorErrorType = t.oneOf(
  'unavailable', // no leader or no reachable store: the request did not take effect
  'unknown', // timed out or lost: the request may have taken effect
  'compacted', // the requested revision has been compacted
  'future-revision', // the requested revision does not exist yet
  'lease-not-found',
  'lease-exists', // the requested lease id is already in use
  'key-not-found', // a put with `ignoreValue` or `ignoreLease` on a missing key
  'invalid',
);
export type CoordinatorError = Infer<typeof coordinatorErrorType>;

const flatResults = {
  /** `previous`, if requested, is the previous entry, or null if there was none. */
  put: { previous: t.optional(t.nullable(keyValueType)) },
  delete: { deleted: t.int, previous: t.optional(t.array(keyValueType)) },
  get: { found: t.nullable(keyValueType) },
  range: { found: t.array(keyValueType), more: t.bool, count: t.optional(t.int) },
  /**
   * Occurs only in a read, if this operation requested a revision that the store does not have. In a transaction, such
   * an operation fails the whole transaction instead.
   */
  refused: { error: coordinatorErrorType, detail: t.string },
};

export type NestedResult = {
  readonly kind: 'txn';
  readonly succeeded: boolean;
  readonly results: readonly OperationResult[];
};
export type OperationResult = Variants<typeof flatResults> | NestedResult;

function resultTypeAt(depthLeft: number): Type<OperationResult> {
  if (depthLeft === 0) return t.variants(flatResults);
  const txn = { succeeded: t.bool, results: t.array(resultTypeAt(depthLeft - 1)) };
  return t.variants({ ...flatResults, txn }) as Type<OperationResult>;
}

export const operationResultType: Type<OperationResult> = resultTypeAt(NESTING_MAX);

const PLAIN_FIELDS: ReadonlySet<string> = new Set(['kind', 'key', 'value', 'leaseId', 'prefix', 'limit']);
const PLAIN_COMPARE_FIELDS: ReadonlySet<string> = new Set(['key', 'target', 'operator', 'operand']);

/** Returns the first field of an operation or comparison that needs a multi-version store, or undefined. */
export function findMultiVersionField(asked: Operation | Compare): string | undefined {
  if (!('kind' in asked)) return Object.keys(asked).find((name) => !PLAIN_COMPARE_FIELDS.has(name));
  return asked.kind === 'txn' ? 'a nested transaction' : Object.keys(asked).find((name) => !PLAIN_FIELDS.has(name));
}

/** Whether a key's entry satisfies a comparison. As in etcd, a value comparison on a missing key is always false. */
export function entryMeets(entry: KeyValue | undefined, { target, operator, operand }: Compare): boolean {
  switch (target) {
    case 'create':
      return relates(entry?.createRevision ?? 0, operator, operand);
    case 'mod':
      return relates(entry?.modRevision ?? 0, operator, operand);
    case 'version':
      return relates(entry?.version ?? 0, operator, operand);
    case 'lease':
      return relates(entry?.leaseId ?? '', operator, operand);
    case 'value':
      return entry !== undefined && relates(entry.value, operator, operand);
  }
}

/** Only two numbers, two strings or two byte strings are ordered. For other values `<` and `>` are false. */
function relates(actual: Plain, operator: Compare['operator'], operand: Plain): boolean {
  if (operator === '=') return plainEqual(actual, operand);
  if (operator === '!=') return !plainEqual(actual, operand);
  const ordered =
    (typeof actual === 'number' && typeof operand === 'number') ||
    (typeof actual === 'string' && typeof operand === 'string') ||
    (actual instanceof Uint8Array && operand instanceof Uint8Array);
  if (!ordered) return false;
  const order = comparePlain(actual, operand);
  return operator === '<' ? order < 0 : order > 0;
}
