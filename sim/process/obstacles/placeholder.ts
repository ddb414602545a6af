/**
 * Stands for a value that the simulator does not have, such as the exports of a native addon. Each property and the
 * result of each call is another placeholder.
 * @param onUse Called when the program calls the value, converts it, or reads from the result of a call. For a
 * call of a property, it gets the property's name.
 * @param onList Called when the program lists the properties, which are unknown.
 */
export function placeholder(onUse: (called?: string) => void, onList?: () => void): object {
  const create = (isResult: boolean, name?: string): object => {
    const members = new Map<string, object>();
    const using =
      <T>(result: () => T) =>
      (): T => (onUse(), result());
    return new Proxy(function () {}, {
      apply: () => (onUse(name), create(true)),
      construct: using(() => create(true)),
      has: (target, key) => key in target || isMember(key),
      ownKeys: (target) => (onList?.(), Reflect.ownKeys(target)),
      get(target, key, receiver): unknown {
        if (Object.hasOwn(target, key)) return Reflect.get(target, key, receiver);
        if (key === Symbol.toPrimitive) return using(() => '');
        if (key === Symbol.iterator) return using(() => [].values());
        if (key === 'toString') return using(() => '');
        if (key in target || !isMember(key)) return Reflect.get(target, key, receiver);
        if (isResult) onUse();
        if (!members.has(key)) members.set(key, create(isResult, key));
        return members.get(key);
      },
    });
  };
  return create(false);
}

/** A placeholder must not look like a promise or a transpiled module. */
function isMember(key: string | symbol): key is string {
  return typeof key === 'string' && key !== 'then' && key !== '__esModule';
}
