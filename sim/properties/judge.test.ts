import { describe, expect, it } from 'vitest';
import { noCalendar as calendar, probing } from '../world/probe.fixture.js';
import { runInline } from '../world/run-inline.js';
import type { RunResult } from '../run.js';
import type { Scenario } from '../scenario.js';
import type { Properties } from './property.js';

const checked = (properties: Properties, change: Partial<Scenario> = {}): RunResult =>
  runInline(probing({ properties, ...change }), { seed: 1 }, { calendar });

const fail = (): never => {
  throw new TypeError('of the claim\nsecond line');
};

describe('a property that throws', () => {
  it.each(['always', 'eventually'] as const)('fails the run and is reported as a bug in the property: %s', (kind) => {
    const { verdict, violations } = checked({ [kind]: { mistaken: () => ({ observe: fail }) } });
    expect(verdict).toBe('failed');
    expect(violations).toHaveLength(1);
    expect(violations[0]).toMatchObject({ property: 'mistaken', kind });
    expect(violations[0]!.step).toMatch(/^[abc]:\d+$/);
    expect(violations[0]!.message).toMatch(
      /^the property itself threw TypeError: of the claim at .*judge\.test\.ts:\d+/,
    );
  });

  it('is reported when it is created and at the end of the run', () => {
    const made = checked({ always: { unmade: fail } });
    expect(made.violations).toMatchObject([{ property: 'unmade', kind: 'always', step: 'a:0', atMs: 0 }]);
    const ended = checked({ eventually: { mistaken: () => ({ end: fail }) } });
    expect(ended.violations).toMatchObject([{ property: 'mistaken', kind: 'eventually', atMs: ended.simulatedMs }]);
    expect(ended.violations[0]!.step).toMatch(/^[abc]:[1-9]\d*$/);
  });

  it('is reported for sometimes properties and gauges too', () => {
    const properties = { sometimes: { mistaken: () => ({ observe: fail }), fine: () => ({ observe: () => true }) } };
    const seldom = checked(properties);
    expect(seldom.violations).toMatchObject([{ property: 'mistaken', kind: 'crash' }]);
    expect(seldom.reached).toEqual({ mistaken: 0, fine: 1 });
    expect(checked({ sometimes: { unmade: fail } }).violations).toMatchObject([{ property: 'unmade', step: 'a:0' }]);
    const measured = checked({}, { gauge: () => ({ observe: fail, end: () => ({}) }) });
    expect(measured.violations).toMatchObject([{ property: 'gauge', kind: 'crash' }]);
    expect(measured.violations[0]!.message).toContain('the gauge itself threw TypeError: of the claim');
  });

  it('does not hide another violation at the same observation', () => {
    const { violations } = checked({
      always: { mistaken: () => ({ observe: fail }), broken: () => ({ observe: () => 'it broke' }) },
    });
    expect(violations.map(({ property }) => property)).toEqual(['mistaken', 'broken']);
    expect(violations[1]!.step).toBe(violations[0]!.step);
  });

  it('is reported in the same way as one that returns a non-string', () => {
    const returning = (): string => true as unknown as string;
    expect(checked({ always: { held: () => ({ observe: returning }) } }).violations[0]).toMatchObject({
      message:
        'the property returned true; it must return a string that describes the violation, or undefined if there is none',
      propertyError: 'did not return a string',
    });
  });

  it('is reported even if the thrown value is not an Error', () => {
    const odd = (): never => {
      throw 'a text';
    };
    expect(checked({ always: { odd: () => ({ observe: odd }) } }).violations[0]!.message).toBe(
      'the property itself threw a text',
    );
  });
});

describe('properties', () => {
  it('may leave any section out', () => {
    expect(checked({})).toMatchObject({ verdict: 'passed', reached: {} });
    expect(checked({ sometimes: { seen: () => ({ observe: () => true }) } }).reached).toEqual({ seen: 1 });
  });
});
