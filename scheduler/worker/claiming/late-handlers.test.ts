import { expect, test } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { Member } from '../../api-actor/member.fixture.js';

test('a claiming worker waits until the handler is registered', () => {
  const member = new Member(2, { assigns: false, offer: { types: [] } });
  member.submit('a');
  member.passMs(1_000, 20);
  expect(member.claimed).toBe(0);
  member.node.tell('n1/worker', { type: 'offer-work', offer: { types: ['function noop'] } } as Message, {
    sequence: 10_000,
  });
  member.passMs(1_000, 20);
  expect(member.running).toEqual(['mail=a']);
});
