import { expect, test } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { newStoreClient, readStore, transact, type Settled, type StoreContext, type StoreTimer } from './client.js';
import { contextOfTest } from './history.fixture.js';
import { storeHandlers } from './routing.js';

const REFUSAL = { type: 'failed', requestId: '', error: 'invalid', detail: 'permission denied' } as const;

/** Returns a store client whose context always has the tag of the last request. */
function newClient() {
  const timers: [delayMs: number, message: StoreTimer][] = [];
  const settled: Settled[] = [];
  const context = {
    ...contextOfTest().context,
    answerTag: null as Plain,
    ask: (_to, _question, options) => void (context.answerTag = options.tag ?? null),
    setTimer: (_name, delayMs, message) => void timers.push([delayMs, message]),
  } satisfies StoreContext;
  const state = { store: newStoreClient() };
  const handlers = storeHandlers<typeof state, StoreContext>((_context, _state, event) => {
    if (event.kind === 'settled') settled.push(event.settled);
  });
  return { context, state, handlers, timers, settled };
}

test('reports a refused read at once, and after the retry delay if the read before it was refused too', () => {
  const { context, state, handlers, timers, settled } = newClient();
  const reported = () => settled.splice(0).map(({ continuation, kind }) => ({ ...continuation, kind }));
  const read = (number: number): StoreContext => {
    readStore(context, state.store, [{ kind: 'get', key: 'a' }], { number });
    return context;
  };

  handlers.failed(read(1), state, REFUSAL);
  handlers['read-done'](read(2), state, { type: 'read-done', revision: 1, results: [] });
  handlers.failed(read(3), state, REFUSAL);
  handlers.failed(read(4), state, REFUSAL);
  expect(reported()).toEqual([
    { number: 1, kind: 'failed' },
    { number: 2, kind: 'done' },
    { number: 3, kind: 'failed' },
  ]);
  expect(timers).toMatchObject([[state.store.options.retryMs, { type: 'retry-request' }]]);

  handlers['retry-request'](context, state, timers[0]![1] as Extract<StoreTimer, { type: 'retry-request' }>);
  expect(reported()).toEqual([{ number: 4, kind: 'failed' }]);
});

test.each([
  { isFinal: true, reported: [{ kind: 'failed', error: 'unknown', mayHaveHappened: true }], retries: 0 },
  { isFinal: false, reported: [], retries: 1 },
])('an unknown outcome with isFinal: $isFinal is retried $retries times', ({ isFinal, reported, retries }) => {
  const { context, state, handlers, timers, settled } = newClient();
  transact(context, state.store, { compare: [], then: [], else: [] }, {});
  handlers.failed(context, state, { type: 'failed', requestId: '', error: 'unknown', detail: '', isFinal });
  expect(settled).toMatchObject(reported);
  expect(timers).toHaveLength(retries);
});
