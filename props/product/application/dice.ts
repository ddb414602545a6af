import type { Random } from '../../../runtime/ports.js';
import { itemAt } from '../../required.js';

/** Random choices from a seed. */
export class Dice {
  constructor(private readonly random: Random) {}

  between(low: number, high: number): number {
    return this.random.between(low, high);
  }

  oneIn(count: number): boolean {
    return this.between(1, count) === 1;
  }

  pick<const T>(choices: readonly T[]): T {
    return itemAt(choices, this.between(0, choices.length - 1));
  }

  /** Picks `count` different choices. */
  some<const T>(count: number, choices: readonly T[]): T[] {
    const left = [...choices];
    return Array.from({ length: count }, () => itemAt(left.splice(this.between(0, left.length - 1), 1), 0));
  }

  shuffle<const T>(choices: readonly T[]): T[] {
    return this.some(choices.length, choices);
  }

  /** Returns the fields once in `count` calls, and so always if `count` is 1. Spread the result into an object. */
  maybe<const T extends object>(count: number, fields: T): T | undefined {
    return this.oneIn(count) ? fields : undefined;
  }

  /** Draws between `low` and `high` items. */
  list<T>(low: number, high: number, draw: (index: number) => T): T[] {
    return Array.from({ length: this.between(low, high) }, (_, index) => draw(index));
  }
}
