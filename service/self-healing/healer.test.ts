import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Healer } from './healer.js';
import type { HealingRule } from '../config/healing-config.js';

const ruleTo = (action: HealingRule['do'], forSeconds = 2): HealingRule => ({
  when: 'cpuPercent',
  above: 80,
  forSeconds,
  do: action,
});

/** The slot count after each second. In `seconds`, `#` stands for a second above the threshold. */
function slotsOver(healer: Healer, seconds: string): readonly number[] {
  return [...seconds].map((second) => {
    healer.update(new Map([['cpuPercent', second === '#' ? 81 : 80]]));
    return healer.slots;
  });
}

it.each([
  ['degrade', '##########........', '844221111112244888'],
  ['degrade', '#.#.#.##.#.#..', '88888884444448'],
  ['migrate', '######..', '80000008'],
] as const)('a %s rule turns the readings %s into the slots %s', (action, seconds, slots) => {
  expect(slotsOver(new Healer([ruleTo(action)], 8), seconds).join('')).toBe(slots);
});

it('a degraded node keeps one slot, and regains all after ten calm periods', async () => {
  const seconds = fc.string({ unit: fc.constantFrom('#', '#', '#', '.'), maxLength: 200, size: 'max' });
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 1024 }), seconds, (full, drawn) => {
      const slots = slotsOver(new Healer([ruleTo('degrade', 1), ruleTo('degrade', 3)], full), drawn + '.'.repeat(30));
      expect(slots.filter((count) => count < 1 || count > full)).toEqual([]);
      expect(slots.at(-1)).toBe(full);
    }),
  );
});

it.each([
  ['migrate', 0],
  ['degrade', 1],
] as const)('a %s rule stays in effect when the slots are changed', (action, slots) => {
  const before = new Healer([ruleTo(action)], 8);
  slotsOver(before, '######');
  expect(new Healer([ruleTo('restart'), ruleTo(action)], 2, before).slots).toBe(slots);
});
