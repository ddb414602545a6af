import type { Operation } from '../../coordinator/index.js';
import { spanOf } from './range.js';
import { firstKeyFrom, isWithin, leastOf, type SortedKeys, type Span } from '../data/sorted-keys.js';

/** The keys that a list of operations may change, on any branch. */
interface Changed {
  readonly puts: Set<string>;
  readonly deletes: Span[];
}

/**
 * Looks for a key that a transaction changes twice. As in etcd, this is not allowed, because a revision has at most one
 * event per key. Two puts conflict, and so do a put and a delete. Alternative branches may put the same key, and
 * deletes may overlap. This check is stricter than etcd's in one case: one nested transaction puts a key and a later
 * one deletes it.
 */
export function findDuplicateKey(place: string, operations: readonly Operation[]): string | undefined {
  if (!hasSeveralWrites(operations) || hasSeparatePuts(operations)) return undefined;
  const changed: Changed = { puts: new Set(), deletes: [] };
  return addOperations(changed, operations, place);
}

/** Whether the operations contain more than one write. Most transactions do not, and can skip the duplicate check. */
function hasSeveralWrites(operations: readonly Operation[]): boolean {
  let changes = 0;
  for (const { kind } of operations) {
    if (kind === 'txn') return true;
    if (kind !== 'get' && kind !== 'range') changes += 1;
  }
  return changes > 1;
}

/**
 * Whether no put shares its key with another write, on any branch. That is true of nearly all transactions. The exact
 * check below takes quadratic time, because it copies the changes for each branch.
 */
function hasSeparatePuts(operations: readonly Operation[]): boolean {
  const [puts, deleted] = [new Set<string>(), new Set<string>()];
  const spans: Span[] = [];
  const add = (operation: Operation): boolean => {
    if (operation.kind === 'txn') return operation.then.every(add) && operation.else.every(add);
    if (operation.kind === 'put') {
      if (puts.has(operation.key)) return false;
      puts.add(operation.key);
    } else if (operation.kind === 'delete') deleted.add(operation.key);
    else if (operation.kind === 'delete-prefix') spans.push(spanOf(operation));
    return true;
  };
  if (!operations.every(add)) return false;
  for (const key of deleted) if (puts.has(key)) return false;
  if (spans.length === 0 || puts.size === 0) return true;
  const sorted: SortedKeys = { blocks: [[...puts].sort()] };
  return spans.every((span) => {
    const first = firstKeyFrom(sorted, leastOf(span));
    return first === undefined || !isWithin(span, first);
  });
}

function addOperations(changed: Changed, operations: readonly Operation[], place: string): string | undefined {
  for (const [index, operation] of operations.entries()) {
    const where = `${place}[${index}]`;
    const problem =
      operation.kind === 'txn'
        ? addBranches(changed, operation, where)
        : addChange(changed, operation, `${where}.${operation.kind === 'delete-prefix' ? 'prefix' : 'key'}`);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function addChange(changed: Changed, operation: Operation, where: string): string | undefined {
  if (operation.kind === 'put') return addPut(changed, operation.key, where);
  if (operation.kind === 'delete') return addDelete(changed, spanOfKey(operation.key), where);
  return operation.kind === 'delete-prefix' ? addDelete(changed, spanOf(operation), where) : undefined;
}

function spanOfKey(key: string): Span {
  return { prefix: key, end: `${key}\0` };
}

/**
 * Checks each branch of a nested transaction for keys that the enclosing operations also change. Then records the keys
 * that either branch changes.
 */
function addBranches(
  changed: Changed,
  { then, else: otherwise }: Extract<Operation, { kind: 'txn' }>,
  where: string,
): string | undefined {
  const first: Changed = { puts: new Set(changed.puts), deletes: [...changed.deletes] };
  const second: Changed = { puts: new Set(changed.puts), deletes: [...changed.deletes] };
  const problem = addOperations(first, then, `${where}.then`) ?? addOperations(second, otherwise, `${where}.else`);
  if (problem !== undefined) return problem;
  const around = changed.deletes.length;
  for (const { puts, deletes } of [first, second]) {
    for (const key of puts) changed.puts.add(key);
    changed.deletes.push(...deletes.slice(around));
  }
  return undefined;
}

function addPut(changed: Changed, key: string, where: string): string | undefined {
  if (changed.puts.has(key)) return `${where}: "${key}" is put twice in one transaction`;
  if (changed.deletes.some((span) => isWithin(span, key))) {
    return `${where}: "${key}" is put and deleted in one transaction`;
  }
  changed.puts.add(key);
  return undefined;
}

function addDelete(changed: Changed, span: Span, where: string): string | undefined {
  for (const key of changed.puts) {
    if (isWithin(span, key)) return `${where}: "${key}" is put and deleted in one transaction`;
  }
  changed.deletes.push(span);
  return undefined;
}
