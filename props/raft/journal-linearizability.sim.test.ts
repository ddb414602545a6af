import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { pairEvents, type HistoryEvent } from '../../sim/checkers/histories/index.js';
import { checkLinearizable, type Model } from '../../sim/checkers/linearizability/index.js';
import { linearizable } from './clients.js';

/** The journal's specification: `append` returns the entry's position and `count` returns the length. */
const journalModel: Model<number> = {
  name: 'journal',
  initial: () => 0,
  step: (length, { f, result }) => {
    if (result !== undefined && result !== length) return undefined;
    return f === 'append' ? length + 1 : length;
  },
  stateKey: (length) => length,
  isRead: ({ f }) => f === 'count',
  classOf: ({ f, result }) => `${f} ${String(result)}`,
};

type Move = { readonly client: number; readonly kind: 'append' | 'count'; readonly value: number };

const moves = fc.array(
  fc.record({ client: fc.nat(2), kind: fc.constantFrom<'append' | 'count'>('append', 'count'), value: fc.nat(3) }),
  { minLength: 2, maxLength: 14 },
);

/** Feeds the same run to the online monitor and to the linearizability checker, and returns both results. */
function checkBothWays(drawn: readonly Move[]): { readonly monitor: string | undefined; readonly verdict: string } {
  const monitor = linearizable();
  const events: HistoryEvent[] = [];
  const inFlight = new Map<number, { readonly id: string; readonly kind: string }>();
  let problem: string | undefined;
  const observe = (observation: ObservedRecord['observation']): void => {
    problem ??= monitor.observe?.({ observation } as ObservedRecord);
  };
  const complete = ({ client, value }: Move): void => {
    const { id, kind } = inFlight.get(client) ?? { id: '', kind: '' };
    inFlight.delete(client);
    observe({ type: 'client-completed', id, kind, value });
    events.push({ process: client, type: 'ok', f: kind, key: null, value, line: 0 });
  };
  drawn.forEach((move, index) => {
    const { client, kind } = move;
    if (inFlight.has(client)) return complete(move);
    inFlight.set(client, { id: `${client}/${index}`, kind });
    observe({ type: 'client-invoked', id: `${client}/${index}` });
    events.push({ process: client, type: 'invoke', f: kind, key: null, value: null, line: 0 });
  });
  // Add enough appends with an unknown outcome to fill any gaps in the positions.
  for (let spare = 0; spare < 4; spare++) {
    events.unshift({ process: `lost ${spare}`, type: 'invoke', f: 'append', key: null, value: null, line: 0 });
  }
  const { verdict } = checkLinearizable(journalModel, pairEvents(events, 'drawn'));
  return { monitor: problem, verdict };
}

it('the online journal property agrees with the linearizability checker', async () => {
  const found = { legal: 0, illegal: 0 };
  await fc.assert(
    fc.property(moves, (drawn) => {
      const { monitor, verdict } = checkBothWays(drawn);
      expect(monitor === undefined ? 'legal' : 'illegal').toBe(verdict);
      found[verdict as 'legal']++;
    }),
    { numRuns: 4000, seed: 7 },
  );
  expect(Math.min(found.legal, found.illegal)).toBeGreaterThan(200);
});
