import { beforeEach, expect, it, vi } from 'vitest';
import { REAL_TIMERS } from '../../runtime/node/real-time.js';
import { changeMembers, handOverLeadership, UnsettledChange } from './member-changes.js';

beforeEach(() => {
  vi.useFakeTimers().clearAllTimers();
  // `sleep` uses these.
  Object.assign(REAL_TIMERS, { setTimeout, clearTimeout });
});

const MEMBERS = ['n1', 'n2', 'n3'];
const failed = (error: string, type = 'propose-failed') => ({ type, error, detail: `it is ${error}` });

/** Raft gives these responses, and then none. Resolves with the result or error of `change`, and the request ids. */
async function outcomeOf(responses: object[], change: (node: object) => Promise<unknown>) {
  const ids: string[] = [];
  const connect = (receive) => ({
    ask(_actor: string, { requestId }) {
      const response = responses[ids.push(requestId) - 1];
      if (response !== undefined) queueMicrotask(() => receive(1, response));
    },
    close: () => undefined,
  });
  const outcome = change({ node: 'n1', connect, isConnectedTo: (peer) => peer !== 'gone' }).catch((error) => error);
  await vi.advanceTimersByTimeAsync(100_000);
  return { outcome: await outcome, ids };
}

const remove = (node: object) => changeMembers(node, MEMBERS, { remove: 'n3' });

it('a change keeps its request id only while its outcome is unknown', async () => {
  const done = { type: 'proposed', result: { voters: ['n1', 'n2'] } };
  const { outcome, ids } = await outcomeOf([failed('unavailable'), failed('unknown'), done], remove);
  expect([outcome, ids.map((id) => ids.indexOf(id))]).toEqual([done.result.voters, [0, 1, 1]]);
});

it.each([
  ['a change without a response', [], remove, true],
  ['an invalid change', [failed('invalid')], remove, false],
  ['a hand-over without a response', [], handOverLeadership, true],
  ['a hand-over that timed out', [failed('unknown', 'transfer-failed')], handOverLeadership, true],
  ['a hand-over on a follower', [failed('unavailable', 'transfer-failed')], handOverLeadership, false],
])('%s says whether it may still take effect', async (_, responses, change, isUnsettled) => {
  const { outcome } = await outcomeOf(responses, change);
  expect([outcome instanceof Error, outcome instanceof UnsettledChange]).toEqual([true, isUnsettled]);
});

it.each([
  [{ add: 'gone' }, 'cannot reach gone'],
  [{ add: 'n2', asLearner: true }, 'already a voter'],
])('%j is refused before it reaches Raft', async (change, message) => {
  const { outcome, ids } = await outcomeOf([], (node) => changeMembers(node, MEMBERS, change));
  expect([String(outcome), ids]).toEqual([expect.stringContaining(message), []]);
});
