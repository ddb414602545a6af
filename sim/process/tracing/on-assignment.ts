// A process sees a wrapper of this function, which would take these changes for the program's.
export const { defineProperty } = Object;

/** Calls `intercept` when an instance first assigns the field, as in its constructor. The field then holds the result. */
export function onFirstAssignment<Instance extends object, Value>(
  prototype: object,
  field: string,
  intercept: (instance: Instance, value: Value) => Value,
): void {
  defineProperty(prototype, field, {
    configurable: true,
    set(this: Instance, given: Value) {
      const value = intercept(this, given);
      defineProperty(this, field, { value, writable: true, enumerable: true, configurable: true });
    },
  });
}
