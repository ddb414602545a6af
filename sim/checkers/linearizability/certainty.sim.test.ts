import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Operation } from '../histories/index.js';
import { arbitraryHistory, counterCall, type Call } from './arbitrary-history.fixture.js';
import { isLinearizableByForce } from './brute-force.fixture.js';
import { ALGORITHMS, checkLinearizable, type Model } from './index.js';

/** A counter model as a user would write it, without any search optimisations. */
const counter: Model<number> = {
  name: 'counter',
  initial: () => 0,
  step: (count, { f, result }) => {
    if (f === 'add') return count + 1;
    return result === undefined || result === count ? count : undefined;
  },
  stateKey: (count) => count,
};

const tickCall: fc.Arbitrary<Call> = counterCall.map((call) => ({ ...call, argument: null }));

function operation(f: string, result: Operation['result'], calledAt: number, returnedAt: number): Operation {
  return { process: calledAt, f, key: null, argument: null, result, calledAt, returnedAt, line: 0 };
}

describe.each(ALGORITHMS)('%s never gives a wrong verdict', (algorithm) => {
  it('when the budget runs out at any step', async () => {
    await fc.assert(
      fc.property(arbitraryHistory(tickCall, 6), (operations) => {
        const { verdict, steps } = checkLinearizable(counter, operations, { algorithm });
        expect(verdict).toBe(isLinearizableByForce(counter, operations) ? 'legal' : 'illegal');
        for (let stepsMax = 0; stepsMax <= steps + 1; stepsMax++) {
          const limited = checkLinearizable(counter, operations, { algorithm, stepsMax });
          expect([verdict, 'unknown']).toContain(limited.verdict);
        }
        for (let asked = 0; asked < 5; asked++) {
          let left = asked;
          const interrupted = checkLinearizable(counter, operations, { algorithm, goesOn: () => left-- > 0 });
          expect([verdict, 'unknown']).toContain(interrupted.verdict);
        }
      }),
      { numRuns: 300, seed: 8 },
    );
  });

  it('when another search runs in the middle of it', async () => {
    const history = arbitraryHistory(tickCall, 6);
    await fc.assert(
      fc.property(history, history, (outer, inner) => {
        const alone = [outer, inner].map((one) => checkLinearizable(counter, one, { algorithm }).verdict);
        let within = alone[1];
        const goesOn = (): boolean => {
          within = checkLinearizable(counter, inner, { algorithm }).verdict;
          return true;
        };
        expect([checkLinearizable(counter, outer, { algorithm, goesOn }).verdict, within]).toEqual(alone);
      }),
      { numRuns: 300, seed: 9 },
    );
  });

  // The search wrongly accepts these histories. Only the final verification of the order rejects them.
  it('when classOf puts different operations in one class', () => {
    const careless: Model<number> = { ...counter, classOf: ({ f, result }) => `${f} ${String(result)}` };
    for (const other of ['1', [1], [[1]]]) {
      const history = [operation('add', null, 1, 2), operation('get', 1, 3, 4), operation('get', other, 5, 6)];
      expect(checkLinearizable(careless, history, { algorithm }).verdict).toBe('illegal');
    }
  });

  it('when the model mutates its state', async () => {
    const inPlace: Model<{ count: number }> = {
      name: 'counter in place',
      initial: () => ({ count: 0 }),
      step(state, { f, result }) {
        if (f === 'add') state.count++;
        return f === 'add' || result === undefined || result === state.count ? state : undefined;
      },
      stateKey: ({ count }) => count,
    };
    await fc.assert(
      fc.property(arbitraryHistory(tickCall, 6), (operations) => {
        try {
          const { verdict } = checkLinearizable(inPlace, operations, { algorithm });
          expect(verdict).toBe(isLinearizableByForce(counter, operations) ? 'legal' : 'illegal');
        } catch (error) {
          expect(String(error)).toContain('must be a pure function that does not mutate its arguments');
        }
      }),
      { numRuns: 2000, seed: 10 },
    );
  });
});
