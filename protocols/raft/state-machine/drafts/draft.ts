/** What a command sees instead of an object of the state. It collects the command's writes, and leaves `base` as it is. */
export interface Draft {
  readonly base: object;
  /** The object that the command gets. */
  readonly view: object;
  isChanged(): boolean;
  /** Makes the writes in `base`. */
  commit(toState: ToState): void;
}

/** Converts a value that a command has written to the value that the state will hold. */
export type ToState = (value: unknown) => unknown;

/** The drafts of one command. Each object has at most one, so `===` and shared objects work as they do in the state. */
export interface Views {
  /** Converts a value of the state to the value that the command sees. */
  viewOf(value: unknown): unknown;
  /** The reverse of `viewOf`. Any other value is returned as it is. */
  baseOf(value: unknown): unknown;
  /** Call this before a write. It throws once the command has ended, because the write would be lost. */
  assertRunning(): void;
  /** Call this with each key and value that a write adds, because copying a new object takes time too. */
  noteWritten(value: unknown): void;
}

/** The entries of an object as the command sees them: its writes, laid over the entries of the base. */
export interface Overlay<Key> {
  has(key: Key): boolean;
  get(key: Key): unknown;
  set(key: Key, value: unknown): void;
  delete(key: Key): boolean;
  keys(): IteratorObject<Key>;
  isChanged(): boolean;
  commit(toState: ToState): void;
}

export function refuseKeptObject(): never {
  throw new TypeError(
    'a command kept an object of the state, and it was changed after that command ended; get it from the state again',
  );
}

/** Stands for a deleted entry among a draft's writes. */
export const DELETED = Symbol('deleted');
