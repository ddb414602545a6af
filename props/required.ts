// Reads of values that must exist. A missing one throws an error that names it, instead of spreading `undefined`.
import { assert } from '../runtime/assert.js';

export function required<T>(value: T | undefined, subject: string): T {
  assert(value !== undefined, `${subject} is missing`);
  return value;
}

export function itemAt<T>(items: readonly T[], index: number): T {
  assert(index >= 0 && index < items.length, `a list of ${items.length} has no item ${index}`);
  return items[index] as T;
}

export function lastOf<T>(items: readonly T[]): T {
  return itemAt(items, items.length - 1);
}
