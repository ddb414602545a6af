import type { Properties } from './property.js';

/** A global symbol, because a bundled scenario can have its own copy of this module. */
const SET = Symbol.for('orrery.propertySet');

/**
 * Marks Orrery's own checks as members of a set, and returns them. A hunt requires only one member of a set to see
 * something. The mark is on each function, so it survives a spread. A check stays in its first set.
 * @param set The name that accepts the set, such as `raft-properties`.
 */
export function checksInSet<Checks extends Properties['always']>(set: string, checks: Checks): Checks {
  for (const make of Object.values<object>(checks ?? {})) if (setOf(make) === undefined) Reflect.set(make, SET, set);
  return checks;
}

/** Like `checksInSet`, for the `always` and `eventually` sections. */
export function propertiesInSet(set: string, properties: Properties): Properties {
  for (const checks of [properties.always, properties.eventually]) checksInSet(set, checks);
  return properties;
}

export function setOf(make: object): string | undefined {
  return Reflect.get(make, SET) as string | undefined;
}
