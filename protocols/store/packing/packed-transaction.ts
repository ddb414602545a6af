import type { Plain } from '../../../runtime/schema/data.js';
import type { Compare, NestedTransaction, Operation } from '../../coordinator/index.js';
import type { Transaction } from '../command.js';
import { packedText } from './packed-text.js';

/**
 * A transaction as one string, which the log can replicate and store without inspecting it. The string is a flat JSON
 * list: the comparisons, `then` and `else`, each as a length followed by its items. An item is a code and its
 * arguments. A key is written out the first time and referred to by number afterwards. Long string values
 * are in `strings` instead, which saves escaping and copying them.
 */
export type PackedTransaction = {
  readonly kind: 'packed-txn';
  readonly text: string;
  readonly strings?: readonly string[];
};

type Branches = Pick<Transaction, 'compare' | 'then' | 'else'>;

/**
 * These codes are stored in logs and must not change. A comparison or operation without its own code is written in full
 * after `AS_IT_IS`.
 */
const AS_IT_IS = 0;
const ABSENT = 1;
const UNCHANGED = 2;
const PUT = 3;
const DELETE = 4;
const GET = 5;
const GET_KEY = 6;
const NESTED = 7;
const PUT_STRING = 8;

const LONG_STRING = 256;

/**
 * The maximum length of a packed transaction. Even at three bytes per character, it stays within the log's command size
 * limit.
 */
const LENGTH_MAX = 320 * 1024;

/**
 * Encodes a transaction as a compact string. Returns undefined if the transaction contains byte arrays or is so long
 * that this would save little.
 */
export function packTransaction(transaction: Branches): PackedTransaction | undefined {
  const packer = new Packer();
  packer.branches(transaction);
  const text = packedText(packer.items, LENGTH_MAX);
  if (text === undefined) return undefined;
  const { strings } = packer;
  return strings.length === 0 ? { kind: 'packed-txn', text } : { kind: 'packed-txn', text, strings };
}

/** Unpacks a transaction. Its `requestId` is empty. */
export function unpackTransaction({ text, strings = [] }: PackedTransaction): Transaction {
  const { compare, then, else: otherwise } = new Unpacker(JSON.parse(text) as Plain[], strings).branches();
  return { kind: 'txn', requestId: '', compare, then, else: otherwise };
}

class Packer {
  readonly items: Plain[] = [];
  readonly strings: string[] = [];
  readonly #keys = new Map<string, number>();

  branches({ compare, then, else: otherwise }: Branches): void {
    this.items.push(compare.length);
    for (const one of compare) this.#compare(one);
    this.#operations(then);
    this.#operations(otherwise);
  }

  #compare(compare: Compare): void {
    const { key, target, operator, operand, end, prefix } = compare;
    const isOfOneKey = operator === '=' && (end ?? prefix) === undefined;
    if (isOfOneKey && target === 'mod') this.items.push(UNCHANGED, this.#key(key), operand);
    else if (isOfOneKey && target === 'create' && operand === 0) this.items.push(ABSENT, this.#key(key));
    else this.items.push(AS_IT_IS, compare);
  }

  #operations(operations: readonly Operation[]): void {
    this.items.push(operations.length);
    for (const operation of operations) this.#operation(operation);
  }

  #operation(operation: Operation): void {
    const { items } = this;
    if (operation.kind === 'txn') {
      items.push(NESTED);
      this.branches(operation);
    } else if (operation.kind === 'put' && isBarePut(operation)) {
      const { key, value } = operation;
      const isLong = typeof value === 'string' && value.length >= LONG_STRING;
      if (isLong) items.push(PUT_STRING, this.#key(key), this.strings.push(value) - 1);
      else items.push(PUT, this.#key(key), value);
    } else if (operation.kind === 'delete' && operation.previous === undefined) {
      items.push(DELETE, this.#key(operation.key));
    } else if (operation.kind === 'get' && operation.revision === undefined && operation.keysOnly !== false) {
      items.push(operation.keysOnly === true ? GET_KEY : GET, this.#key(operation.key));
    } else items.push(AS_IT_IS, operation);
  }

  #key(key: string): string | number {
    const known = this.#keys.get(key);
    if (known === undefined) this.#keys.set(key, this.#keys.size);
    return known ?? key;
  }
}

function isBarePut({ leaseId, previous, ignoreValue, ignoreLease }: Extract<Operation, { kind: 'put' }>): boolean {
  return leaseId === '' && (previous ?? ignoreValue ?? ignoreLease) === undefined;
}

class Unpacker {
  readonly #keys: string[] = [];
  #at = 0;

  constructor(
    private readonly items: readonly Plain[],
    private readonly strings: readonly string[],
  ) {}

  branches(): NestedTransaction {
    // Preallocate, because pushing to an empty array reserves 17 slots and most of these lists have two or three items.
    const compare = new Array<Compare>(this.#next() as number);
    for (let at = 0; at < compare.length; at++) compare[at] = this.#compare();
    return { kind: 'txn', compare, then: this.#operations(), else: this.#operations() };
  }

  #compare(): Compare {
    switch (this.#next()) {
      case ABSENT:
        return { key: this.#key(), target: 'create', operator: '=', operand: 0 };
      case UNCHANGED:
        return { key: this.#key(), target: 'mod', operator: '=', operand: this.#next() };
      default:
        return this.#next() as Compare;
    }
  }

  #operations(): Operation[] {
    const operations = new Array<Operation>(this.#next() as number);
    for (let at = 0; at < operations.length; at++) operations[at] = this.#operation();
    return operations;
  }

  #operation(): Operation {
    switch (this.#next()) {
      case NESTED:
        return this.branches();
      case PUT:
        return { kind: 'put', key: this.#key(), value: this.#next(), leaseId: '' };
      case PUT_STRING:
        return { kind: 'put', key: this.#key(), value: this.strings[this.#next() as number]!, leaseId: '' };
      case DELETE:
        return { kind: 'delete', key: this.#key() };
      case GET:
        return { kind: 'get', key: this.#key() };
      case GET_KEY:
        return { kind: 'get', key: this.#key(), keysOnly: true };
      default:
        return this.#next() as Operation;
    }
  }

  #key(): string {
    const key = this.#next() as string | number;
    if (typeof key === 'number') return this.#keys[key]!;
    this.#keys.push(key);
    return key;
  }

  #next(): Plain {
    return this.items[this.#at++] as Plain;
  }
}
