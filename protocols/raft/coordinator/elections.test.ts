import { describe, expect, it } from 'vitest';
import type { CoordinatorRequest } from '../../coordinator/index.js';
import { unpackTransaction, type PackedTransaction } from '../../store/index.js';
import { CoordinatorUnderTest, put, TAKEOVER_MS } from './coordinator-under-test.fixture.js';

const campaign = (candidate = 'me', election = 'e'): CoordinatorRequest => ({ type: 'campaign', election, candidate });
const KEY = 'election/e';

function proposedTo(member: CoordinatorUnderTest, raft: string): unknown[] {
  return member
    .taken(raft, 'propose')
    .map(({ message }) => unpackTransaction((message as { command?: unknown }).command as PackedTransaction));
}

/** Whether a transaction with this guard succeeds. */
function holds(member: CoordinatorUnderTest, guard: { readonly operand: unknown } & object): boolean {
  const compare = [guard] as unknown as [];
  const [answer] = member.ask({ type: 'txn', requestId: `t${member.heard().length}`, compare, then: [], else: [] });
  return answer?.type === 'txn-done' && answer['succeeded'] === true;
}

describe('an election on the Raft leader', () => {
  it('is won immediately by the first candidate, with the key’s revision as token, and is idempotent', () => {
    const member = new CoordinatorUnderTest().lead();
    const [first] = member.ask(campaign());
    const guard = { key: KEY, target: 'mod', operator: '=', operand: 1 };
    expect(first).toEqual({ type: 'elected', election: 'e', token: 1, guard });
    expect(member.value(KEY)).toEqual({ candidate: 'me', node: 'n1' });
    expect(member.ask(campaign())).toEqual([first]);
    expect(member.ask(campaign('other'), 'c2')).toEqual([]);
    expect(holds(member, guard)).toBe(true);
  });

  it.each<[string, (member: CoordinatorUnderTest) => void, readonly string[]]>([
    ['resigns', (member) => member.ask({ type: 'resign', election: 'e', token: 1 }), ['elected', 'resigned']],
    ['ends', (member) => member.end('c1'), []],
  ])('goes to the next candidate with a greater token when its holder %s', (_, leave, receivedByHolder) => {
    const member = new CoordinatorUnderTest().lead();
    const [first] = member.ask(campaign('one'));
    member.ask(campaign('two'), 'c2');
    expect(member.heard('c2')).toEqual([]);
    leave(member);
    const [won] = member.heardOf('elected', 'c2');
    expect(won?.token).toBeGreaterThan(1);
    expect(member.value(KEY)).toEqual({ candidate: 'two', node: 'n1' });
    expect(member.heard().map(({ type }) => type)).toEqual(receivedByHolder);
    expect(first?.type).toBe('elected');
    member.passMs(TAKEOVER_MS + 20);
    expect(member.heardOf('elected', 'c2')).toHaveLength(1);
    expect(member.heard().map(({ type }) => type)).toEqual(receivedByHolder);
  });

  it('keeps its holder when a waiting candidate or a wrong token resigns', () => {
    const member = new CoordinatorUnderTest().lead();
    member.ask(campaign('one'));
    member.ask(campaign('two'), 'c2');
    expect(member.ask({ type: 'resign', election: 'e', token: 0 }, 'c2')).toEqual([
      { type: 'resigned', election: 'e' },
    ]);
    expect(member.ask({ type: 'resign', election: 'e', token: 7 }, 'c2')).toEqual([
      { type: 'resigned', election: 'e' },
    ]);
    expect(member.value(KEY)).toEqual({ candidate: 'one', node: 'n1' });
    member.ask({ type: 'resign', election: 'e', token: 1 });
    expect(member.value(KEY)).toBeUndefined();
    expect(member.heardOf('elected', 'c2')).toEqual([]);
  });

  it('is lost with Raft leadership and won again with it', () => {
    const member = new CoordinatorUnderTest().lead();
    member.ask(campaign());
    member.follow('n2', put('k', 1));
    expect(member.heard().at(-1)).toEqual({ type: 'deposed', election: 'e', token: 1 });
    member.lead();
    expect(member.heardOf('elected').map(({ token }) => token)).toEqual([1, 3]);
    expect(member.heardOf('deposed')).toHaveLength(1);
  });

  it('keeps its candidates in order after it is lost', () => {
    const member = new CoordinatorUnderTest().lead();
    member.ask(campaign('one'));
    member.ask(campaign('two'), 'c2');
    member.follow('n2', put('k', 1));
    member.lead();
    expect(member.value(KEY)).toMatchObject({ candidate: 'one' });
    const token = member.heardOf('elected').at(-1)?.token ?? 0;
    member.ask({ type: 'resign', election: 'e', token });
    expect(member.value(KEY)).toMatchObject({ candidate: 'two' });
  });

  it('ignores keys outside the election prefix', () => {
    const member = new CoordinatorUnderTest().lead();
    member.ask(campaign());
    const then = ['k', 'elections', 'backwards/e'].map(
      (key) => ({ kind: 'put', key, value: null, leaseId: '' }) as const,
    );
    member.ask({ type: 'txn', requestId: 't', compare: [], then, else: [] });
    expect(member.heard().map(({ type }) => type)).toEqual(['elected', 'txn-done']);
    expect([...member.state.elections.keys()]).toEqual(['e']);
  });

  it('accepts only local candidates', () => {
    const member = new CoordinatorUnderTest().lead();
    member.tell('n2', campaign(), 5);
    expect(member.taken('n2/coordinator', 'failed')[0]?.message).toMatchObject({ error: 'invalid' });
    expect(member.value(KEY)).toBeUndefined();
  });

  it('is limited to 1000 per member, but existing candidates can campaign again', () => {
    const member = new CoordinatorUnderTest();
    for (let n = 0; n < 1000; n++) member.ask(campaign('me', `e${n}`));
    expect(member.heard()).toEqual([]);
    member.ask(campaign('me', 'e7'));
    expect(member.ask(campaign('me', 'more'))).toMatchObject([{ type: 'failed', error: 'invalid' }]);
    expect(member.heard()).toHaveLength(1);
  });

  it('does not count towards that limit once it has ended', () => {
    const member = new CoordinatorUnderTest();
    for (let n = 0; n < 1000; n++) member.ask(campaign('me', `e${n}`));
    member.end('c1');
    member.lead();
    expect(member.ask(campaign('me', 'more'), 'c2')).toMatchObject([{ type: 'elected' }]);
  });

  it.each([null, 7, 'text'])('survives a key under the election prefix whose value is %j', (value) => {
    const member = new CoordinatorUnderTest().follow('n2', put(KEY, value)).lead();
    expect(member.node.halted).toBe('');
    expect(member.ask(campaign())).toMatchObject([{ type: 'elected', token: 2 }]);
  });
});

