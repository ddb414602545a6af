import { getOrInsert } from '../../runtime/collections/lists.js';

/** Collects the changes of each run or schedule. Every auditor reports them, each with its own delay. */
export class Histories<Change extends { readonly revision: number }> {
  readonly #byId = new Map<string, Map<number, Change>>();

  add(id: string, change: Change): void {
    getOrInsert(this.#byId, id, () => new Map()).set(change.revision, change);
  }

  at(id: string, revision: number): Change | undefined {
    return this.#byId.get(id)?.get(revision);
  }

  /** Sorted by revision. */
  of(id: string): readonly Change[] {
    return [...(this.#byId.get(id)?.values() ?? [])].sort((left, right) => left.revision - right.revision);
  }

  all(): readonly (readonly Change[])[] {
    return [...this.#byId.keys()].map((id) => this.of(id));
  }
}
