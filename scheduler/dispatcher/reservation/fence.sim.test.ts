import { describe, expect, it } from 'vitest';
import type { Compare } from '../../../protocols/coordinator/index.js';
import type { Message } from '../../../runtime/schema/data.js';
import { MAIL, Member } from '../../api-actor/member.fixture.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../../options.js';
import type { SlotAnswer } from './protocol.js';

const SLOTS = 8;
const limit = { key: 'crm', atOnce: 2 };

describe('a run under a limit', () => {
  it('is created at a worker while the limit has room, and does not block other runs when it is full', () => {
    const member = new Member(SLOTS);
    // The submissions share one slot request, because none waits for another's response.
    [{ limit }, { limit }, { limit }, {}].forEach((fields, n) => {
      const message = { type: 'submit', submissionId: `s${n}`, task: { ...MAIL, ...fields } } as Message;
      member.node.tell('n1/scheduler', message, { sequence: 10_000 + n });
    });
    member.passMs(100);
    expect(member.running).toEqual(['mail=s0', 'mail=s1', 'mail=s3']);
    expect(member.firstStates.filter((state) => state === 'RUNNING')).toHaveLength(3);
    member.endOldestWork();
    expect(member.running).toEqual(['mail=s1', 'mail=s3', 'mail=s2']);
  });

  it('does not overtake a run that waits for the same limit key', () => {
    const member = new Member(SLOTS);
    for (const id of ['a', 'b', 'c']) member.send(id, { limit });
    member.send('wider', { limit: { ...limit, atOnce: 3 } });
    expect(member.running).toEqual(['mail=a', 'mail=b']);
  });

  it('is still created at a worker during a periodic revocation', () => {
    const member = new Member(SLOTS);
    const announcements = (): number => member.node.types().filter((type) => type === 'dispatcher-announced').length;
    const before = announcements();
    const fields = { limit: { ...limit, atOnce: SLOTS } };
    member.send('first', fields);
    member.passMs(0.448 * DEFAULT_SCHEDULER_OPTIONS.retentionLeastMs, 100);
    // Keep one submission in flight at all times.
    for (let n = 0; n < 400; n++) {
      member.node.tell('n1/scheduler', {
        type: 'submit',
        submissionId: `s${n}`,
        task: { ...MAIL, ...fields },
      } as Message);
      for (const { workId } of member.node.works.splice(0))
        member.node.node.workDone(workId, { ok: true, value: null });
      member.passMs(1);
    }
    expect(announcements()).toBe(before + 1);
    expect(new Set(member.firstStates)).toEqual(new Set(['RUNNING']));
  });

  it.each([
    ['a concurrency of one', { ...limit, atOnce: 1 }],
    ['a rate', { ...limit, starts: 100, perMs: 1_000 }],
    ['a breaker', { ...limit, breaker: { failures: 1, pauseMs: 1_000 } }],
  ])('is queued if the limit has %s', (_, given) => {
    const member = new Member(SLOTS);
    member.send('a', { limit: given });
    expect(member.firstStates).toEqual(['PENDING']);
  });
});

describe('a slot that another API actor has reserved under a limit', () => {
  function memberWithSlotAway(ids = ['a', 'b']): { member: Member; mayBeUsed: () => boolean } {
    const member = new Member(SLOTS);
    const request = { type: 'reserve-slots', executionIds: ['mail=away'], limits: [limit], waitMs: 0 };
    const { reserved, limitGuard } = member.ask('n1/dispatcher', request) as SlotAnswer;
    const compare = [...reserved[0]!.guards, limitGuard] as readonly Compare[];
    let uses = 0;
    const mayBeUsed = (): boolean => {
      const use = { type: 'txn', requestId: `use-${++uses}`, compare, then: [], else: [] };
      return (member.ask('n1/coordinator', use as Message) as Message & { succeeded: boolean }).succeeded;
    };
    for (const id of ids) member.send(id, { limit, timeoutMs: 60_000 });
    return { member, mayBeUsed };
  }

  it('counts against the limit while it can be used, and is revoked within two seconds', () => {
    const { member, mayBeUsed } = memberWithSlotAway();
    expect([member.running, mayBeUsed()]).toEqual([['mail=a'], true]);
    member.passMs(2_000, 20);
    expect([member.running, mayBeUsed()]).toEqual([['mail=a', 'mail=b'], false]);
  });

  it('is revoked immediately when it is returned, because its transaction may still be in flight', () => {
    const { member, mayBeUsed } = memberWithSlotAway();
    member.node.tell('n1/dispatcher', { type: 'slot-unused', executionId: 'mail=away' } as Message, {
      sequence: 20_000,
    });
    member.passMs(20);
    expect([member.running, mayBeUsed()]).toEqual([['mail=a', 'mail=b'], false]);
  });

  it('is revoked before retention can delete its run, if a different API actor created that run', () => {
    const { member, mayBeUsed } = memberWithSlotAway(['away']);
    member.endOldestWork();
    member.passMs(DEFAULT_SCHEDULER_OPTIONS.retentionLeastMs - 1_000, 100);
    expect(mayBeUsed()).toBe(false);
  });

  it('delays other requests only briefly when a periodic revocation is due', () => {
    const member = new Member(SLOTS);
    member.send('first', { limit });
    member.endOldestWork();
    member.passMs(0.44 * DEFAULT_SCHEDULER_OPTIONS.retentionLeastMs, 100);
    const request = { type: 'reserve-slots', executionIds: ['mail=away'], limits: [limit], waitMs: 0 };
    member.ask('n1/dispatcher', request);
    member.passMs(500, 100);
    // A request waits only while slots keep being freed.
    for (let n = 0; n < 4; n++) {
      member.send(`s${n}`);
      member.endOldestWork();
    }
    member.send('plain');
    member.send('limited', { limit });
    expect(member.running).toEqual([]);
    member.passMs(50);
    expect(member.running).toEqual(['mail=plain', 'mail=limited']);
    expect(new Set(member.firstStates)).toEqual(new Set(['RUNNING']));
  });

  it('can be reserved again shortly after a revocation', () => {
    const { member } = memberWithSlotAway();
    member.passMs(3_000, 20);
    member.endOldestWork();
    member.send('c', { limit });
    expect(member.firstStates).toEqual(['RUNNING', 'PENDING', 'RUNNING']);
  });
});
