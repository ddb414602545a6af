import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { HistoryError, readHistory, type Operation } from '../histories/index.js';
import { arbitraryHistory, keyedCall, registerCall } from '../linearizability/arbitrary-history.fixture.js';
import { casRegister, checkLinearizable, keyValue, type AnyModel } from '../linearizability/index.js';
import { checkSequential, findSessionViolation, SESSION_GUARANTEES, type SessionGuarantee } from './index.js';
import { arbitrarySessions, hasOrder } from './session-orders.fixture.js';

function history(...calls: readonly string[]): readonly Operation[] {
  const rows = calls.flatMap((call) => {
    const [process = '', f = '', value = 'nil'] = call.split(' ');
    return [`${process} :invoke :${f} ${f === 'read' ? 'nil' : value}`, `${process} :ok :${f} ${value}`];
  });
  return readHistory(rows.join('\n'), { file: 'h' }).operations;
}

/** Tries every interleaving of the processes. */
function isSequentialByForce(model: AnyModel, operations: readonly Operation[]): boolean {
  const goOn = (left: readonly Operation[], states: ReadonlyMap<string | null, unknown>): boolean => {
    if (left.every(({ returnedAt }) => returnedAt === Infinity)) return true;
    return left.some((operation) => {
      const isNext = left.every(
        (other) =>
          other.process !== operation.process || other.calledAt >= operation.calledAt || other.returnedAt === Infinity,
      );
      const key = model.partition?.(operation) ?? null;
      const after = isNext ? model.step(states.has(key) ? states.get(key) : model.initial(key), operation) : undefined;
      if (after === undefined) return false;
      return goOn(
        left.filter((other) => other !== operation),
        new Map([...states, [key, after]]),
      );
    });
  };
  return goOn(operations, new Map());
}

describe('sequential consistency', () => {
  it.each([
    ['a register', casRegister() as AnyModel, registerCall],
    ['two keys', keyValue() as AnyModel, keyedCall],
  ])(
    'matches brute force on small random histories of %s, and is implied by linearizability',
    async (_, model, call) => {
      const found = { legal: 0, illegal: 0, unknown: 0, onlySequential: 0 };
      await fc.assert(
        fc.property(arbitraryHistory(call, 6), (operations) => {
          const { verdict, order } = checkSequential(model, operations);
          found[verdict]++;
          expect(verdict).toBe(isSequentialByForce(model, operations) ? 'legal' : 'illegal');
          const isLinearizable = checkLinearizable(model, operations).verdict === 'legal';
          if (isLinearizable) expect(verdict).toBe('legal');
          else if (verdict === 'legal') found.onlySequential++;
          if (verdict === 'legal')
            expect(operations.filter((one) => one.returnedAt !== Infinity && !order.includes(one))).toEqual([]);
        }),
        { numRuns: 1500, seed: 5 },
      );
      expect(Math.min(found.legal, found.illegal, found.onlySequential)).toBeGreaterThan(20);
    },
  );

  it('allows stale reads but not a process reading backwards, and returns unknown at its limits', () => {
    const late = history('0 write 1', '1 read nil', '1 read 1');
    expect(checkSequential(casRegister(), late).verdict).toBe('legal');
    const back = checkSequential(casRegister(), history('0 write 1', '1 read 1', '1 read nil'));
    expect(back.verdict).toBe('illegal');
    expect(back.explanation).toContain('process 1 (line 5): read() → nil');
    expect(checkSequential(casRegister(), late, { stepsMax: 2 }).verdict).toBe('unknown');
    expect(checkSequential(casRegister(), late, { goesOn: () => false }).verdict).toBe('unknown');
  });
});

