import { expect, test } from 'vitest';
import { Forwarder } from './forwarder.js';
import { encodeLine } from '../../service/control/wire.js';
import { taskOf } from '../remote/line-client.fixture.js';

const ok = (result: object) => ({ ok: true, result });
const failed = (more = {}) => ({ ok: false, error: 'no response', mayHaveHappened: true, ...more });
const ROWS = ok({ type: 'outbox-rows', epoch: 1, rows: [] });

/** A forwarder whose table has one row for each key of `replies`. `changes` lists what it does to each row. */
function forwarding(replies: Record<string, object>, rowsReply: object = ROWS) {
  const changes: Record<string, string> = {};
  const note = (change: string) => async (rows) => rows.forEach((row) => (changes[row.id ?? row] = change));
  const rows = Object.keys(replies).map((id) => ({ id, task: encodeLine(taskOf(id)), age_ms: 0, rejections: 0 }));
  const table = {
    id: async () => 'outbox',
    claim: async () => ({ rows, hasMore: false }),
    deletedAmong: async () => [],
    delete: note('deleted'),
    unclaim: note('unclaimed'),
    postpone: note('postponed'),
  };
  const ask = async ({ submissionId }) => replies[submissionId] ?? rowsReply;
  return { forwarder: new Forwarder(table, ask, () => undefined), changes };
}

test('only an accepted row is deleted, and a row whose request failed stays claimed', async () => {
  const { forwarder, changes } = forwarding({
    accepted: ok({ type: 'accepted' }),
    outdated: ok({ type: 'epoch-outdated' }),
    unexpected: ok({ type: 'other' }),
    forbidden: failed({ refusal: 'forbidden' }),
    unauthorized: failed({ refusal: 'unauthorized' }),
    lost: failed(),
  });
  await expect(forwarder.forward()).rejects.toThrow('no response');
  expect(changes).toEqual({
    accepted: 'deleted',
    outdated: 'unclaimed',
    unexpected: 'postponed',
    forbidden: 'postponed',
  });
});

test.each([
  [failed(), 'no response'],
  [ok({ type: 'rejected', reason: 'not on gossip' }), 'not on gossip'],
])('without the epoch, no row is submitted and the sweep stays due: %j', async (reply, message) => {
  const { forwarder, changes } = forwarding({ accepted: ok({ type: 'accepted' }) }, reply);
  await expect(forwarder.forward()).rejects.toThrow(message);
  await expect(forwarder.sweep()).rejects.toThrow(message);
  expect([changes, forwarder.needsSweep]).toEqual([{}, true]);
});
