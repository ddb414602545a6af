import type { Operation } from '../../protocols/coordinator/index.js';
import { Turn } from '../../runtime/actor/turn.js';
import type { Message } from '../../runtime/schema/data.js';

/** Totals since the process started, by name. */
export type Totals = Readonly<Record<string, number>>;

type Branches = Omit<Extract<Operation, { kind: 'txn' }>, 'kind'>;

/** Counts the comparisons and operations that the store receives, in both branches. */
function operationsIn({ compare, then, else: otherwise }: Branches): number {
  const sizes = [...then, ...otherwise].map((operation) => (operation.kind === 'txn' ? operationsIn(operation) : 1));
  return sizes.reduce((sum, size) => sum + size, compare.length);
}

/**
 * Instruments the `Turn` class and `JSON`, and returns the counters. Counting takes CPU time, so measure the time
 * first. A copy is one call of `JSON.stringify` or `JSON.parse`, which is how records are packed and unpacked.
 */
export function startCounting(): Totals {
  const turns = Turn.prototype;
  const totals = { turns: 0, requests: 0, operations: 0, copies: 0 };
  const { start, ask } = turns;
  const { parse, stringify } = JSON;
  turns.start = function (...given) {
    totals.turns++;
    start.apply(this, given);
  };
  turns.ask = function (to, question: Message, options) {
    if (question.type === 'txn') totals.operations += operationsIn(question as unknown as Branches);
    if (question.type === 'read') totals.operations += (question as { operations?: unknown[] }).operations?.length ?? 0;
    if (question.type === 'txn' || question.type === 'read') totals.requests++;
    return ask.call(this, to, question, options);
  };
  JSON.parse = (...given): unknown => (totals.copies++, parse(...given));
  JSON.stringify = ((...given: [unknown]) => (totals.copies++, stringify(...given))) as typeof stringify;
  return totals;
}
