import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { CoordinatorRequest, Operation } from '../../coordinator/index.js';
import { applyCommand, emptyStore, packTransaction, type Store } from '../../store/index.js';
import { MERGE, newStoreClient, type Merging, type Settled, type StoreContext, type Transaction } from './client.js';
import { transactTogether } from './lanes.js';
import { storeHandlers, type StoreEvent } from './routing.js';

type Question = Extract<CoordinatorRequest, { type: 'txn' }>;

/** Owns a store client whose coordinator is an in-memory store. The test decides when the store responds. */
class Owner {
  readonly state = { store: newStoreClient() };
  readonly settled: Settled[] = [];
  readonly asked: { readonly question: Question; readonly tag: unknown }[] = [];
  readonly sizes: number[] = [];
  readonly #handlers = storeHandlers<Owner['state'], StoreContext>((_context, _state, event: StoreEvent) => {
    if (event.kind === 'settled') this.settled.push(event.settled);
  });
  #ids = 0;
  #isTimerSet = false;
  answerTag: unknown = null;

  constructor(readonly store: Store) {}

  get context(): StoreContext {
    return {
      node: 'n1',
      answerTag: this.answerTag,
      nowMs: () => 0,
      wallMs: () => 0,
      uniqueId: () => `id-${++this.#ids}`,
      ask: (_to: string, question: Question, { tag }: { readonly tag: unknown }) => this.asked.push({ question, tag }),
      send: () => undefined,
      observe: () => undefined,
      setTimer: () => (this.#isTimerSet = true),
      cancelTimer: () => undefined,
      random: () => ({ uint32: () => 0, between: (low: number) => low }),
    } as unknown as StoreContext;
  }

  transact(key: string, continuation: number, value: number | string = 0): void {
    const absent = { key, target: 'create', operator: '=', operand: 0 } as const;
    const then: readonly Operation[] = [{ kind: 'put', key, value, leaseId: '' }];
    const transaction: Transaction = { compare: [absent], then, else: [{ kind: 'get', key }] };
    transactTogether(this.context, this.state.store, 'lane', transaction, { continuation });
  }

  merge(transaction: Transaction, continuation: number, merging: Merging = MERGE): void {
    transactTogether(this.context, this.state.store, 'lane', transaction, { continuation }, merging);
  }

  endMoment(): void {
    if (!this.#isTimerSet) return;
    this.#isTimerSet = false;
    this.#handlers['send-lane'](this.context, this.state, { type: 'send-lane', lane: 'lane' });
  }

  answerAll(): void {
    this.endMoment();
    while (this.asked.length > 0) this.answerOne();
  }

  /** Executes the oldest request and delivers its response. */
  answerOne(): void {
    const next = this.asked.shift();
    if (next === undefined) return;
    const { requestId, compare, then, else: otherwise } = next.question;
    this.sizes.push(then.length);
    const outcome = applyCommand(this.store, { kind: 'txn', requestId, compare, then, else: otherwise }).outcome;
    this.answerTag = next.tag;
    if (outcome.kind === 'txn-done') {
      const { succeeded, revision, results } = outcome;
      const message = { type: 'txn-done', requestId, succeeded, revision, results } as const;
      this.#handlers['txn-done'](this.context, this.state, message);
    } else if (outcome.kind === 'failed') {
      const message = { type: 'failed', requestId, error: outcome.error, detail: '' } as const;
      this.#handlers.failed(this.context, this.state, message);
    }
  }
}

const commands = fc.array(
  fc.oneof(
    fc.record({ kind: fc.constant('transact' as const), key: fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f') }),
    fc.record({ kind: fc.constant('answer' as const) }),
    fc.record({ kind: fc.constant('end-moment' as const) }),
  ),
  { maxLength: 60 },
);

test('each batched transaction gets exactly one result, and the first one to create a key wins', async () => {
  await fc.assert(
    fc.property(commands, (drawn) => {
      const owner = new Owner(emptyStore());
      const wanted: string[] = [];
      for (const command of drawn) {
        if (command.kind === 'answer') owner.answerOne();
        else if (command.kind === 'end-moment') owner.endMoment();
        else owner.transact(command.key, wanted.push(command.key) - 1);
      }
      owner.answerAll();
      const ends = new Map(
        owner.settled.map((end) => [(end.continuation as { continuation: number }).continuation, end.kind]),
      );
      expect(owner.settled.length).toBe(wanted.length);
      expect(ends.size).toBe(wanted.length);
      wanted.forEach((key, index) => expect(ends.get(index)).toBe(wanted.indexOf(key) === index ? 'done' : 'lost'));
      const places = owner.settled.flatMap((end) => (end.kind === 'done' ? [`${end.revision}/${end.position}`] : []));
      expect(new Set(places).size).toBe(places.length);
    }),
    { numRuns: 300 },
  );
});

test('sends a batch when the timer fires, and batches the transactions that arrive while it is in flight', () => {
  const owner = new Owner(emptyStore());
  for (let index = 0; index < 12; index++) {
    owner.transact(`k${index}`, index);
    if (index > 0) owner.endMoment();
  }
  expect(owner.asked).toHaveLength(1);
  owner.answerAll();
  expect(owner.sizes).toEqual([2, 10]);
});

test('sends full batches immediately, with up to four in flight', () => {
  const owner = new Owner(emptyStore());
  for (let index = 0; index < 330; index++) owner.transact(`k${index}`, index);
  expect(owner.asked).toHaveLength(4);
  owner.answerAll();
  expect(owner.sizes).toEqual([64, 64, 64, 64, 64, 10]);
});

test('a refused transaction does not affect the others in its batch', () => {
  const owner = new Owner(emptyStore());
  for (let index = 0; index < 5; index++) owner.transact(index === 3 ? '' : `k${index}`, index);
  owner.answerAll();
  const kinds = owner.settled
    .map((end) => ({ ...(end.continuation as { continuation: number }), kind: end.kind }))
    .sort((left, right) => left.continuation - right.continuation)
    .map(({ kind }) => kind);
  expect(kinds).toEqual(['done', 'done', 'done', 'failed', 'done']);
});

test('keeps the text of large batches under 128 KiB and their values within the limit of etcd, and sends full ones concurrently', () => {
  const owner = new Owner(emptyStore());
  for (let n = 0; n < 50; n++) {
    owner.transact(`key-${n}`, n, '語'.repeat(13_000));
    owner.endMoment();
  }
  for (const { question } of owner.asked) {
    expect(packTransaction(question).text.length).toBeLessThan(128 * 1024);
    expect(Buffer.byteLength(JSON.stringify(question))).toBeLessThan(1024 * 1024);
  }
  expect(owner.asked).toHaveLength(3);
  owner.answerAll();
  expect(owner.settled.map(({ kind }) => kind)).toEqual(Array(50).fill('done'));
});

const isAbsent = (key: string) => ({ key, target: 'create', operator: '=', operand: 0 }) as const;
const put = (key: string, value = '') => ({ kind: 'put', key, value, leaseId: '' }) as const;

test('merging changes neither the results nor the store', async () => {
  const guard = fc.record({ key: fc.constantFrom('taken', 'free'), operator: fc.constantFrom('=', '>') });
  const rarely = fc.oneof({ arbitrary: fc.constant([]), weight: 12 }, fc.array(guard, { maxLength: 2 }));
  await fc.assert(
    fc.property(fc.array(rarely, { maxLength: 150, size: 'max' }), (guards) => {
      const [merged, separate] = [MERGE, undefined].map((merging) => {
        const owner = new Owner(emptyStore());
        owner.transact('taken', -1);
        owner.answerAll();
        guards.forEach((drawn, n) => {
          const own = drawn.map((one) => ({ ...isAbsent(''), ...one }));
          const compare = [isAbsent('free'), isAbsent(`k${n}`), ...own];
          const transaction = { compare, then: [put(`k${n}`), put(`l${n}`)], else: [{ kind: 'get', key: 'taken' }] };
          transactTogether(owner.context, owner.state.store, 'lane', transaction as Transaction, { n }, merging);
        });
        owner.answerAll();
        const ends = owner.settled.map((end) =>
          JSON.stringify([end.continuation, end.kind, end.kind === 'lost' && end.results]),
        );
        return { ends: ends.sort(), keys: [...owner.store.entries.keys()].sort() };
      });
      expect(merged).toEqual(separate);
    }),
    { numRuns: 40 },
  );
});

test('a merged transaction has each guard once, no reads, and one joined put', () => {
  const owner = new Owner(emptyStore());
  const merging = { joinedPrefix: 'list/' };
  for (const name of ['a', 'c', 'b']) {
    const then = [put(name), put(`list/${name}`, name)];
    owner.merge({ compare: [isAbsent('guard'), isAbsent(name)], then, else: [{ kind: 'get', key: name }] }, 0, merging);
  }
  owner.endMoment();
  expect(owner.asked.map(({ question }) => question)).toMatchObject([
    {
      compare: ['guard', 'a', 'c', 'b'].map(isAbsent),
      then: [put('a'), put('c'), put('b'), put('list/c', 'acb')],
      else: [],
    },
  ]);
});

test('a merged transaction keeps one marker for each subject', () => {
  const owner = new Owner(emptyStore());
  const merging = { markerPrefix: 'wake/' };
  for (const key of ['wake/1/a', 'wake/2/b', 'wake/3/a', 'other/4/a', 'other/5/a'])
    owner.merge({ compare: [], then: [put(key)], else: [] }, 0, merging);
  owner.endMoment();
  expect(owner.asked.map(({ question }) => question.then)).toEqual([
    ['wake/1/a', 'wake/2/b', 'other/4/a', 'other/5/a'].map((key) => put(key)),
  ]);
});

test('transactions that arrive together are sent together, even if they fill more than one batch', () => {
  const owner = new Owner(emptyStore());
  for (let index = 0; index < 100; index++) owner.transact(`k${index}`, index);
  owner.endMoment();
  expect(owner.asked.map(({ question }) => question.then.length)).toEqual([64, 36]);
});
