import type { ObservedRecord } from '../runtime/actor/observation.js';
import type { Monitor } from '../sim/properties/property.js';

/**
 * An `always` property: no two observations of this type have the same values in all of these fields.
 * @example
 * ```ts
 * always: { idempotent: observedOnce('charged', 'orderId'), noSplitBrain: observedOnce('leading', 'token') }
 * ```
 */
export function observedOnce(type: string, ...fields: readonly string[]): () => Monitor {
  return () => {
    const firsts = new Map<string, ObservedRecord>();
    return {
      watches: [type],
      observe(record) {
        const { observation } = record;
        const missing = fields.find((field) => !Object.hasOwn(observation, field));
        if (missing !== undefined)
          throw new TypeError(`${type} has no field ${missing}; it has ${Object.keys(observation).join(', ')}`);
        const key = [type, ...fields.map((field) => `${field}=${JSON.stringify(observation[field], sorted)}`)].join(
          ' ',
        );
        const first = firsts.get(key);
        if (first === undefined) return void firsts.set(key, record);
        return `${key} was observed twice, first on ${first.node} at ${Math.round(first.atUs / 1000)} ms`;
      },
    };
  };
}

/** The order of an object's fields must not make two values differ. */
function sorted(_name: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([left], [right]) => (left < right ? -1 : 1)));
}
