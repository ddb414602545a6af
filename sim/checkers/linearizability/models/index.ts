import type { Plain } from '../../../../runtime/schema/data.js';
import type { Model } from '../model.js';
import { appendOnly } from './append.js';
import { bank } from './bank.js';
import { counter } from './counter.js';
import { keyValue } from './key-value.js';
import { lease } from './lease.js';
import { multiRegister } from './multi-register.js';
import { mutex } from './mutex.js';
import { queue } from './queue.js';
import { casRegister } from './register.js';
import { growingSet } from './set.js';
import { unorderedQueue } from './unordered-queue.js';

export {
  appendOnly,
  bank,
  casRegister,
  counter,
  growingSet,
  keyValue,
  lease,
  multiRegister,
  mutex,
  queue,
  unorderedQueue,
};

/** A model with an opaque state type. */
export type AnyModel = Model<unknown>;

/** The built-in models by name, each with a one-line summary. `make` uses `initial` only if `hasInitial` is true. */
export const MODELS: Readonly<
  Record<string, { readonly summary: string; readonly hasInitial: boolean; make(initial?: Plain): AnyModel }>
> = {
  'cas-register': {
    summary: 'a register: read, write(v), cas([expected, v]); initially nil',
    hasInitial: true,
    make: casRegister,
  },
  kv: {
    summary: 'a key-value store: get, put(v), append(string), delete; initially the empty string',
    hasInitial: true,
    make: keyValue,
  },
  'multi-register': {
    summary: 'transactions on registers: txn([["read", "x", nil], ["write", "y", v]]); initially nil',
    hasInitial: true,
    make: multiRegister,
  },
  mutex: {
    summary: 'a lock with fencing tokens: acquire → token, release, use(token)',
    hasInitial: false,
    make: mutex,
  },
  lease: {
    summary: 'a lease: acquire(ttlMs) → token, renew(token), release(token), holder → token',
    hasInitial: false,
    make: lease,
  },
  queue: {
    summary: 'a FIFO queue: enqueue(v), dequeue → v or nil; initially empty',
    hasInitial: true,
    make: queue,
  },
  'unordered-queue': {
    summary: 'an unordered queue: enqueue(v), dequeue → v or nil, drain → [v, …]; initially empty',
    hasInitial: true,
    make: unorderedQueue,
  },
  set: {
    summary: 'a grow-only set: add(v), read → all; detects lost, stale and duplicated elements',
    hasInitial: true,
    make: growingSet,
  },
  counter: {
    summary: 'add(n), increment, decrement, read → n; initially 0',
    hasInitial: true,
    make: counter,
  },
  append: {
    summary: 'append-only lists: append(v), read → all, or txn([["append", "x", 1], ["r", "x", nil]])',
    hasInitial: true,
    make: appendOnly,
  },
  bank: {
    summary: 'transfer({from, to, amount}), read → balances; constant total, no negative balances',
    hasInitial: true,
    make: bank,
  },
};
