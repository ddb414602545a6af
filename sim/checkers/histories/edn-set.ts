import type { Plain } from '../../../runtime/schema/data.js';

/** An EDN set. Models see it as an array, but it equals only other sets with the same items, never a vector. */
export class EdnSet extends Array<Plain> {
  /** Makes `map`, `filter` and similar methods return ordinary arrays. */
  static override get [Symbol.species](): ArrayConstructor {
    return Array;
  }

  static fromItems(items: readonly Plain[]): EdnSet {
    const set = new EdnSet();
    for (const item of items) set.push(item);
    return set;
  }
}
