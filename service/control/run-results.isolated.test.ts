import { beforeEach, expect, it, vi } from 'vitest';
import { COORDINATOR_ACTOR } from '../../protocols/coordinator/index.js';
import { KEYS } from '../../scheduler/store/index.js';
import { ScriptedNode } from '../backup/scripted-node.fixture.js';
import { resultsOf, resultsPart } from './run-results.js';

beforeEach(() => void vi.useFakeTimers());

const shown = (state: string) => ({ type: 'shown', execution: { state } });
const pass = (ms = 1_000) => vi.advanceTimersByTimeAsync(ms);

/** A node on which somebody waits for the open run `a=1`. `calls` lists what the listener is told. */
async function waiting({ isWatched = true } = {}) {
  const node = new ScriptedNode();
  const store = { response: shown('RUNNING') as object };
  node.respond = ({ type }) => (type === 'show' ? store.response : undefined);
  const part = resultsPart();
  await part.started(node);
  const calls: unknown[] = [];
  const listener = {
    ended: (run) => calls.push(run.state),
    failed: (_error: string, isFinal: boolean) => calls.push(isFinal ? 'stopped' : 'failed'),
  };
  const results = resultsOf(node);
  results.listen('a=1', listener);
  if (isWatched) node.notify('watch-started');
  await pass();
  return { node, store, part, results, listener, calls };
}

type Waiting = Awaited<ReturnType<typeof waiting>>;

it.each([
  ['ends', ({ node }: Waiting) => node.notify('watch-ended')],
  [
    'loses a message',
    ({ node }: Waiting) => {
      node.deadLetterCounts.set('mailbox-full', node.watchCount);
      node.notify('watch-events');
    },
  ],
  ['is forgotten', ({ part }: Waiting) => part.noticed({ type: 'actor-failed', actor: `n1/${COORDINATOR_ACTOR}` })],
])('the end of a run is reported although the watch %s, each time', async (_, breakWatch) => {
  const all = await waiting();
  const { node, store, calls } = all;
  for (const state of ['RUNNING', 'SUCCEEDED']) {
    store.response = shown(state);
    breakWatch(all);
    await pass();
    node.notify('watch-started');
    await pass();
  }
  expect([calls, node.watchCount]).toEqual([['SUCCEEDED'], 3]);
});

it('a read that fails is repeated until it succeeds', async () => {
  const { node, store, calls } = await waiting({ isWatched: false });
  store.response = { type: 'scheduler-failed', error: 'unknown', mayHaveHappened: true };
  node.notify('watch-started');
  await pass(1_200);
  store.response = shown('FAILED');
  await pass();
  expect(calls).toEqual(['failed', 'failed', 'failed', 'FAILED']);
});

it('a watch that does not start is reported and replaced', async () => {
  const { node, store, calls } = await waiting({ isWatched: false });
  store.response = shown('SUCCEEDED');
  await pass(20_000);
  node.notify('watch-started');
  await pass();
  expect([calls, node.watchCount]).toEqual([['failed', 'SUCCEEDED'], 2]);
});

it('a run is read if its record in the watch cannot be decoded', async () => {
  const { node, store, calls } = await waiting();
  store.response = shown('SUCCEEDED');
  node.notify('watch-events', { events: [{ kind: 'put', entry: { key: `${KEYS.doneRuns}a=1`, value: 7 } }] });
  await pass();
  expect(calls).toEqual(['SUCCEEDED']);
});

it('the watch ends after many changes only if nobody waits', async () => {
  const { node, results, listener } = await waiting();
  const events = Array.from({ length: 10_000 }, () => ({ kind: 'put', entry: { key: `${KEYS.doneRuns}b=1` } }));
  node.notify('watch-events', { events });
  expect(node.isWatched).toBe(true);
  results.unlisten('a=1', listener);
  node.notify('watch-events', { events });
  expect(node.isWatched).toBe(false);
});

it('a stopped node fails its callers for good, and later ones too', async () => {
  const { part, results, listener, calls } = await waiting();
  await part.close();
  results.listen('b=1', listener);
  expect(calls).toEqual(['stopped', 'stopped']);
});
