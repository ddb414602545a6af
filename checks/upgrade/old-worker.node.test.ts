// A remote worker of release 0.5.0 may get any run, also at cluster version 15.
import { describe, expect, test, vi } from 'vitest';
import { TestJournal } from '../../tasks/replay/port.fixture.js';
import { delay, fail, ONCE } from '../../testing/durable/trial.fixture.js';
import { hasCommit, loadCommit } from './old-build.fixture.js';

const RELEASE = '8316008f';

const ORDERS = {
  'whose compensation was interrupted': (run, undo) =>
    run.step('charge', () => 1, { undo }).then(() => fail('sold out')),
  'that keeps its effects': async (run, undo) => {
    await run.step('charge', () => 1, { undo });
    void run.step('forgotten', () => delay(20));
    await run.step('ship', () => 1);
  },
  'that has gone on after a compensation': (run, undo) =>
    run.step('charge', () => Promise.reject({ status: 402 }), { ...ONCE, undo }).catch(() => run.waitFor('card')),
};

describe.skipIf(!hasCommit(RELEASE))('a worker of release 0.5.0 pauses a run', () => {
  test.each(Object.keys(ORDERS))('%s', async (name) => {
    const released = await loadCommit(RELEASE, { 'service/durable/port.fixture': 'TestJournal' }, [
      'scheduler',
      'terminal',
    ]);
    const [journal, old, stop, undo] = [new TestJournal(), new released.TestJournal(), new AbortController(), vi.fn()];
    const isInterrupted = name.endsWith('interrupted');
    await journal.execute((run) => ORDERS[name](run, () => isInterrupted && stop.abort()), { signal: stop.signal });
    old.records.push(...journal.records);
    const outcome = await old.execute((run) => ORDERS[name](run, undo), { isResumed: true });
    expect([outcome.type, undo.mock.calls]).toEqual(['paused', []]);
  });
});
