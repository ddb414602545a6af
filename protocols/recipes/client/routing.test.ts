import { expect, test } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { newStoreClient, readStore, type StoreContext, type StoreTimer } from './client.js';
import { contextOfTest } from './history.fixture.js';
import { storeHandlers } from './routing.js';

const REFUSAL = { type: 'failed', requestId: '', error: 'invalid', detail: 'permission denied' } as const;

test('reports a refused read at once, and after the retry delay if the read before it was refused too', () => {
  let answerTag: Plain = null;
  const timers: [delayMs: number, message: StoreTimer][] = [];
  const reported: object[] = [];
  const context: StoreContext = {
    ...contextOfTest().context,
    ask: (_to, _question, options) => void (answerTag = options.tag ?? null),
    setTimer: (_name, delayMs, message) => void timers.push([delayMs, message]),
  };
  const state = { store: newStoreClient() };
  const handlers = storeHandlers<typeof state, StoreContext>((_context, _state, event) => {
    if (event.kind === 'settled') reported.push({ ...event.settled.continuation, kind: event.settled.kind });
  });
  const read = (number: number): StoreContext => {
    readStore(context, state.store, [{ kind: 'get', key: 'a' }], { number });
    return { ...context, answerTag };
  };

  handlers.failed(read(1), state, REFUSAL);
  handlers['read-done'](read(2), state, { type: 'read-done', revision: 1, results: [] });
  handlers.failed(read(3), state, REFUSAL);
  handlers.failed(read(4), state, REFUSAL);
  expect(reported.splice(0)).toEqual([
    { number: 1, kind: 'failed' },
    { number: 2, kind: 'done' },
    { number: 3, kind: 'failed' },
  ]);
  expect(timers).toMatchObject([[state.store.options.retryMs, { type: 'retry-request' }]]);

  handlers['retry-request'](context, state, timers[0]![1] as Extract<StoreTimer, { type: 'retry-request' }>);
  expect(reported).toEqual([{ number: 4, kind: 'failed' }]);
});
