import { expect, test } from 'vitest';
import { actor } from '../../../runtime/actor/actor.js';
import { combineMessages, messages } from '../../../runtime/schema/schema.js';
import { IsolatedMember } from './isolated-member.fixture.js';

const CLIENT = 'n1/client';
const client = actor(combineMessages('client', messages('client', { stop: {} })), {
  init: () => ({}),
  on: { stop: (context) => context.stop(context.self) },
});

/** Starts a member whose requests come from an actor on its own node. */
function start() {
  const member = new IsolatedMember({}, undefined, undefined, [{ name: 'client', definition: client }]);
  const ask = member.ask.bind(member);
  member.ask = (request, _correlation, from = CLIENT) => ask(request, 0, from);
  return { member, stop: () => member.node.tell(CLIENT, { type: 'stop' }) };
}

test('the key of a leader that stops without resigning is deleted', () => {
  const { member, stop } = start();
  member.win();
  const { key } = member.state.candidacies.get('e');
  stop();
  expect(member.state.candidacies.size).toBe(0);
  expect(member.commands().at(-1)).toMatchObject({ then: [{ kind: 'delete', key }] });
});

test('a client that stops loses its campaigns and subscriptions, and other clients keep theirs', () => {
  const { member, stop } = start();
  member.startSession();
  for (const from of [CLIENT, 'n2/peer']) {
    member.ask({ type: 'campaign', election: from, candidate: 'me' }, 0, from);
    member.ask({ type: 'observe-election', election: 'e' }, 0, from);
    member.ask({ type: 'watch', watchId: 'w', prefix: '', fromRevision: 0 }, 0, from);
    member.ask({ type: 'watch-members' }, 0, from);
  }
  stop();
  const { candidacies, observers, watches, membership } = member.state;
  const owners = [...candidacies.values(), ...observers.values(), ...[...watches.values()].map(({ owner }) => owner)];
  expect([...owners.flatMap((owner) => owner.client ?? []), ...membership.listeners]).toEqual(Array(4).fill('n2/peer'));
});
