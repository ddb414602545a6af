import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Member } from './member.fixture.js';
import type { Rumour } from './messages.js';

const MEMBERS = ['n2', 'n3', 'n4'];

const rumour: fc.Arbitrary<Rumour> = fc.record({
  member: fc.constantFrom(...MEMBERS),
  incarnation: fc.integer({ min: 0, max: 3 }),
  status: fc.constantFrom('alive' as const, 'suspect' as const, 'dead' as const, 'left' as const),
  accuser: fc.constantFrom('n4', 'n5'),
});

/** Returns n1's membership view after n1 has received each membership update (rumour) in a separate message. */
function viewAfter(rumours: readonly Rumour[]): readonly string[] {
  const member = new Member();
  for (const heard of rumours) member.hear('n5', 0, heard);
  return MEMBERS.map((name) => `${name} ${member.statusOf(name)}`);
}

it('a member reaches the same view regardless of the order and duplication of rumours', async () => {
  const rumours = fc.array(rumour, { minLength: 2, maxLength: 8 });
  const orders = rumours.chain((heard) =>
    fc.tuple(
      fc.constant(heard),
      fc.shuffledSubarray([...heard, ...heard], { minLength: 2 * heard.length, maxLength: 2 * heard.length }),
    ),
  );
  await fc.assert(
    fc.property(orders, ([heard, again]) => {
      expect(viewAfter(again)).toEqual(viewAfter(heard));
    }),
    { numRuns: 150, seed: 1 },
  );
});
