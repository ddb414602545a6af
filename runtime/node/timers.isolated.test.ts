import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ROUNDS_PER_TICK, SystemTimers } from './timers.js';

describe('timers', () => {
  let nowUs = 0;
  const fired: number[] = [];
  const clock = { monotonicUs: () => nowUs, wallUs: () => 0 };

  beforeEach(() => {
    nowUs = 0;
    fired.length = 0;
    vi.useFakeTimers();
  });
  afterEach(() => vi.useRealTimers());

  /** Advances the event loop's clock and the monotonic clock. The monotonic clock lags behind by `lagUs`. */
  function pass(ms: number, lagUs = 0): void {
    nowUs += ms * 1000 - lagUs;
    vi.advanceTimersByTime(ms);
  }

  it('fire once with their token, and not after being cancelled or replaced', () => {
    const timers = new SystemTimers(clock, (token) => fired.push(token));
    timers.set(1, 10_000);
    timers.set(2, 20_000);
    timers.set(3, 30_000);
    timers.cancel(2);
    timers.set(1, 15_000);
    pass(10);
    expect(fired).toEqual([]);
    pass(5);
    expect(fired).toEqual([1]);
    pass(100);
    expect(fired).toEqual([1, 3]);
    expect(timers.size).toBe(0);
  });

  it('support delays beyond the limit of setTimeout', () => {
    const timers = new SystemTimers(clock, (token) => fired.push(token));
    const days = 40;
    timers.set(1, days * 86_400_000_000);
    for (let day = 1; day < days; day++) pass(86_400_000);
    expect(fired).toEqual([]);
    pass(86_400_000);
    expect(fired).toEqual([1]);
  });

  it('are never early by the monotonic clock', () => {
    const timers = new SystemTimers(clock, (token) => fired.push(token));
    timers.set(1, 10_000);
    pass(10, 300);
    expect(fired).toEqual([]);
    pass(1);
    expect(fired).toEqual([1]);
  });

  it('can all be cancelled', () => {
    const timers = new SystemTimers(clock, (token) => fired.push(token));
    for (let token = 0; token < 10; token++) timers.set(token, 1000);
    timers.cancelAll();
    pass(100);
    expect(fired).toEqual([]);
    expect(vi.getTimerCount()).toBe(0);
  });

  it('fire in order of deadline and creation, even if the deadlines are less than a millisecond apart', () => {
    const timers = new SystemTimers(clock, (token) => fired.push(token));
    timers.set(1, 10_000);
    nowUs += 3;
    timers.set(2, 10_000);
    timers.set(3, 9_400);
    timers.set(4, 9_997);
    // The event loop wakes up for the first timer, but by the monotonic clock no timer is due yet.
    pass(10, 4);
    pass(1);
    expect(fired).toEqual([3, 1, 4, 2]);
  });

  it('behave like a sorted list under any sequence of set and cancel', async () => {
    const step = fc.record({
      token: fc.nat(8),
      delayUs: fc.oneof(fc.nat(3_000), fc.constant(2_000)),
      what: fc.constantFrom('set', 'set', 'set', 'cancel', 'pass'),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 300 }), (steps) => {
        const rung: number[] = [];
        const timers = new SystemTimers(clock, (token) => rung.push(token));
        let model: { token: number; dueUs: number }[] = [];
        const expected: number[] = [];
        const ring = (): void => {
          const due = model.filter(({ dueUs }) => dueUs <= nowUs).sort((a, b) => a.dueUs - b.dueUs);
          expected.push(...due.map(({ token }) => token));
          model = model.filter(({ dueUs }) => dueUs > nowUs);
        };
        for (const { token, delayUs, what } of steps) {
          if (what === 'pass') {
            pass(1);
            ring();
            continue;
          }
          model = model.filter((other) => other.token !== token);
          if (what === 'cancel') timers.cancel(token);
          else {
            timers.set(token, delayUs);
            model.push({ token, dueUs: nowUs + delayUs });
          }
        }
        for (let ms = 0; ms < 5; ms++) {
          pass(1);
          ring();
        }
        expect(rung).toEqual(expected);
        expect(timers.size).toBe(0);
        expect(vi.getTimerCount()).toBe(0);
      }),
    );
  });

  it('are not delayed by later timers', () => {
    const timers = new SystemTimers(clock, (token) => fired.push(token));
    for (const token of [1, 2, 3]) timers.set(token, token * 10_000);
    pass(10);
    expect(fired).toEqual([1]);
    pass(10);
    expect(fired).toEqual([1, 2]);
  });

  it('fire in order of their latest deadlines after many resets', () => {
    const timers = new SystemTimers(clock, (token) => fired.push(token));
    const delayOf = (token: number, round: number): number => 1000 * (1 + ((token * 7919 + round * 104_729) % 1009));
    for (let round = 0; round < 9; round++) {
      for (let token = 0; token < 200; token++) timers.set(token, delayOf(token, round));
    }
    const tokens = Array.from({ length: 200 }, (_, token) => token);
    for (let ms = 0; ms < 1010; ms++) pass(1);
    expect(fired).toEqual(tokens.sort((a, b) => delayOf(a, 8) - delayOf(b, 8)));
  });

  it('do not fire if cancelled by a simultaneous timer, and zero-delay timers fire in a later round', () => {
    const timers = new SystemTimers(clock, (token) => {
      fired.push(token);
      if (token === 1) timers.cancel(2);
      if (token === 3 && fired.length < 5) timers.set(3, 0);
    });
    for (const token of [1, 2, 3]) timers.set(token, 5_000);
    pass(5);
    expect(fired).toEqual([1, 3]);
    pass(1);
    expect(fired.slice(0, 3)).toEqual([1, 3, 3]);
  });

  it('keep firing after a callback throws', () => {
    const timers = new SystemTimers(clock, (token) => {
      fired.push(token);
      if (token === 1) throw new Error('of the first');
    });
    timers.set(1, 5_000);
    timers.set(2, 5_000);
    expect(() => pass(5)).toThrow('of the first');
    pass(1);
    expect(fired).toEqual([1, 2]);
  });
});

describe('a zero-delay timer that sets itself again', () => {
  /** Runs three iterations of the real event loop. After each one, records how many times the timer has fired. */
  async function ringsByTurn(ringsMax: number): Promise<number[]> {
    let rings = 0;
    const timers = new SystemTimers({ monotonicUs: () => 0, wallUs: () => 0 }, (token) => {
      if (++rings < ringsMax) timers.set(token, 0);
    });
    timers.set(1, 0);
    const counts: number[] = [];
    while (counts.length < 3) counts.push(await new Promise((resolve) => setImmediate(() => resolve(rings))));
    timers.cancelAll();
    return counts;
  }

  it('fires again before the event loop continues', async () => {
    expect(await ringsByTurn(2)).toEqual([2, 2, 2]);
  });

  it('does not starve the event loop', async () => {
    expect(await ringsByTurn(1_000)).toEqual([1, 2, 3].map((turns) => turns * ROUNDS_PER_TICK));
  });
});
