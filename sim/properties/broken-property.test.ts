import { describe, expect, it } from 'vitest';
import { convertOlderRun } from '../artifact/older-formats.js';
import { failureGroup } from '../trace/failure-group.js';
import { isSameFailure, returnedBy, thrownBy } from './broken-property.js';
import type { Violation } from './property.js';

const violated: Violation = { property: 'p', kind: 'eventually', step: 'n1:3', atMs: 9, message: '1 of 2 were done' };
const threw = (error: unknown): Violation => ({ ...violated, ...thrownBy('property', error) });

describe('a property that throws', () => {
  it('is a different failure from a real violation or another error type', () => {
    const typeError = threw(new TypeError("Cannot read properties of undefined (reading 'done')"));
    expect(typeError.propertyError).toBe('threw TypeError');
    expect(isSameFailure(typeError, violated)).toBe(false);
    expect(isSameFailure(violated, typeError)).toBe(false);
    expect(isSameFailure(typeError, threw(new RangeError('too long')))).toBe(false);
    expect(isSameFailure(typeError, threw(new TypeError('at another place')))).toBe(true);
    expect(isSameFailure({ ...violated, message: '0 of 2 were done' }, violated)).toBe(true);
  });

  it('gets its own failure group in a hunt', () => {
    const setup = { nodes: [{ id: 'n1', program: 'a', params: null, role: 'server' as const }], workload: [] };
    const groups = [violated, threw(new TypeError('of n1')), threw('a text')].map((one) =>
      failureGroup(one, setup, ['seen']),
    );
    expect(groups).toEqual(['p', 'p (threw TypeError)', 'p (threw a value that is not an Error)']);
  });

  it('is not confused with a real violation that has the same message', () => {
    const error = threw(new TypeError('x'));
    expect(isSameFailure({ ...violated, ...returnedBy(error.message) }, error)).toBe(false);
  });

  it.each([
    ['the property itself threw TypeError: x at f (a.js:1:1)', threw(new TypeError('x'))],
    ['the property itself threw a text', threw('a text')],
    ['the property answered true', { ...violated, ...returnedBy(true) }],
    [violated.message, violated],
  ])('is recognised in an artifact that stores only the message: %s', (message, now) => {
    const { violations } = convertOlderRun({ plan: { faults: [] }, violations: [{ ...violated, message }] });
    expect(isSameFailure(now, violations[0]!)).toBe(true);
  });
});
