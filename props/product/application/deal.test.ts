import { expect, test } from 'vitest';
import { handOf } from './deal.js';
import * as operating from './operating-exercises.js';
import { EMBEDDED_THEMES, FEATURES, INTERRUPTED_EXERCISES, LIBRARY_EXERCISES, RACE_EXERCISES } from './themes.js';

test('each round of embedded seeds has every theme and feature, and every exercise once', () => {
  const all = [...Object.values(operating), LIBRARY_EXERCISES, RACE_EXERCISES, INTERRUPTED_EXERCISES].flat().sort();
  for (let round = -1; round < 50; round++) {
    const hands = Array.from({ length: 12 }, (_, index) => handOf(12 * round + index + 1, false));
    expect(hands.flatMap(({ exercises }) => exercises).sort()).toEqual(all);
    expect(new Set(hands.map(({ theme }) => theme))).toEqual(new Set(EMBEDDED_THEMES));
    expect(new Set(hands.flatMap(({ features }) => features))).toEqual(new Set(FEATURES));
  }
});
