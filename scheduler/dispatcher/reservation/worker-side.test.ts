import { describe, expect, it } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { Member } from '../../api-actor/member.fixture.js';
import type { WorkInput } from '../../model/executors/work.js';
import type { EndedAttempt } from './protocol.js';
import { KEYS, lastPartOf } from '../../store/keys.js';
import { decodePlaced, tokenOf } from '../../store/places.js';

function memberWithBacklog(slots: number, fields: object = {}): Member {
  const member = new Member(slots);
  for (const id of 'abcde') member.send(id, fields);
  return member;
}

function attemptAt({ node }: Member, place: number): EndedAttempt {
  const { executionId, fencingToken } = node.works[place]!.input as WorkInput;
  return { executionId, token: fencingToken };
}

/** Sends `work-ended` as if the worker's result write were stuck, so the store still shows the attempt. */
function sendEnded(member: Member, attempt: EndedAttempt, worker = 'n1'): void {
  const message = { type: 'work-ended', attempts: [attempt], workMs: 100 } as Message;
  member.node.tell('n1/dispatcher', message, { from: `${worker}/runner` });
  member.passMs(10);
}

describe('the slot of an ended attempt', () => {
  it('is assigned again by the write that reports the end', () => {
    const member = memberWithBacklog(1);
    member.node.node.workDone(member.node.works.shift()!.workId, { ok: true, value: null });
    member.passMs(1);
    expect(member.running).toEqual(['mail=b']);
    member.passMs(100);
    expect(member.running).toEqual(['mail=b']);
  });

  it('is reassigned only once, even if work-ended is duplicated or late', () => {
    const member = memberWithBacklog(2);
    const attempt = attemptAt(member, 0);
    sendEnded(member, attempt);
    sendEnded(member, attempt);
    member.endOldestWork();
    sendEnded(member, attempt);
    expect(member.running).toEqual(['mail=b', 'mail=c']);
  });

  it('is not freed by a message from another worker or about another attempt', () => {
    const member = memberWithBacklog(1);
    const { executionId, token } = attemptAt(member, 0);
    sendEnded(member, { executionId, token }, 'n2');
    for (const other of [token - 1_000, token + 1_000]) sendEnded(member, { executionId, token: other });
    expect(member.running).toEqual(['mail=a']);
  });

  it('stays in use if the worker already has as many unwritten results as slots', () => {
    const member = memberWithBacklog(1);
    sendEnded(member, attemptAt(member, 0));
    const assigned = () => member.read(KEYS.work);
    sendEnded(member, { executionId: 'mail=b', token: tokenOf(decodePlaced(assigned()[1]!)!) });
    expect(assigned().map(({ key }) => lastPartOf(key))).toEqual(['mail=a', 'mail=b']);
  });

  it('still counts against its limit until the store shows the result', () => {
    const member = memberWithBacklog(8, { limit: { key: 'crm', atOnce: 2 } });
    sendEnded(member, attemptAt(member, 0));
    expect(member.running).toEqual(['mail=a', 'mail=b']);
  });
});
