import { expect, it } from 'vitest';
import { execute, put, single } from '../replicated/stores.fixture.js';
import { IsolatedServer } from '../replicated/isolated-server.fixture.js';
import { IsolatedMember } from './isolated-member.fixture.js';

const write = { type: 'txn', requestId: 'n1-1-7', compare: [], then: put('', 'k').then, else: [] };
const copiesOf = (member) =>
  member.sentToStore('store-execute').filter(({ command }) => command.requestId === write.requestId);
const probesOf = (member) => member.commands().filter(({ requestId }) => requestId.startsWith('after/'));

/** Passes a request to the store, and returns the reply. */
function replyOf(store, request) {
  store.tell('n1/lease-store', request, { from: 'n2/coordinator' });
  store.storage.sync();
  return store.sent.at(-1).message;
}

it("a store refuses the member's own retry of an actor's transaction that it may have forgotten", () => {
  const store = single.make({ limits: { maxClients: 4, unnumberedResults: 3 } });
  const member = new IsolatedMember({ isDeployed: true });
  member.ask(write);
  for (const command of probesOf(member)) member.store(replyOf(store, { type: 'store-execute', command }));
  expect(replyOf(store, copiesOf(member)[0]).outcome.kind).toBe('txn-done');
  for (let n = 0; n < 3; n++) execute(store, put(`other-${n}`, 'k'));
  member.passMs(200);
  member.store(replyOf(store, copiesOf(member)[1]));
  expect(member.answers()).toMatchObject([{ type: 'failed', error: 'unknown', isFinal: true }]);
});

it("a store refuses an actor's repeat of a transaction that succeeded long ago, every time", () => {
  const store = single.make({ limits: { maxClients: 4, unnumberedResults: 3 } });
  const member = new IsolatedMember({ isDeployed: true });
  for (const command of probesOf(member)) member.store(replyOf(store, { type: 'store-execute', command }));
  for (let attempt = 1; attempt <= 3; attempt++) {
    member.ask(write, attempt);
    member.store(replyOf(store, copiesOf(member).at(-1)));
    for (let n = 0; n < 3; n++) execute(store, put(`other-${attempt}-${n}`, 'k'));
  }
  const refusal = { type: 'failed', error: 'unknown', isFinal: true };
  expect(member.answers()).toMatchObject([{ type: 'txn-done' }, refusal, refusal]);
});

it('a replicated store has Raft check the position', () => {
  const server = new IsolatedServer();
  server.becomes('leader', 1, 'n1');
  server.ask({ type: 'store-execute', command: put('mine', 'k'), after: 7 });
  expect(server.questions.at(-1)).toMatchObject({ type: 'propose', requestId: 'mine', after: 7 });
});

it('a member sends a store of release 0.5.0 no position', () => {
  const member = new IsolatedMember({ isDeployed: true });
  member.ask(write);
  const outcome = { kind: 'txn-done', succeeded: true, revision: 0, results: [] };
  member.store({ type: 'store-executed', requestId: probesOf(member)[0].requestId, outcome });
  member.passMs(500);
  expect(copiesOf(member).length).toBeGreaterThan(1);
  expect(copiesOf(member).filter((copy) => 'after' in copy)).toEqual([]);
});
