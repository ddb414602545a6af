import { setImmediate as nextTurn } from 'node:timers/promises';
import { propagation } from '@opentelemetry/api';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { isTracing } from '../tracing/spans.js';
import { traced } from './traced-executor.js';
import { workOf } from './work-input.fixture.js';
import { WorkRouter } from './work-router.js';

const WORK = workOf({ kind: 'function', name: 'work', input: null });

beforeAll(() => {
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  expect(isTracing()).toBe(true);
});

describe.each([
  ['without tracing', (executor: object) => executor],
  ['with tracing', (executor: object) => traced(executor, 'n1')],
])('%s', (_, wrap) => {
  /** A router whose work stops when the test says so. */
  function running() {
    const stopped = Promise.withResolvers<void>();
    const work = {
      isUnstarted: false,
      cancel: vi.fn(),
      kill: vi.fn(),
      expire: vi.fn(),
      stopped: () => stopped.promise,
    };
    const run = vi.fn(() => work);
    const done = vi.fn();
    const router = new WorkRouter(done);
    onTestFinished(() => router.stop());
    router.register('function', wrap({ run }));
    router.start(1, 'function', WORK);
    return { router, work, run, done, stop: stopped.resolve };
  }

  it.each([true, false])('a hand-over says whether the work had started: %s', async (hasStarted) => {
    const { router, work, done, stop } = running();
    work.isUnstarted = !hasStarted;
    const leaving = router.handOver();
    await nextTurn();
    expect([work.cancel.mock.calls.length, done.mock.calls]).toEqual([1, []]);
    stop();
    await leaving;
    expect(done.mock.calls).toMatchObject([[1, { outcome: 'handed-over', mayHaveHappened: hasStarted }]]);
  });

  it('work that arrives during a hand-over is handed over without starting', async () => {
    const { router, run, done } = running();
    void router.handOver();
    router.start(2, 'function', WORK);
    await nextTurn();
    expect(done.mock.calls).toMatchObject([[2, { outcome: 'handed-over', mayHaveHappened: false }]]);
    expect(run).toHaveBeenCalledOnce();
  });

  it('an attempt that is aborted twice is cancelled once, and ends when its work has stopped', async () => {
    const { router, work, done, stop } = running();
    router.abort(1);
    router.abort(1);
    await nextTurn();
    expect([work.cancel.mock.calls.length, done.mock.calls]).toEqual([1, []]);
    stop();
    await nextTurn();
    expect(done.mock.calls).toMatchObject([[1, { ok: false, mayHaveHappened: true }]]);
  });

  it('a stopped router kills its work, and neither starts nor reports any', async () => {
    const { router, work, run, done } = running();
    router.stop();
    router.start(2, 'function', WORK);
    run.mock.calls[0]![1]({ ok: true, value: null });
    await nextTurn();
    expect([work.kill, run, done].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 0]);
  });
});
