import { bytesOf, kindOf } from '../contents.js';
import { dateDraft, mapDraft, setDraft } from './built-in-drafts.js';
import { deepCopy, retire, withCopies } from './copying.js';
import { refuseKeptObject, type Draft, type Views } from './draft.js';
import { ObjectDraft } from './object-draft.js';

/** Only `structuredClone` is used, which depends on nothing but its argument. */
const HOST = globalThis as unknown as { structuredClone(value: unknown, options?: unknown): unknown };

/** Interrupts a command that has used up its reads and writes. */
export class TooManyAccesses extends Error {}

/**
 * One run of a command. The command works on drafts, which are created as it reaches the objects of the state. So its
 * cost depends on what it touches, and the state is unchanged until `commit`.
 */
export class Transaction implements Views {
  readonly #drafts = new Map<object, Draft>();
  /** The bases of the views that are not proxies. */
  readonly #bases = new Map<object, object>();
  readonly #dates: object[] = [];
  /** Native code must be able to use a typed array, so the command gets the real one. These are the bytes that it had. */
  #savedBytes: Map<ArrayBufferView, Uint8Array> | undefined;
  /** The objects that the command has written, if its accesses are limited. */
  #written: Set<object> | undefined;
  #isRunning = true;

  /**
   * @param beforeChange Is called before an object of the state may change.
   * @param accessesLeft How many values the command may read and write.
   */
  constructor(
    private readonly beforeChange: (object: object) => void,
    private accessesLeft: number,
  ) {}

  /** Whether the command has used up its accesses. Its outcome must then be discarded, even if it caught the exception. */
  get wasInterrupted(): boolean {
    return this.accessesLeft < 0;
  }

  /** Calls `command` with a view of `state`. `structuredClone` refuses proxies, so meanwhile it gets copies of them. */
  run<Result>(state: unknown, command: (view: unknown) => Result): Result {
    const { structuredClone } = HOST;
    /* oxlint-disable orrery/no-module-state -- the global is restored before any other code can run */
    // A copy of a typed array would not share its buffer with the others, or with `options.transfer`.
    const keepBytes = (object: object): object | undefined => (ArrayBuffer.isView(object) ? object : undefined);
    HOST.structuredClone = (value, options) => structuredClone(deepCopy(value, keepBytes), options);
    try {
      const result = command(this.viewOf(state));
      this.#countNewValues();
      return result;
    } finally {
      HOST.structuredClone = structuredClone;
      this.#isRunning = false;
    }
    /* oxlint-enable orrery/no-module-state */
  }

  viewOf(value: unknown): unknown {
    if (this.#isRunning) this.#countAccess();
    if (typeof value !== 'object' || value === null) return value;
    if (ArrayBuffer.isView(value)) return this.#saveBytes(value);
    const known = this.#drafts.get(value);
    if (known !== undefined) return known.view;
    const draft = this.#draftOf(value);
    if (draft === undefined) return value;
    this.#drafts.set(value, draft);
    if (!(draft instanceof ObjectDraft)) this.#bases.set(draft.view, value);
    return draft.view;
  }

  baseOf(value: unknown): unknown {
    return typeof value === 'object' && value !== null ? (this.#baseOfView(value) ?? value) : value;
  }

  assertRunning(): void {
    if (!this.#isRunning) refuseKeptObject();
    this.#countAccess();
  }

  noteWritten(value: unknown): void {
    if (typeof value === 'object' && value !== null && this.accessesLeft !== Infinity)
      (this.#written ??= new Set()).add(value);
  }

  /** Makes the command's writes in the state. New objects are copied, so the state shares nothing with the command's module. */
  commit(): void {
    withCopies(
      (object) => (this.#savedBytes?.has(object as ArrayBufferView) ? object : this.#baseOfView(object)),
      (toState) => {
        for (const draft of this.#drafts.values()) {
          if (!draft.isChanged()) continue;
          this.beforeChange(draft.base);
          draft.commit(toState);
        }
      },
      retire,
    );
    this.#dates.forEach(retire);
  }

  abort(): void {
    for (const [view, bytes] of [...(this.#savedBytes ?? [])].reverse()) bytesOf(view).set(bytes);
    this.#dates.forEach(retire);
  }

  #countAccess(): void {
    if (--this.accessesLeft < 0) throw new TooManyAccesses('the command is long, so it starts again in the next turn');
  }

  /** Each value that `commit` will copy counts as an access. The loop also visits the objects that it finds. */
  #countNewValues(): void {
    for (const object of this.#written ?? []) {
      if (ArrayBuffer.isView(object) || this.#baseOfView(object) !== undefined) continue;
      const lists =
        object instanceof Map
          ? [object.keys(), object.values()]
          : [object instanceof Set ? object : fieldValuesOf(object)];
      for (const list of lists) {
        for (const value of list) {
          if (--this.accessesLeft < 0) return;
          this.noteWritten(value);
        }
      }
    }
  }

  #baseOfView(view: object): object | undefined {
    return ObjectDraft.baseOf(view, this) ?? this.#bases.get(view);
  }

  /** Returns undefined for an object that cannot be stored. The next comparison or snapshot halts the member. */
  #draftOf(base: object): Draft | undefined {
    const kind = kindOf(base);
    if (kind === 'Map') return mapDraft(base as Map<unknown, unknown>, this);
    if (kind === 'Set') return setDraft(base as Set<unknown>, this);
    if (kind !== 'Date') return kind === undefined ? undefined : new ObjectDraft(base, this);
    const draft = dateDraft(base as Date);
    this.#dates.push(draft.view);
    return draft;
  }

  #saveBytes(view: ArrayBufferView): ArrayBufferView {
    this.#savedBytes ??= new Map();
    if (this.#savedBytes.has(view)) return view;
    this.beforeChange(view);
    this.#savedBytes.set(view, bytesOf(view).slice());
    return view;
  }
}

/** Calls no getter, because only the leader counts values, and a getter's side effect would make it differ. */
function fieldValuesOf(object: object): readonly unknown[] {
  if (Array.isArray(object)) return object;
  return Object.keys(object).map((key): unknown => Object.getOwnPropertyDescriptor(object, key)?.value);
}
