const { defineProperty, deleteProperty, getOwnPropertyDescriptor, ownKeys } = Reflect;
const { is } = Object;
const hostGlobal = globalThis;

type Key = string | symbol;

/** Receives a property that had changed, with its changed version. That is undefined if it had been deleted. */
export type ChangeListener = (owner: object, key: Key, changed: PropertyDescriptor | undefined) => void;

/** Remembers the properties of an object, so that assignments and deletions can be undone. */
export class Snapshot {
  private descriptors = new Map<Key, PropertyDescriptor>();
  private writableKeys: Key[] = [];
  private values: unknown[] = [];
  private lastKey: Key | undefined;
  private isTaken = false;

  constructor(private readonly owner: object) {}

  /** Accepts the object as it is now. */
  update(): void {
    if (this.isTaken && this.isUnchanged()) return;
    const { owner } = this;
    const keys = ownKeys(owner).filter((key) => owner !== hostGlobal || isBuiltInGlobal(key));
    this.descriptors = new Map(keys.map((key) => [key, getOwnPropertyDescriptor(owner, key)!]));
    this.writableKeys = keys.filter((key) => this.descriptors.get(key)!.writable);
    this.values = this.writableKeys.map((key) => this.descriptors.get(key)!.value as unknown);
    this.lastKey = keys.at(-1);
    this.isTaken = true;
  }

  restore(onChange?: ChangeListener): void {
    if (this.isUnchanged()) return;
    const { owner, descriptors } = this;
    for (const key of new Set([...descriptors.keys(), ...(owner === hostGlobal ? [] : ownKeys(owner))])) {
      const [before, now] = [descriptors.get(key), getOwnPropertyDescriptor(owner, key)];
      // Node replaces an accessor with its value when it loads something on first use.
      if (before !== undefined && now !== undefined && (before.get !== undefined || is(before.value, now.value)))
        continue;
      const isRestored = before === undefined ? deleteProperty(owner, key) : defineProperty(owner, key, before);
      if (isRestored) onChange?.(owner, key, now);
    }
    this.update();
  }

  private isUnchanged(): boolean {
    const { writableKeys, values } = this;
    const owner = this.owner as Record<Key, unknown>;
    for (let i = 0; i < values.length; i++) if (!is(owner[writableKeys[i]!], values[i])) return false;
    if (this.owner === hostGlobal) return true;
    const keys = ownKeys(owner);
    return keys.length === this.descriptors.size && keys[keys.length - 1] === this.lastKey;
  }
}

/** Other globals may belong to the scenario, which can change them during a run. `Globals` finds those of a process. */
function isBuiltInGlobal(key: Key): boolean {
  return typeof key === 'string' && getOwnPropertyDescriptor(hostGlobal, key)!.enumerable === false;
}
