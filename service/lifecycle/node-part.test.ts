import { expect, it } from 'vitest';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { observerOf, type NodePart } from './node-part.js';

it('passes an observation to the components that need its type, in their order', () => {
  const seen: string[] = [];
  const part = (name: string, observedTypes?: readonly string[]): NodePart => ({
    ...(observedTypes && { observedTypes }),
    observed: ({ observation }) => void seen.push(`${name} ${observation.type}`),
  });
  const notify = observerOf([part('first', ['a']), part('all'), {}, part('last', ['a', 'b'])]);
  for (const type of ['a', 'b', 'c']) notify({ observation: { type } } as ObservedRecord);
  expect(seen).toEqual(['first a', 'all a', 'last a', 'all b', 'last b', 'all c']);
});
