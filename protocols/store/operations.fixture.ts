import * as fc from 'fast-check';
import type { Plain } from '../../runtime/schema/data.js';
import type { Compare, Operation } from '../coordinator/index.js';
import type { StoreCommand } from './index.js';

/** The values that generated operations use. Keep each set small, so that commands interact. */
export interface Choices {
  readonly requestId: fc.Arbitrary<string>;
  readonly leaseId: fc.Arbitrary<string>;
  readonly value: fc.Arbitrary<Plain>;
  readonly revision: fc.Arbitrary<number>;
}

const key = fc.constantFrom('a', 'a/1', 'a/2', 'a/2/x', 'b', 'b/1', 'c', 'é');
const prefix = fc.constantFrom('', 'a', 'a/', 'a/2', 'b', 'z');
const asked = fc.constant(true);

/** Makes all fields optional. */
function perhaps<T>(fields: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<Partial<T>> {
  return fc.record(fields, { requiredKeys: [] }) as fc.Arbitrary<Partial<T>>;
}

function both<A, B>(first: fc.Arbitrary<A>, second: fc.Arbitrary<B>): fc.Arbitrary<A & B> {
  return fc.tuple(first, second).map(([left, right]) => ({ ...left, ...right }));
}

const bounds = fc.oneof(
  { weight: 3, arbitrary: fc.constant({}) },
  perhaps<{ from: string; end: string }>({ from: key, end: fc.constantFrom('a/15', 'b', 'b/1\0', 'é') }).filter(
    ({ from = '', end }) => end === undefined || end > from,
  ),
);

export function readOperations({ revision }: Choices): fc.Arbitrary<Operation> {
  // In a revision filter, 0 means no bound.
  const bound = fc.oneof(fc.constant(0), revision);
  const get = both(
    fc.record({ kind: fc.constant('get' as const), key }),
    perhaps<{ revision: number; keysOnly: boolean }>({ revision, keysOnly: asked }),
  );

  const range = both(
    both(fc.record({ kind: fc.constant('range' as const), prefix, limit: fc.nat(3) }), bounds),
    perhaps<Omit<Extract<Operation, { kind: 'range' }>, 'kind' | 'prefix' | 'limit' | 'from' | 'end'>>({
      revision,
      sort: fc.record({
        by: fc.constantFrom('key' as const, 'version' as const, 'create' as const, 'mod' as const, 'value' as const),
        order: fc.constantFrom('ascending' as const, 'descending' as const),
      }),
      keysOnly: asked,
      count: asked,
      countOnly: fc.boolean(),
      minModRevision: bound,
      maxModRevision: bound,
      minCreateRevision: bound,
      maxCreateRevision: bound,
    }),
  );

  return fc.oneof(get, range);
}

function flatOperations(choices: Choices): fc.Arbitrary<Operation> {
  const { value, leaseId } = choices;
  const put: fc.Arbitrary<Operation> = fc
    .record({ key, value, leaseId, previous: fc.boolean(), keeps: fc.nat(9) })
    .map(({ key, value, leaseId, previous, keeps }) => ({
      kind: 'put',
      key,
      value: keeps === 0 ? null : value,
      leaseId: keeps === 1 ? '' : leaseId,
      ...(previous ? { previous } : {}),
      ...(keeps === 0 ? { ignoreValue: true } : {}),
      ...(keeps === 1 ? { ignoreLease: true } : {}),
    }));

  return fc.oneof(
    { weight: 4, arbitrary: put },
    both(fc.record({ kind: fc.constant('delete' as const), key }), perhaps<{ previous: boolean }>({ previous: asked })),
    both(
      both(fc.record({ kind: fc.constant('delete-prefix' as const), prefix }), bounds),
      perhaps<{ previous: boolean }>({ previous: asked }),
    ),
    readOperations(choices),
  );
}

function comparisons({ value, leaseId }: Choices): fc.Arbitrary<Compare> {
  const over = fc.oneof(
    { weight: 3, arbitrary: fc.record({ key }) },
    fc.record({ key: prefix, prefix: asked }),
    fc.constantFrom({ key: 'a', end: 'b' }, { key: 'a/1', end: 'a/3' }, { key: 'x', end: 'y' }),
  );
  const operator = fc.constantFrom('=' as const, '!=' as const, '<' as const, '>' as const);
  return both(
    over,
    fc.oneof(
      fc.record({
        target: fc.constantFrom('create' as const, 'mod' as const, 'version' as const),
        operator,
        operand: fc.nat(4),
      }),
      fc.record({ target: fc.constant('lease' as const), operator, operand: leaseId }),
      fc.record({ target: fc.constant('value' as const), operator, operand: value }),
    ),
  );
}

export function transactions(choices: Choices): fc.Arbitrary<StoreCommand> {
  const flatOperation = flatOperations(choices);
  const compares = fc.array(comparisons(choices), { maxLength: 2 });
  const innerTransaction: fc.Arbitrary<Operation> = fc.letrec<{ txn: Operation; list: readonly Operation[] }>(
    (tie) => ({
      txn: fc.record({ kind: fc.constant('txn' as const), compare: compares, then: tie('list'), else: tie('list') }),
      list: fc.array(fc.oneof({ maxDepth: 2, depthIdentifier: 'txn' }, flatOperation, flatOperation, tie('txn')), {
        maxLength: 3,
      }),
    }),
  ).txn;

  const operations = fc.array(fc.oneof({ weight: 6, arbitrary: flatOperation }, innerTransaction), { maxLength: 3 });

  return fc.record({
    kind: fc.constant('txn' as const),
    requestId: choices.requestId,
    compare: compares,
    then: operations,
    else: operations,
  });
}
