import { beforeEach, describe, expect, it } from 'vitest';
import type { Message, Plain } from '../../../runtime/schema/data.js';
import { CoordinatorFixture, put, txn } from './coordinator.fixture.js';

let f: CoordinatorFixture;
beforeEach(() => {
  f = new CoordinatorFixture();
});

describe('elections', () => {
  const startCampaign = (from: string): void =>
    f.merge(from, { key: `!candidacy/e/${from}`, counter: 1, value: { candidate: 'c', incarnation: 1 } });
  const leaderRecord = (node: string, token: number): void =>
    f.merge(node === '' ? 'n2' : node, {
      key: '!election/e',
      counter: token,
      value: { token, node, incarnation: 1, candidate: 'c' },
    });

  it('are won by the lowest-ranked candidate after a delay, with a guard that holds while it leads', () => {
    startCampaign('n2');
    f.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    f.passMs(900);
    expect(f.heard).toEqual([]);
    f.passMs(200);
    const elected = f.heard.at(-1);
    expect(elected).toMatchObject({ type: 'elected', election: 'e', token: 1 });
    const guard = elected?.['guard'] as Plain;
    expect(f.ask(txn('r1', [put('a', 1)], [guard]))).toMatchObject({ succeeded: true });
    leaderRecord('n2', 2);
    expect(f.heard.at(-1)).toMatchObject({ type: 'deposed', token: 1 });
    expect(f.ask(txn('r2', [put('a', 2)], [guard]))).toMatchObject({ succeeded: false });
  });

  it('keep the leader while it is alive', () => {
    startCampaign('n2');
    leaderRecord('n2', 4);
    f.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    f.passMs(3000);
    expect(f.heard).toEqual([]);
    f.see({ n2: 'suspect', n3: 'alive' });
    f.passMs(3000);
    expect(f.heard).toEqual([]);
    f.see({ n2: 'dead', n3: 'alive' });
    f.passMs(1100);
    expect(f.heard.at(-1)).toMatchObject({ type: 'elected', token: 5 });
  });

  it('depose nobody when a waiting client campaigns again, and reply to every resign', () => {
    for (const candidate of ['me', 'still me']) f.ask({ type: 'campaign', election: 'e', candidate });
    expect([f.heard, f.value('!election/e')]).toEqual([[], undefined]);
    f.passMs(1050);
    expect(f.heard.map(({ type }) => type)).toEqual(['elected']);
    expect(f.ask({ type: 'resign', election: 'e', token: 7 })).toEqual({ type: 'resigned', election: 'e' });
    expect(f.node.types()).not.toContain('deposed');
    expect(f.ask({ type: 'resign', election: 'e', token: 1 })).toEqual({ type: 'resigned', election: 'e' });
    expect(f.node.types().filter((type) => type === 'deposed')).toHaveLength(1);
    expect(f.heard).toHaveLength(3);
  });

  it('ignore a short period without a leader', () => {
    startCampaign('n2');
    leaderRecord('n2', 4);
    f.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    f.see({ n2: 'dead', n3: 'alive' });
    f.passMs(800);
    f.see({ n2: 'alive', n3: 'alive' });
    f.passMs(800);
    f.see({ n2: 'dead', n3: 'alive' });
    f.passMs(800);
    expect(f.heard).toEqual([]);
  });

  it('do not let a stale token withdraw a newer candidacy', () => {
    f.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    f.passMs(1100);
    f.ask({ type: 'resign', election: 'e', token: 7 });
    expect(f.state.stands.get('e')?.token).toBe(1);
    f.ask({ type: 'resign', election: 'e', token: 1 });
    expect(f.state.stands.size).toBe(0);
    expect(f.value('!candidacy/e/n1')).toBeUndefined();
  });

  it('clear the leader record on resignation, since a renewed candidacy would hide it', () => {
    const vacated = (token: number) => ({ token, node: '', incarnation: 0, candidate: '' });
    f.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    f.passMs(1100);
    const guard = f.heard.at(-1)?.['guard'] as Plain;
    f.ask({ type: 'resign', election: 'e', token: 1 });
    expect(f.value('!election/e')).toEqual(vacated(2));
    expect(f.ask(txn('r1', [put('a', 1)], [guard]))).toMatchObject({ succeeded: false });
    startCampaign('n2');
    f.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    f.passMs(1100);
    expect(f.heard.at(-1)).toMatchObject({ type: 'elected', token: 3 });
    f.ask({ type: 'campaign', election: 'e', candidate: 'another' });
    expect(f.value('!election/e')).toEqual(vacated(4));
    f.node.tell('n1/client', { type: 'end' } as Message);
    f.passMs(1100);
    expect(f.value('!election/e')).toEqual(vacated(4));
  });

  it('elect a new leader after a resignation', () => {
    startCampaign('n2');
    leaderRecord('n2', 4);
    f.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    f.passMs(3000);
    expect(f.heard).toEqual([]);
    f.merge('n2', { key: '!candidacy/e/n2', counter: 3, value: { candidate: 'c', incarnation: 1 } });
    leaderRecord('', 5);
    f.passMs(1100);
    expect(f.heard.at(-1)).toMatchObject({ type: 'elected', token: 6 });
  });

  it('ignore candidacies of an earlier incarnation', () => {
    f.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    f.passMs(1100);
    const again = f.restarted();
    expect(again.value('!candidacy/e/n1')).toBeUndefined();
    again.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    again.passMs(1100);
    expect(again.heard.at(-1)).toMatchObject({ type: 'elected', token: 2 });
  });

  it('withdraw a candidate whose actor terminates', () => {
    f.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    f.passMs(1100);
    f.node.tell('n1/client', { type: 'end' } as Message);
    f.sync();
    expect(f.state.stands.size).toBe(0);
    expect(f.value('!candidacy/e/n1')).toBeUndefined();
  });

  it('use only the local membership view', () => {
    f.node.tell('n1/coordinator', { type: 'view', members: [] } as Message, { from: 'n2/membership' });
    expect([...f.state.statusOf.keys()]).toEqual(['n1', 'n2', 'n3']);
  });
});
