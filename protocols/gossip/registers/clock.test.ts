import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nextReading, READING_MAX, TICKS_PER_MS } from './clock.js';

describe('the hybrid logical clock', () => {
  it('follows the wall clock if that is ahead, and otherwise increments', () => {
    expect(nextReading(0, 1000)).toBe(1000 * TICKS_PER_MS);
    expect(nextReading(1000 * TICKS_PER_MS, 1000)).toBe(1000 * TICKS_PER_MS + 1);
    expect(nextReading(1000 * TICKS_PER_MS, 1000.5)).toBe(1000 * TICKS_PER_MS + 512);
    expect(nextReading(5000 * TICKS_PER_MS, 1000)).toBe(5000 * TICKS_PER_MS + 1);
  });

  it('exceeds every earlier timestamp for any wall clock, and orders writes by time', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: READING_MAX - 1 }), fc.double({ noNaN: true }), (last, wallMs) => {
        const reading = nextReading(last, wallMs);
        expect(reading).toBeGreaterThan(last);
        expect(Number.isSafeInteger(reading)).toBe(true);
      }),
    );
    expect(nextReading(7, 2000)).toBeGreaterThan(nextReading(900, 1999));
  });

  it('ignores a wall clock that is out of range', () => {
    for (const wallMs of [-5, 8e15, Infinity]) expect(nextReading(41, wallMs)).toBe(42);
  });
});
