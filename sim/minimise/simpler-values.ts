import { plainEqual } from '../../runtime/schema/plain-value.js';
import { plainItem, type DrawnWorkload } from '../arbitrary-workload.js';
import type { WorkItem } from '../setup.js';
import type { StillFails } from './delta-debugging.js';

/** Most of an arbitrary's suggestions concern removed requests and need no run, so the run budget does not bound them. */
const SUGGESTIONS_MAX = 50_000;

/** A simpler value of the arbitrary, and what it makes of the requests that the minimiser has kept. */
interface Suggestion {
  readonly drawn: DrawnWorkload;
  readonly workload: readonly WorkItem[];
  readonly positions: ReadonlyMap<WorkItem, number>;
}

/**
 * Shrinks the values in a workload that came from an arbitrary. Delta debugging has already removed most requests, which
 * the arbitrary does not know. So this class tracks the position of each remaining request in the arbitrary's list, and
 * takes only those positions from each simpler list.
 */
export class SimplerValues {
  private positions: ReadonlyMap<WorkItem, number>;
  private suggestionsLeft = SUGGESTIONS_MAX;

  /** A request of `workload` that is not in `drawn` keeps its value. */
  constructor(
    private drawn: DrawnWorkload,
    workload: readonly WorkItem[],
  ) {
    const unmatched: (WorkItem | undefined)[] = drawn.items.map(plainItem);
    this.positions = new Map(
      workload.flatMap((item) => {
        const position = unmatched.findIndex((other) => other !== undefined && isSame(item, other));
        if (position === -1) return [];
        unmatched[position] = undefined;
        return [[item, position]];
      }),
    );
  }

  /** @param failing The first call's requests, or those of the last accepted candidate. Some may have been removed. */
  *shrink<Asked, Result>(
    failing: readonly WorkItem[],
    stillFails: StillFails<WorkItem, Asked, Result>,
  ): Generator<Asked, void, Result> {
    const tried = new Set<string>();
    let workload = failing;
    for (let isSimpler = workload.some((item) => this.positions.has(item)); isSimpler;) {
      isSimpler = false;
      for (const suggestion of this.suggestionsFor(workload)) {
        if (suggestion.workload.some((item, index) => item !== workload[index])) {
          const key = JSON.stringify(suggestion.workload);
          if (tried.has(key)) continue;
          tried.add(key);
          if (!(yield* stillFails(suggestion.workload))) continue;
        } else if (suggestion.drawn.items.length === this.drawn.items.length) continue;
        // A shorter list with the same remaining requests needs no run, and has fewer useless suggestions.
        ({ drawn: this.drawn, positions: this.positions, workload } = suggestion);
        isSimpler = true;
        break;
      }
    }
  }

  private *suggestionsFor(workload: readonly WorkItem[]): Generator<Suggestion> {
    try {
      for (const drawn of this.drawn.shrink()) {
        if (this.suggestionsLeft-- <= 0) return;
        const suggestion = this.apply(drawn, workload);
        if (suggestion !== undefined) yield suggestion;
      }
    } catch {
      // The user's `map` threw for a simpler value. That must not lose the failure that has been found.
    }
  }

  /** Returns undefined if the simpler list is longer, or lacks one of the remaining requests. */
  private apply(drawn: DrawnWorkload, workload: readonly WorkItem[]): Suggestion | undefined {
    const before = this.drawn.items;
    const removed = before.length - drawn.items.length;
    if (removed < 0) return undefined;
    // fast-check removes one block of a list at a time. It starts where the lists first differ.
    const differs = (item: WorkItem, at: number): boolean => {
      const other = drawn.items[at];
      return item !== other && (other === undefined || !isSame(plainItem(item), plainItem(other)));
    };
    const blockStart = removed === 0 ? before.length : before.findIndex(differs);
    const positions = new Map<WorkItem, number>();
    const items: WorkItem[] = [];
    for (const item of workload) {
      const old = this.positions.get(item);
      if (old === undefined) {
        items.push(item);
        continue;
      }
      if (old >= blockStart && old < blockStart + removed) return undefined;
      const position = old < blockStart ? old : old - removed;
      const simpler = plainItem(drawn.items[position] as WorkItem);
      const kept = isSame(item, simpler) ? item : simpler;
      positions.set(kept, position);
      items.push(kept);
    }
    return { drawn, workload: items, positions };
  }
}

function isSame(left: WorkItem, right: WorkItem): boolean {
  return plainEqual({ ...left }, { ...right });
}
