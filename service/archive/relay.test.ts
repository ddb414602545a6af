import { expect, it } from 'vitest';
import { HandDrivenNode } from '../../runtime/actor/hand-driven-node.fixture.js';
import { KEYS } from '../../scheduler/store/index.js';
import { RELAY_ACTOR, relayActor } from './relay.js';

function following() {
  const driven = new HandDrivenNode([relayActor]);
  const tell = (type: string, fields: object = {}) => driven.tell(`n1/${RELAY_ACTOR}`, { type, ...fields });
  const state = () => driven.node.stateOf(RELAY_ACTOR);
  const finish = (watchId: string, value: string) => {
    const entry = { key: `${KEYS.doneRuns}a=1`, value, createRevision: 2, modRevision: 2, version: 1, leaseId: '' };
    tell('watch-events', { watchId, revision: 2, events: [{ kind: 'put', entry }] });
  };
  tell('follow');
  return { driven, tell, state, finish };
}

it('the end of the watch drops its runs and wakes the follower, and an earlier watch is ignored', () => {
  const { driven, tell, state, finish } = following();
  const earlier = state().watchId;
  tell('follow');
  const { watchId } = state();
  finish(earlier, 'late');
  tell('watch-ended', { watchId: earlier, error: 'compacted' });
  expect(state()).toMatchObject({ watchId, ids: [], hasAnnounced: false });
  tell('watch-ended', { watchId, error: 'compacted' });
  expect([state(), driven.errors]).toMatchObject([{ watchId: '', hasAnnounced: true }, []]);
});

it('a relay whose runs are not taken ends its watch, instead of growing', () => {
  const { state, finish } = following();
  const [{ watchId }, value] = [state(), 'x'.repeat(1_000_000)];
  finish(watchId, value);
  expect(state().ids).toEqual(['a=1']);
  for (let run = 0; run < 64; run++) finish(watchId, value);
  expect(state()).toMatchObject({ watchId: '', ids: [] });
});
