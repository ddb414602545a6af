import { expect, test } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { newStoreClient, readStore, type StoreContext, type StoreTimer } from './client.js';
import { contextOfTest } from './history.fixture.js';
import { storeHandlers, type StoreEvent } from './routing.js';

test('reports a refused read only after the retry delay, because most actors repeat it at once', () => {
  const tags: Plain[] = [];
  const timers: [delayMs: number, message: StoreTimer][] = [];
  const events: StoreEvent[] = [];
  const context: StoreContext = {
    ...contextOfTest().context,
    ask: (_to, _question, options) => void tags.push(options.tag ?? null),
    setTimer: (_name, delayMs, message) => void timers.push([delayMs, message]),
  };
  const state = { store: newStoreClient() };
  const handlers = storeHandlers<typeof state, StoreContext>((_context, _state, event) => void events.push(event));
  readStore(context, state.store, [{ kind: 'get', key: 'a' }], { step: 'first' });
  const refusal = { type: 'failed', requestId: '', error: 'invalid', detail: 'permission denied' } as const;
  handlers.failed({ ...context, answerTag: tags[0]! }, state, refusal);
  expect(events).toEqual([]);
  expect(timers).toMatchObject([[state.store.options.retryMs, { type: 'retry-request' }]]);

  handlers['retry-request'](context, state, timers[0]![1] as Extract<StoreTimer, { type: 'retry-request' }>);
  expect(events).toMatchObject([{ settled: { kind: 'failed', error: 'invalid', continuation: { step: 'first' } } }]);
  expect(tags.length).toBe(1);
});