describe('an election on a Raft follower', () => {
  /** The transactions forwarded to n2 since the last call. */
  const forwarded = (member: CoordinatorUnderTest): { readonly requestId: string; readonly correlation: number }[] =>
    member.taken('n2/raft', 'propose').map(({ message, correlation }) => ({
      requestId: String(message['requestId']),
      correlation,
    }));
  /** Responds as n2 to the first forwarded proposal. */
  const answer = (member: CoordinatorUnderTest, message: object): void => {
    const [asked] = forwarded(member);
    if (asked === undefined) throw new Error('nothing was forwarded');
    const { requestId, correlation } = asked;
    member.node.tell('n1/raft', { requestId, ...message } as never, { from: 'n2/raft', correlation: -correlation });
    member.settle();
  };
  const done = (succeeded: boolean, revision: number): object => ({
    type: 'proposed',
    index: 1,
    result: { kind: 'txn-done', succeeded, revision, results: [] },
  });
  const held = (node: string) => put(KEY, { candidate: 'x', node });
  const view = (term: number, ...alive: string[]) => ({ type: 'member-view', term, alive });

  it.each<[string, (member: CoordinatorUnderTest) => void]>([
    ['no holder', () => undefined],
    ['an earlier incarnation of this member as holder', (member) => member.applyAll(held('n1'))],
    [
      'an unreachable holder',
      (member) => {
        member.applyAll(held('n3'));
        member.tell('n2', view(member.raft.term, 'n1', 'n2'));
      },
    ],
  ])('with %s is taken over after a delay', (_, prepare) => {
    const member = new CoordinatorUnderTest().follow();
    prepare(member);
    member.ask(campaign());
    member.passMs(TAKEOVER_MS - 20);
    expect(forwarded(member)).toEqual([]);
    member.passMs(20);
    const before = member.value(KEY) === undefined ? 0 : 1;
    member.applyAll(held('n1'));
    answer(member, done(true, before + 1));
    expect(member.heard()).toMatchObject([{ type: 'elected', token: before + 1 }]);
    member.passMs(TAKEOVER_MS + 20);
    expect(forwarded(member)).toEqual([]);
  });

  it.each([
    ['is free', [], 1],
    ['has a holder', [held('n3')], 0],
  ])('that %s is claimed immediately or not at all by a client from node.connect', (_, commands, claims) => {
    const member = new CoordinatorUnderTest().follow('n2', ...commands);
    member.tell('n1.local', campaign());
    expect(forwarded(member)).toHaveLength(claims);
  });

  it.each([
    ['n1.local/client-1', 1],
    ['n3.local/client-1', 0],
    ['n1', 1],
    ['n3', 0],
  ])('is vacated only by the node of its holder %s, once that client no longer campaigns', (candidate, deletions) => {
    const member = new CoordinatorUnderTest().follow('n2', put(KEY, { candidate, node: candidate.slice(0, 2) }));
    member.passMs(TAKEOVER_MS + 20);
    const command = { compare: [{ key: KEY, operand: 1 }], then: [{ kind: 'delete', key: KEY }] };
    expect(proposedTo(member, 'n2/raft')).toMatchObject(Array(deletions).fill(command));
  });

  it('is vacated after a resignation has failed', () => {
    const member = new CoordinatorUnderTest().follow();
    member.ask(campaign());
    member.passMs(TAKEOVER_MS);
    member.applyAll(held('n1'));
    answer(member, done(true, 1));
    member.ask({ type: 'resign', election: 'e', token: 1 });
    answer(member, { type: 'propose-failed', error: 'unavailable', detail: 'busy' });
    member.passMs(TAKEOVER_MS);
    expect(proposedTo(member, 'n2/raft')).toMatchObject([{ then: [{ kind: 'delete' }] }]);
  });

  it('is taken over if its holder becomes unreachable while a candidate waits', () => {
    const member = new CoordinatorUnderTest().follow('n2', held('n3'));
    member.ask(campaign());
    member.passMs(TAKEOVER_MS / 2);
    member.tell('n2', view(member.raft.term, 'n1', 'n2'));
    member.passMs(TAKEOVER_MS - 10);
    expect(forwarded(member)).toEqual([]);
    member.passMs(10);
    expect(forwarded(member)).toHaveLength(1);
  });

  it('is not taken over while its holder is or may be reachable', () => {
    const member = new CoordinatorUnderTest().follow('n2', held('n3'));
    member.ask(campaign());
    member.passMs(TAKEOVER_MS + 20);
    member.tell('n2', view(member.raft.term, 'n1', 'n2', 'n3'));
    member.passMs(TAKEOVER_MS + 20);
    member.tell('n2', view(member.raft.term, 'n1', 'n2'));
    member.passMs(TAKEOVER_MS - 50);
    member.tell('n2', view(member.raft.term, 'n1', 'n2', 'n3'));
    member.passMs(100);
    expect(forwarded(member)).toEqual([]);
  });

  it('is not taken from a candidate that won it meanwhile', () => {
    const member = new CoordinatorUnderTest().follow();
    member.ask(campaign());
    member.passMs(TAKEOVER_MS);
    member.applyAll(held('n3'));
    answer(member, done(false, 1));
    member.passMs(TAKEOVER_MS + 20);
    expect(member.heard()).toEqual([]);
    expect(forwarded(member)).toEqual([]);
  });

  it('is retried after a delay if the attempt fails', () => {
    const member = new CoordinatorUnderTest().follow();
    member.ask(campaign());
    member.passMs(TAKEOVER_MS);
    answer(member, { type: 'propose-failed', error: 'unavailable', detail: 'busy' });
    expect(forwarded(member)).toEqual([]);
    member.passMs(TAKEOVER_MS);
    expect(forwarded(member)).toHaveLength(1);
  });

  it('is lost when a newer holder is applied, but not an older one', () => {
    const member = new CoordinatorUnderTest().follow();
    member.ask(campaign());
    member.passMs(TAKEOVER_MS);
    answer(member, done(true, 2));
    member.applyAll(held('n3'));
    member.applyAll(held('n1'));
    expect(member.heard()).toMatchObject([{ type: 'elected', token: 2 }]);
    member.applyAll(held('n3'));
    expect(member.heard()).toMatchObject([{ type: 'elected' }, { type: 'deposed', election: 'e', token: 2 }]);
  });

  it.each<[string, Parameters<CoordinatorUnderTest['restore']>[0], readonly string[]]>([
    ['without its key', [put('k', 1), put('k', 2)], ['elected', 'deposed']],
    ['with a later holder', [put('k', 1), held('n3')], ['elected', 'deposed']],
    ['with the same holder', [held('n1'), put('k', 1)], ['elected']],
  ])('after a snapshot %s', (_, commands, heard) => {
    const member = new CoordinatorUnderTest().follow();
    member.ask(campaign());
    member.passMs(TAKEOVER_MS);
    member.applyAll(held('n1'));
    answer(member, done(true, 1));
    member.restore(commands);
    expect(member.heard().map(({ type }) => type)).toEqual(heard);
  });

  it('keeps its waiting candidates after a snapshot', () => {
    const member = new CoordinatorUnderTest().follow('n2', held('n3'));
    member.ask(campaign());
    member.restore([put('k', 1)]);
    expect(member.node.halted).toBe('');
    expect(member.heard()).toEqual([]);
    expect(member.state.elections.get('e')).toMatchObject({ modRevision: 0, holder: '', candidates: [{}] });
  });
});
