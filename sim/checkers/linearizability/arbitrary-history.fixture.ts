import * as fc from 'fast-check';
import type { Plain } from '../../../runtime/schema/data.js';
import { pairEvents, type HistoryEvent, type Operation } from '../histories/index.js';

/** An invocation and the result that it will get. */
export interface Call {
  readonly f: string;
  readonly key: string | null;
  readonly argument: Plain;
  readonly result: Plain | undefined;
}

interface Move {
  readonly process: number;
  readonly call: Call;
  readonly outcome: 'ok' | 'info';
}

const PROCESSES = 3;

/**
 * Generates histories of a few arbitrarily interleaved processes. Results are random, so some histories are
 * linearizable and many are nearly so. As in Jepsen, a process gets a new id after an operation with an unknown
 * outcome.
 */
export function arbitraryHistory(call: fc.Arbitrary<Call>, operationsMax: number): fc.Arbitrary<readonly Operation[]> {
  const move = fc.record({
    process: fc.nat(PROCESSES - 1),
    call,
    outcome: fc.constantFrom<'ok' | 'info'>('ok', 'ok', 'ok', 'info'),
  });
  return fc
    .array(move, { minLength: 1, maxLength: 2 * operationsMax })
    .map((moves) => operationsOf(moves, operationsMax));
}

/**
 * Builds a history from generated `moves`, each of which names a process. If that process is idle, it invokes an
 * operation. Otherwise it completes its current operation.
 */
function operationsOf(moves: readonly Move[], operationsMax: number): readonly Operation[] {
  const names = Array.from({ length: PROCESSES }, (_, process) => process);
  const inFlight = new Map<number, Call>();
  const events: HistoryEvent[] = [];
  let called = 0;
  moves.forEach(({ process, call, outcome }, index) => {
    const name = names[process] ?? process;
    const invoked = inFlight.get(name);
    const line = index + 1;
    if (invoked === undefined) {
      if (called++ >= operationsMax) return;
      inFlight.set(name, call);
      events.push({ process: name, type: 'invoke', f: call.f, key: call.key, value: call.argument, line });
      return;
    }
    inFlight.delete(name);
    events.push({ process: name, type: outcome, f: invoked.f, key: invoked.key, value: invoked.result, line });
    if (outcome === 'info') names[process] = name + PROCESSES;
  });
  return pairEvents(events, 'drawn');
}

/** Register operations. There are few values, so random results are often valid. */
export const registerCall: fc.Arbitrary<Call> = fc.oneof(
  fc.record({
    f: fc.constant('read'),
    key: fc.constant(null),
    argument: fc.constant(null),
    result: fc.constantFrom(null, 0, 1, undefined),
  }),
  fc.record({
    f: fc.constant('write'),
    key: fc.constant(null),
    argument: fc.constantFrom(0, 1),
    result: fc.constant(null),
  }),
  fc.record({
    f: fc.constant('cas'),
    key: fc.constant(null),
    argument: fc.tuple(fc.constantFrom(0, 1), fc.constantFrom(0, 1)),
    result: fc.constantFrom(null, false),
  }),
);

export const keyedCall: fc.Arbitrary<Call> = fc.oneof(
  fc.record({
    f: fc.constant('get'),
    key: fc.constantFrom('x', 'y'),
    argument: fc.constant(null),
    result: fc.constantFrom('', 'a', 'ab', 'b', undefined),
  }),
  fc.record({
    f: fc.constant('append'),
    key: fc.constantFrom('x', 'y'),
    argument: fc.constantFrom('a', 'b'),
    result: fc.constant(null),
  }),
  fc.record({
    f: fc.constant('put'),
    key: fc.constantFrom('x', 'y'),
    argument: fc.constantFrom('', 'a'),
    result: fc.constant(null),
  }),
);

export const queueCall: fc.Arbitrary<Call> = fc.oneof(
  fc.record({
    f: fc.constant('enqueue'),
    key: fc.constant(null),
    argument: fc.constantFrom(1, 2),
    result: fc.constant(null),
  }),
  fc.record({
    f: fc.constant('dequeue'),
    key: fc.constant(null),
    argument: fc.constant(null),
    result: fc.constantFrom(null, 1, 2, undefined),
  }),
);

