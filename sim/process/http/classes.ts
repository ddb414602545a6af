// Node's HTTP classes are plain functions, which old packages call on their own instances. These are built the same way.

export interface Class {
  (...args: unknown[]): void;
  new (...args: unknown[]): object;
  readonly prototype: object;
}

/**
 * Defines a class that belongs to one process, so that changes to its prototype do not reach other processes. The class
 * can be called without `new`.
 * @param members Own properties to copy to the prototype. Later objects take precedence.
 */
export function defineClass<T extends object>(
  name: string,
  parent: Class,
  initialize: (this: T, ...args: never[]) => void,
  ...members: readonly object[]
): Class {
  function construct(this: T | undefined, ...args: never[]): object | undefined {
    // Without `new`, `this` is undefined or the module. Some packages pass an object that only copies the prototype.
    const isCall = this === undefined || !('emit' in this);
    return isCall ? new type(...args) : void initialize.apply(this, args);
  }
  const type = construct as unknown as Class;
  Object.defineProperty(type, 'name', { value: name });
  Object.setPrototypeOf(type, parent);
  Object.setPrototypeOf(type.prototype, parent.prototype);
  for (const each of members) {
    const { constructor: _, ...descriptors } = Object.getOwnPropertyDescriptors(each) as PropertyDescriptorMap;
    Object.defineProperties(type.prototype, descriptors);
  }
  return type;
}
