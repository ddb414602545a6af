import { beforeEach, describe, expect, it } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { CoordinatorFixture, type Answer } from './coordinator.fixture.js';

let f: CoordinatorFixture;
beforeEach(() => {
  f = new CoordinatorFixture();
});

const campaign = (candidate = 'me', election = 'e'): Answer | undefined =>
  f.ask({ type: 'campaign', election, candidate });
const recordLeader = (node: string, token: number, incarnation = 1): void =>
  f.merge('n3', {
    key: '!election/e',
    counter: token,
    value: { token, node, incarnation, candidate: 'c' },
  });
const startCampaign = (node: string, election = 'e'): void =>
  f.merge(node, { key: `!candidacy/${election}/${node}`, counter: 1, value: { candidate: 'c', incarnation: 1 } });
const received = (): string[] => f.heard.map(({ type, token }) => `${type} ${String(token)}`);

describe('a candidate', () => {
  it('that campaigns again while leading receives elected again and stays leader', () => {
    campaign();
    campaign();
    expect(f.heard).toEqual([]);
    f.passMs(1050);
    const [elected] = f.heard;
    expect(elected).toMatchObject({ token: 1, guard: { operand: { token: 1, node: 'n1', candidate: 'me' } } });
    campaign();
    expect(f.heard).toEqual([elected, elected]);
    expect(f.observed('elected')).toMatchObject([{ election: 'e', token: 1, candidate: 'me' }]);
  });

  it('with a new name deposes the previous one and wins with a higher token', () => {
    campaign('me');
    f.passMs(1050);
    campaign('another');
    expect(received()).toEqual(['elected 1', 'deposed 1']);
    f.passMs(1050);
    expect(received()).toEqual(['elected 1', 'deposed 1', 'elected 3']);
    expect(f.observed('elected')).toMatchObject([{ candidate: 'me' }, { candidate: 'another' }]);
    expect(f.observed('deposed')).toMatchObject([{ candidate: 'me', token: 1 }]);
  });

  it('that withdraws before it has won never wins', () => {
    campaign();
    f.passMs(500);
    f.ask({ type: 'resign', election: 'e', token: 0 });
    f.passMs(3000);
    expect([f.value('!election/e'), f.value('!candidacy/e/n1')]).toEqual([undefined, undefined]);
    expect(received()).toEqual(['resigned undefined']);
  });

  it('waits for a live lower-ranked candidate in the same election only', () => {
    for (const node of ['n0', 'n2']) startCampaign(node);
    startCampaign('n0', 'f/x');
    f.merge('n0', { key: '!candidacy/f/n0', counter: 1, value: 'no candidacy' });
    f.see({ n0: 'suspect', n2: 'alive' });
    campaign();
    campaign('me', 'f');
    f.passMs(2000);
    expect(f.heard).toMatchObject([{ type: 'elected', election: 'f' }]);
    f.see({ n0: 'dead', n2: 'alive' });
    f.passMs(950);
    expect(f.heard).toHaveLength(1);
    f.passMs(100);
    expect(f.heard.slice(1)).toMatchObject([{ type: 'elected', election: 'e', token: 1 }]);
  });

  it('is rejected if its name or the election name is too long', () => {
    const tried = [
      [412, 512],
      [413, 1],
      [1, 513],
    ].map(([election = 0, candidate = 0]) => campaign('c'.repeat(candidate), 'e'.repeat(election))?.['error']);
    expect(tried).toEqual([undefined, 'invalid', 'invalid']);
    expect(f.state.stands.size).toBe(1);
  });
});

describe('leadership', () => {
  it.each([
    ['a live node that is no longer a candidate', 'n2', 1, []],
    ['a node that is a candidate in a different incarnation', 'n2', 2, ['n2']],
    ['an unknown node', 'n9', 1, ['n9']],
    ['this node without its knowledge', 'n1', 1, []],
    ['an earlier incarnation of this node', 'n1', 0, []],
  ])('is vacant if held by %s', (_, holder, incarnation, memberStatus) => {
    for (const node of memberStatus) startCampaign(node);
    recordLeader(holder, 4, incarnation);
    campaign();
    f.passMs(1050);
    expect(received()).toEqual(['elected 5']);
  });

  it('is lost to a higher token, even from the same node, but not to other updates', () => {
    campaign();
    f.passMs(1050);
    startCampaign('n2');
    f.see({ n2: 'alive', n3: 'dead' });
    expect(received()).toEqual(['elected 1']);
    recordLeader('n1', 6, 1);
    expect(received()).toEqual(['elected 1', 'deposed 1']);
    f.passMs(1050);
    expect(received()).toEqual(['elected 1', 'deposed 1', 'elected 7']);
  });

  it('is not taken by a stale timer', () => {
    const due = (): void => f.hear('n1', { type: 'election-due', election: 'e' });
    due();
    expect(f.value('!election/e')).toBeUndefined();
    campaign();
    f.passMs(1050);
    due();
    expect(f.value('!election/e')).toMatchObject({ token: 1 });
    startCampaign('n2');
    recordLeader('n2', 2);
    due();
    expect(f.value('!election/e')).toMatchObject({ token: 2, node: 'n2' });
  });
});

it('a restart withdraws the candidacies of this node only', () => {
  startCampaign('n2');
  campaign();
  campaign('me', 'f');
  f = f.restarted();
  const memberStatus = ['e/n1', 'f/n1', 'e/n2'].map((name) => f.value(`!candidacy/${name}`));
  expect(memberStatus).toEqual([undefined, undefined, { candidate: 'c', incarnation: 1 }] satisfies (
    | Plain
    | undefined
  )[]);
});

it('a terminating actor withdraws only its own candidacies', () => {
  campaign();
  f.hear('n2', { type: 'campaign', election: 'g', candidate: 'other' });
  f.node.tell('n1/client', { type: 'end' });
  f.sync();
  expect([...f.state.stands.keys()]).toEqual(['g']);
  expect(f.value('!candidacy/g/n1')).toMatchObject({ candidate: 'other' });
});
