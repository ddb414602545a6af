// Type checks that work across realms (`node:vm`, jest). They avoid `node:util`, which `orrery/client` cannot import.

/** Returns a name such as `Promise`, `RegExp` or `URL`, or `Object` for an ordinary class. */
export function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

/** Like `instanceof` for a built-in class, but also true for an instance from another realm. */
export function isInstance<Instance>(value: unknown, builtIn: new () => Instance): value is Instance {
  return value instanceof builtIn || kindOf(value) === builtIn.name;
}

/** Fake timers replace `Date` with a class that has another name, so `isInstance` does not work for dates. */
export function isDate(value: unknown): value is Date {
  return value instanceof Date || kindOf(value) === 'Date';
}
