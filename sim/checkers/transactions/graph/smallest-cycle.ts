import type { Budget } from '../budget.js';
import { follow, NOWHERE, stateOf, vertexOf, type Walk } from './components.js';
import { at, hasKind, KIND, type Graph, type Kind } from './graph.js';

/** An edge between two transactions. */
export interface Dependency {
  readonly from: number;
  readonly to: number;
  readonly kind: Kind;
}

/** Each dependency starts where the previous one ends, and the last one leads back to the first. */
export type Cycle = readonly Dependency[];

export interface Wanted {
  readonly walk: Walk;
  /** A bit set of edge kinds. At least one edge of the cycle must have one of these kinds. 0 means no requirement. */
  readonly needed: number;
  /** If true, the cycle must have exactly one edge of the needed kinds. */
  readonly isOnce: boolean;
}

/** When each transaction was invoked and when it completed, indexed by vertex. */
export interface Times {
  readonly called: Float64Array;
  readonly returned: Float64Array;
}

/** After visiting this many edges, settle for the smallest cycle found so far. This takes at most a second. */
const STEPS_MAX = 10_000_000;

/**
 * The search visits *places*. A place packs a vertex and two flags about the path to it into one number: whether the
 * last edge was an anti-dependency, and whether some edge had a kind in `Wanted.needed`. The vertex and the first flag
 * form a *state*. For example, vertex 5 has the states 10 and 11, and the places 20 to 23.
 */
const placeOf = (state: number, hasNeeded: boolean): number => 2 * state + (hasNeeded ? 1 : 0);
const stateAt = (place: number): number => place >> 1;
const vertexAt = (place: number): number => vertexOf(stateAt(place));
const hasNeededAt = (place: number): boolean => place % 2 === 1;
const PLACES_PER_VERTEX = 4;

/**
 * Finds the shortest cycle in a strongly connected component of the dependency graph. It runs a breadth-first search
 * from each transaction, and stops each search at the length of the shortest cycle found so far.
 *
 * Real-time edges are handled specially. A shortest cycle has at most one, so the search can treat it as the last edge:
 * when a path from T1 reaches a transaction that completed before T1 started, a real-time edge back to T1 closes the
 * cycle.
 */
export class SmallestCycleSearch {
  /**
   * Indexed by place: the number of the last search that reached it, and the place and edge that led there. Numbering
   * the searches saves clearing the arrays for each one.
   */
  private readonly reached: Int32Array;
  private readonly previous: Int32Array;
  private readonly edgeTo: Int32Array;
  private searches = 0;
  private steps = 0;
  private best: Cycle | undefined;

  constructor(
    private readonly graph: Graph,
    private readonly components: Int32Array,
    private readonly times: Times,
    private readonly budget: Budget,
  ) {
    this.reached = new Int32Array(graph.vertexCount * PLACES_PER_VERTEX);
    this.previous = new Int32Array(graph.vertexCount * PLACES_PER_VERTEX);
    this.edgeTo = new Int32Array(graph.vertexCount * PLACES_PER_VERTEX);
  }

  /** Returns the smallest cycle through any of the transactions, which must be in one component. */
  find(transactions: readonly number[], wanted: Wanted): Cycle | undefined {
    this.best = undefined;
    this.steps = 0;
    for (const transaction of transactions) {
      // No cycle is shorter than two edges.
      if (!this.wouldImprove(2) || this.steps > STEPS_MAX) break;
      this.searchFrom(transaction, wanted);
    }
    return this.best;
  }

  private wouldImprove(length: number): boolean {
    return this.best === undefined || length < this.best.length;
  }

  private searchFrom(start: number, wanted: Wanted): void {
    this.searches++;
    const origin = placeOf(stateOf(start), wanted.needed === 0);
    let places = [origin];
    for (let length = 1; places.length > 0 && this.wouldImprove(length); length++) {
      const next: number[] = [];
      // `expand` may append to `places` during this loop. `pass` edges have length 0, so their targets belong to the
      // current level of the breadth-first search.
      for (const place of places) this.expand(place, origin, length, wanted, places, next);
      places = next;
    }
  }

  /**
   * Follows the edges from `place`, staying in the component of `origin`. `length` counts the dependencies on the path,
   * including the new edge. New places go to `next`. A `pass` edge only continues a dependency through a helper vertex,
   * so it does not count, and its target goes to `places`.
   */
  private expand(
    place: number,
    origin: number,
    length: number,
    wanted: Wanted,
    places: number[],
    next: number[],
  ): void {
    const { first, targets, kinds } = this.graph;
    const component = at(this.components, stateAt(origin));
    const start = at(first, vertexAt(place));
    const end = at(first, vertexAt(place) + 1);
    this.steps += end - start;
    this.budget.spend(end - start);
    for (let edge = start; edge < end; edge++) {
      const kind = kinds[edge] as Kind;
      // `close` adds the one real-time edge that a shortest cycle can have.
      if (kind === KIND.realtime) continue;
      const isNeeded = hasKind(wanted.needed, kind);
      if (isNeeded && wanted.isOnce && hasNeededAt(place)) continue;
      const after = follow(wanted.walk, stateAt(place), kind, at(targets, edge));
      if (after === NOWHERE || at(this.components, after) !== component) continue;
      const reached = placeOf(after, isNeeded || hasNeededAt(place));
      const lengthThere = kind === KIND.pass ? length - 1 : length;
      if (this.reached[reached] === this.searches) continue;
      this.reached[reached] = this.searches;
      this.previous[reached] = place;
      this.edgeTo[reached] = edge;
      (kind === KIND.pass ? places : next).push(reached);
      if (hasNeededAt(reached)) this.close(reached, origin, lengthThere, wanted);
    }
  }

  /**
   * Checks whether the current path forms a cycle, and saves it in `best` if it is the shortest so far. The path must
   * either end at its first transaction, or end at a transaction that completed before the first one started.
   */
  private close(reached: number, origin: number, length: number, { walk }: Wanted): void {
    const vertex = vertexAt(reached);
    const start = vertexAt(origin);
    if (stateAt(reached) === stateAt(origin)) {
      if (this.wouldImprove(length)) this.best = this.pathTo(reached, origin);
      return;
    }
    if (!hasKind(walk.kinds, KIND.realtime) || vertex >= this.graph.transactionCount) return;
    const endedBeforeStart = (this.times.returned[vertex] ?? Infinity) < (this.times.called[start] ?? 0);
    if (!endedBeforeStart || !this.wouldImprove(length + 1)) return;
    this.best = [...this.pathTo(reached, origin), { from: vertex, to: start, kind: KIND.realtime }];
  }

  /** Traces the path backwards. A dependency that runs through helper vertices ends at the next transaction. */
  private pathTo(reached: number, origin: number): Cycle {
    const { targets, kinds, transactionCount } = this.graph;
    const dependencies: Dependency[] = [];
    let to = NOWHERE;
    let place = reached;
    do {
      const edge = at(this.edgeTo, place);
      const target = at(targets, edge);
      if (target < transactionCount) to = target;
      place = at(this.previous, place);
      const kind = kinds[edge] as Kind;
      if (kind !== KIND.pass) dependencies.push({ from: vertexAt(place), to, kind });
    } while (place !== origin);
    return dependencies.reverse();
  }
}
