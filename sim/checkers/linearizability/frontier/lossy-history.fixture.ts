import type { Random } from '../../../../runtime/ports.js';
import type { Plain } from '../../../../runtime/schema/data.js';
import type { Operation } from '../../histories/index.js';
import * as models from '../models/index.js';

type Outcome = Pick<Operation, 'f' | 'argument' | 'result'> & Partial<Pick<Operation, 'process'>>;
/** Runs a random operation on a correct implementation. The operation has no effect unless `applies` is true. */
type Perform = (random: Random, value: number, applies: boolean) => Outcome;

export interface Subject {
  readonly model: models.AnyModel;
  start(): Perform;
  /** An operation whose result no order can explain. */
  readonly impossible: Outcome;
}

export interface Network {
  readonly operations: number;
  /** The percentage of operations that get no response. Half of them take effect. */
  readonly lost: number;
  /** The percentage of operations that overlap with up to 60 others, instead of about 3. */
  readonly slow: number;
  /** The number of different values. Default: each operation has its own. */
  readonly values?: number;
}

/** A linearizable history, as clients see it over a lossy network. */
export function lossyHistory(subject: Subject, network: Network, random: Random): readonly Operation[] {
  const perform = subject.start();
  const chance = (percent: number): boolean => random.between(0, 99) < percent;
  const operations = Array.from({ length: network.operations }, (_, index): Operation => {
    const [isLost, delayMax] = [chance(network.lost), chance(network.slow) ? 300 : 15];
    const value = network.values === undefined ? index + 1 : random.between(1, network.values);
    const outcome = perform(random, value, !isLost || chance(50));
    // The fraction keeps the times distinct.
    const at = 10 * index + index / network.operations;
    const [calledAt, returnedAt] = [at - random.between(1, delayMax), at + random.between(1, delayMax)];
    const known = { process: index, key: 'k', line: index + 1, calledAt, returnedAt, ...outcome };
    return isLost ? { ...known, result: undefined, returnedAt: Infinity } : known;
  });
  return operations.sort((left, right) => left.calledAt - right.calledAt);
}

/** A subject whose `act` returns a random operation and the state after it. */
function subjectOf<State>(
  model: models.AnyModel,
  initial: State,
  impossible: readonly [string, Plain, Plain],
  act: (
    state: State,
    value: number,
    random: Random,
  ) => readonly [f: string, argument: Plain, result: Plain, State, process?: number],
): Subject {
  const start = (): Perform => {
    let state = initial;
    return (random, value, applies) => {
      const [f, argument, result, after, process] = act(state, value, random);
      if (applies) state = after;
      return { f, argument, result, ...(process !== undefined && { process }) };
    };
  };
  return { model, start, impossible: { f: impossible[0], argument: impossible[1], result: impossible[2] } };
}

const isHeads = (random: Random): boolean => random.between(0, 1) === 0;

export const SUBJECTS: Readonly<Record<string, Subject>> = Object.freeze({
  register: subjectOf(models.casRegister(0), 0, ['read', null, -1], (held, value, random) =>
    isHeads(random) ? ['read', null, held, held] : ['write', value, null, value],
  ),
  'compare-and-set': subjectOf(models.casRegister(0), 0, ['read', null, -1], (held, value, random) => {
    if (isHeads(random)) return isHeads(random) ? ['read', null, held, held] : ['write', value, null, value];
    const expected = isHeads(random) ? held : Math.max(1, value - 2);
    return expected === held ? ['cas', [expected, value], null, value] : ['cas', [expected, value], false, held];
  }),
  'key-value': subjectOf(models.keyValue(), '', ['get', null, '?'], (held, value, random) => {
    if (isHeads(random)) return ['get', null, held, held];
    const text = `<${value}>`;
    return isHeads(random) ? ['put', text, null, text] : ['append', text, null, held + text];
  }),
  queue: subjectOf<readonly number[]>(models.queue(), [], ['dequeue', null, -1], (items, value, random) =>
    items.length < 3 && isHeads(random)
      ? ['enqueue', value, null, [...items, value]]
      : ['dequeue', null, items[0] ?? null, items.slice(1)],
  ),
  'unordered queue': subjectOf<readonly number[]>(
    models.unorderedQueue(),
    [],
    ['dequeue', null, -1],
    (items, value, random) =>
      items.length < 3 && isHeads(random)
        ? ['enqueue', value, null, [...items, value]]
        : ['dequeue', null, items.at(-1) ?? null, items.slice(0, -1)],
  ),
  counter: subjectOf(models.counter(), 0, ['read', null, -1_000_000], (count, value, random) =>
    isHeads(random) ? ['read', null, count, count] : ['add', (value % 7) - 2, null, count + (value % 7) - 2],
  ),
  set: subjectOf<readonly number[]>(models.growingSet(), [], ['read', null, [-1]], (items, value, random) =>
    isHeads(random) ? ['read', null, items, items] : ['add', value, null, [...new Set([...items, value])]],
  ),
  list: subjectOf<readonly number[]>(
    models.appendOnly(),
    [],
    ['txn', [['r', 'x', null]], [['r', 'x', [-1]]]],
    (items, value, random) =>
      isHeads(random)
        ? ['txn', [['r', 'x', null]], [['r', 'x', items]], items]
        : ['txn', [['append', 'x', value]], [['append', 'x', value]], [...items, value]],
  ),
  'multi-register': subjectOf<Record<string, number>>(
    models.multiRegister(),
    {},
    ['txn', [['r', 'x', null]], [['r', 'x', -1]]],
    (held, value, random) => {
      const [read, written] = [isHeads(random) ? 'x' : 'y', isHeads(random) ? 'x' : 'y'];
      const write = ['w', written, value];
      return [
        'txn',
        [['r', read, null], write],
        [['r', read, held[read] ?? null], write],
        { ...held, [written]: value },
      ];
    },
  ),
  mutex: subjectOf(models.mutex(), { token: 0, holder: -1 }, ['release', null, null], (held, value, random) => {
    const { token, holder } = held;
    if (holder < 0) return ['acquire', null, token + 1, { token: token + 1, holder: value }, value];
    return isHeads(random)
      ? ['acquire', null, false, held, value]
      : ['release', null, null, { token, holder: -1 }, holder];
  }),
  lease: subjectOf(models.lease(), { token: 0, isHeld: false }, ['holder', null, -5], (held, _, random) => {
    const { token, isHeld } = held;
    if (isHeads(random)) return ['holder', null, isHeld ? token : null, held];
    if (!isHeld) return ['acquire', 100, token + 1, { token: token + 1, isHeld: true }];
    return isHeads(random) ? ['renew', token, null, held] : ['release', token, null, { token, isHeld: false }];
  }),
});

/** The model as a user would first write it, without any of the optional members. */
export function withoutHints(model: models.AnyModel): models.AnyModel {
  return {
    name: model.name,
    initial: (key) => model.initial(key),
    step: (state, operation) => model.step(state, operation),
    stateKey: (state) => model.stateKey(state),
  };
}

/** Adds the subject's impossible operation near the end of the history. */
export function withImpossible({ impossible }: Subject, operations: readonly Operation[]): readonly Operation[] {
  const calledAt = 9 * operations.length;
  const added: Operation = { process: 'late', key: 'k', line: 0, calledAt, returnedAt: calledAt + 1, ...impossible };
  return [...operations, added].sort((left, right) => left.calledAt - right.calledAt);
}