export const mutexCall: fc.Arbitrary<Call> = fc.oneof(
  fc.record({
    f: fc.constant('acquire'),
    key: fc.constant(null),
    argument: fc.constant(null),
    result: fc.constantFrom(null, false, 1, 2),
  }),
  fc.record({
    f: fc.constant('release'),
    key: fc.constant(null),
    argument: fc.constant(null),
    result: fc.constantFrom(null, false),
  }),
  fc.record({
    f: fc.constant('use'),
    key: fc.constant(null),
    argument: fc.constantFrom(1, 2),
    result: fc.constantFrom(null, false),
  }),
);

export const transactionCall: fc.Arbitrary<Call> = fc
  .array(fc.tuple(fc.constantFrom('read', 'write'), fc.constantFrom('x', 'y'), fc.constantFrom(0, 1, null)), {
    minLength: 1,
    maxLength: 2,
  })
  .map((steps) => ({
    f: 'txn',
    key: null,
    argument: steps.map(([kind, name, value]) => [kind, name, kind === 'read' ? null : value]),
    result: steps.map((step) => [...step]),
  }));

const one = (f: string, argument: Plain, result: Plain | undefined): Call => ({ f, key: null, argument, result });

/** Counter operations: increments by 1, and reads whose random results are often valid. */
export const tickCall: fc.Arbitrary<Call> = fc.oneof(
  fc.constant(one('add', 1, null)),
  fc.constantFrom(0, 1, 1, 2, 3, undefined).map((count) => one('read', null, count)),
);

/** Counter operations that add different amounts. */
export const counterCall: fc.Arbitrary<Call> = fc.oneof(
  fc.constantFrom(1, 2, -1, 0).map((amount) => one('add', amount, null)),
  fc.constantFrom(-1, 0, 1, 2, 3, undefined).map((count) => one('get', null, count)),
);

/** Counter operations that add only positive amounts, so that the reads can be linearized without a search. */
export const risingCall: fc.Arbitrary<Call> = fc.oneof(
  fc.constantFrom(1, 2, 3).map((amount) => one('add', amount, null)),
  fc.constantFrom(0, 1, 2, 3, 4, 5, undefined).map((count) => one('get', null, count)),
);

export const setCall: fc.Arbitrary<Call> = fc.oneof(
  fc.constantFrom(1, 2, 3).map((element) => one('add', element, null)),
  fc.constantFrom([], [1], [2], [1, 2], [3, 1], [1, 2, 3], [2, 2], undefined).map((read) => one('read', null, read)),
);

export const appendCall: fc.Arbitrary<Call> = fc.oneof(
  fc.constantFrom(1, 2, 3).map((item) => one('append', item, null)),
  fc.constantFrom([], [1], [2], [1, 2], [2, 1], [1, 2, 3], [1, 1], undefined).map((read) => one('read', null, read)),
);

export const bagCall: fc.Arbitrary<Call> = fc.oneof(
  fc.constantFrom(1, 2).map((item) => one('enqueue', item, null)),
  fc.constantFrom(1, 2, null, undefined).map((item) => one('dequeue', null, item)),
);

/** Queue operations in which no dequeue finds the queue empty, so that the history can be checked without a search. */
export const takenCall: fc.Arbitrary<Call> = fc.oneof(
  fc.constantFrom(1, 2, 3).map((item) => one('enqueue', item, null)),
  fc.constantFrom(1, 2, 3).map((item) => one('dequeue', null, item)),
);

export const bankCall: fc.Arbitrary<Call> = fc.oneof(
  fc.constant(one('transfer', { from: 'a', to: 'b', amount: 1 }, null)),
  fc
    .constantFrom<Plain | undefined>(
      { a: 1, b: 1 },
      { a: 1, b: 1 },
      { a: 0, b: 2 },
      { a: 3, b: -1 },
      { a: 2, b: 1 },
      undefined,
    )
    .map((read) => one('read', null, read)),
);

/** Whether a dequeue is pending, or two returned the same value. Until the end, it is then unclear which took a value. */
export function hasDoubtfulDequeue(operations: readonly Operation[]): boolean {
  const results = operations.filter(({ f, result }) => f === 'dequeue' && result !== null).map(({ result }) => result);
  return results.includes(undefined) || new Set(results).size < results.length;
}
