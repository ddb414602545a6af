/** What the classes of an instance declare. */
interface Declared {
  readonly getters: readonly (readonly [name: string, get: (this: object) => unknown])[];
  readonly hasPrivateFields: boolean;
}

const declaredByPrototype = new WeakMap<object, Declared>();

/**
 * Says what a class instance would lose if only its own enumerable fields were stored, or returns undefined. A getter
 * that is computed from those fields loses nothing, because it can be computed again.
 */
export function hiddenStateOf(instance: object, prototype: object): string | undefined {
  const { getters, hasPrivateFields } = declaredBy(prototype);
  if (Object.keys(instance).length === 0) {
    const hasState = getters.length > 0 || hasPrivateFields || Reflect.ownKeys(instance).length > 0;
    return hasState ? 'it has no public fields' : undefined;
  }
  if (getters.length === 0) return undefined;
  const fields = Object.setPrototypeOf({ ...instance }, prototype) as object;
  for (const symbol of Object.getOwnPropertySymbols(fields)) Reflect.deleteProperty(fields, symbol);
  const lost = getters.find(
    ([name, get]) => !Object.hasOwn(fields, name) && !gives(get, fields) && gives(get, instance),
  );
  return lost && `its getter ${lost[0]} reads private data`;
}

function gives(get: (this: object) => unknown, instance: object): boolean {
  try {
    const value = get.call(instance);
    // An async getter reports its error later, and that would end the process.
    if (value instanceof Promise) value.catch(() => undefined);
    return value !== undefined;
  } catch {
    return false;
  }
}

function declaredBy(prototype: object): Declared {
  const parent = Object.getPrototypeOf(prototype) as object | null;
  if (parent === null) return { getters: [], hasPrivateFields: false };
  const known = declaredByPrototype.get(prototype);
  if (known !== undefined) return known;
  const inherited = declaredBy(parent);
  const members: Record<string, { get?: () => unknown; value?: unknown }> = Object.getOwnPropertyDescriptors(prototype);
  const own = Object.entries(members).flatMap(([name, { get }]) => (get === undefined ? [] : [[name, get] as const]));
  const type = members['constructor']?.value;
  // Only the source of a class shows its private fields.
  const hasPrivateFields = typeof type === 'function' && /\bthis\.#/.test(Function.prototype.toString.call(type));
  const declared = {
    getters: [...own, ...inherited.getters],
    hasPrivateFields: hasPrivateFields || inherited.hasPrivateFields,
  };
  declaredByPrototype.set(prototype, declared);
  return declared;
}
