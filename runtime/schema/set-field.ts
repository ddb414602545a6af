/** Adds an own field with any name. */
export function setField(object: object, name: string, value: unknown): void {
  // Assigning to `__proto__` would replace the prototype.
  if (name === '__proto__')
    Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
  else (object as Record<string, unknown>)[name] = value;
}