describe('session guarantees', () => {
  it.each<[SessionGuarantee, readonly string[]]>([
    ['read-your-writes', ['0 write 1', '0 read nil']],
    ['monotonic-reads', ['0 write 1', '1 read 1', '1 read nil']],
    ['monotonic-writes', ['0 write 1', '0 write 2', '1 read 2', '1 read 1']],
    ['writes-follow-reads', ['0 write 1', '1 read 1', '1 write 2', '2 read 2', '2 read 1']],
  ])('%s is reported when it is the only guarantee violated', (guarantee, calls) => {
    const operations = history(...calls);
    const all = findSessionViolation(operations, SESSION_GUARANTEES, null);
    expect(all?.explanation).toContain(guarantee);
    const needed =
      guarantee.startsWith('monotonic-w') || guarantee.startsWith('writes')
        ? [guarantee, 'monotonic-reads' as const]
        : [guarantee];
    expect(findSessionViolation(operations, needed, null)).toBeDefined();
    const others = SESSION_GUARANTEES.filter((one) => one !== guarantee);
    expect(findSessionViolation(operations, others, null)).toBeUndefined();
  });

  it.each<[SessionGuarantee, readonly string[]]>([
    // All of a session's writes count, not just the last. Session 1 requires write 1 to precede write 3, but session 2
    // requires the opposite.
    ['read-your-writes', ['1 write 1', '1 write 2', '2 write 3', '1 read 3', '2 read 1']],
    ['writes-follow-reads', ['2 read 3', '2 write 1', '4 write 2', '1 read 1', '1 read 2', '1 write 3']],
  ])('%s is reported when checked on its own', (guarantee, calls) => {
    expect(findSessionViolation(history(...calls), [guarantee], null)?.explanation).toContain(guarantee);
  });

  it('allows a write with an unknown outcome to take effect later, or never', () => {
    const first = { ...history('0 write 1', '0 read nil', '0 read 1')[0] } as Operation;
    const open = { ...first, returnedAt: Infinity, result: undefined };
    const rest = history('0 write 1', '0 read nil', '0 read 1').slice(1);
    expect(findSessionViolation([open, ...rest], SESSION_GUARANTEES, null)).toBeUndefined();
    expect(findSessionViolation([first, ...rest], ['read-your-writes'], null)).toBeDefined();
  });

  it('matches a brute-force search over write orders, for any set of guarantees', async () => {
    const verdicts = { kept: 0, broken: 0 };
    await fc.assert(
      fc.property(
        arbitrarySessions,
        fc.subarray([...SESSION_GUARANTEES], { minLength: 1 }),
        (operations, guarantees) => {
          const found = findSessionViolation(operations, guarantees, null);
          expect(found === undefined).toBe(hasOrder(operations, guarantees));
          verdicts[found === undefined ? 'kept' : 'broken']++;
        },
      ),
      { numRuns: 2000, seed: 11 },
    );
    expect(Math.min(verdicts.kept, verdicts.broken)).toBeGreaterThan(300);
  });

  it('ignores the order of fields in a value', () => {
    const operations = history('0 write {"a":1,"b":2}', '0 read {"b":2,"a":1}');
    expect(findSessionViolation(operations, SESSION_GUARANTEES, null)).toBeUndefined();
  });

  it('imposes no order between sessions', () => {
    expect(
      findSessionViolation(
        history('0 write 1', '0 write 2', '1 read nil', '2 read 1', '1 read 2'),
        SESSION_GUARANTEES,
        null,
      ),
    ).toBeUndefined();
  });

  it('finds a cycle that involves three sessions', () => {
    const writes = ['7 write 1', '8 write 2', '9 write 3'];
    const reads = ['0 read 1', '0 read 2', '1 read 2', '1 read 3', '2 read 3', '2 read 1'];
    const found = findSessionViolation(history(...writes, ...reads), ['monotonic-reads'], null);
    expect(found?.explanation.split('; but ')).toHaveLength(3);
    expect(findSessionViolation(history(...writes, ...reads.slice(0, -1)), ['monotonic-reads'], null)).toBeUndefined();
  });

  it('reports a read of an unwritten value, and throws on duplicate writes and unsupported operations', () => {
    expect(findSessionViolation(history('0 read 9'), SESSION_GUARANTEES, null)?.explanation).toContain(
      'that value was never written',
    );
    expect(() => findSessionViolation(history('0 write 1', '1 write 1'), SESSION_GUARANTEES, null, 'h')).toThrow(
      HistoryError,
    );
    expect(() => findSessionViolation(history('0 cas [1,2]'), SESSION_GUARANTEES, null, 'h')).toThrow(
      'cannot be checked for cas',
    );
  });

  it('hold for every linearizable history with unique written values', async () => {
    let [checked, refused] = [0, 0];
    await fc.assert(
      fc.property(arbitraryHistory(registerCall, 7), (drawn) => {
        // Use the operation's index as its value, so that each value is written once.
        const operations = drawn
          .filter(({ f }) => f !== 'cas')
          .map((one, index) => (one.f === 'write' ? { ...one, argument: index } : one));
        const isLinearizable = checkLinearizable(casRegister(), operations).verdict === 'legal';
        const found = findSessionViolation(operations, SESSION_GUARANTEES, null);
        if (isLinearizable) expect(found).toBeUndefined();
        if (isLinearizable) checked++;
        else if (found !== undefined) refused++;
      }),
      { numRuns: 3000, seed: 6 },
    );
    expect(Math.min(checked, refused)).toBeGreaterThan(100);
  });
});
