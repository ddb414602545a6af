// Finds the cycles in the dependency graph, and names them after Adya's anomalies:
// - G0: only ww edges.
// - G1c: ww and wr edges, with at least one wr.
// - G-single: exactly one rw edge (an anti-dependency).
// - G-nonadjacent: several rw edges, no two of them in a row.
// - G2-item: two rw edges in a row.
// The suffix `-process` or `-realtime` (an `Order`) means that the cycle also needs an edge from that order.
//
// A `Walk` says which edges a search may follow. To forbid two rw edges in a row, searches run on *states*: a vertex,
// and whether an rw edge led to it. So arrays of components are indexed by `stateOf(vertex)`, and hold NOWHERE for a
// state that is in no cycle. A `pass` edge is no dependency: it only continues one through a helper vertex.
import { append } from '../../../../runtime/collections/lists.js';
import { ORDERS, type CycleAnomaly, type Order } from '../anomalies/anomalies.js';
import type { Budget } from '../budget.js';
import { componentsOf, follow, NOWHERE, cyclicSubgraphOf, stateOf, type Walk } from './components.js';
import { at, hasKind, isAntiDependency, KIND, kindSet, type Graph, type Kind } from './graph.js';
import { SmallestCycleSearch, type Cycle, type Times, type Wanted } from './smallest-cycle.js';

export interface FoundCycle {
  readonly name: `${CycleAnomaly}${Order}`;
  readonly cycle: Cycle;
}

const ANTI_DEPENDENCIES = kindSet(KIND.rw, KIND.rwByProcess, KIND.rwByTime);
const DATA_KINDS = kindSet(KIND.pass, KIND.ww, KIND.wr, KIND.rw);
const ANY_WALK: Walk = { kinds: kindSet(...Object.values(KIND)), isNonadjacent: false };

/**
 * For each anomaly: the edges that its cycle may have, and the kinds of which it needs at least one (with `isOnce`,
 * exactly one). The most severe anomaly comes first.
 */
const SHAPES: Readonly<Record<CycleAnomaly, Wanted>> = {
  G0: { walk: { kinds: kindSet(KIND.pass, KIND.ww), isNonadjacent: false }, needed: kindSet(), isOnce: false },
  G1c: {
    walk: { kinds: kindSet(KIND.pass, KIND.ww, KIND.wr), isNonadjacent: false },
    needed: kindSet(KIND.wr),
    isOnce: false,
  },
  'G-single': { walk: { kinds: DATA_KINDS, isNonadjacent: true }, needed: ANTI_DEPENDENCIES, isOnce: true },
  'G-nonadjacent': { walk: { kinds: DATA_KINDS, isNonadjacent: true }, needed: ANTI_DEPENDENCIES, isOnce: false },
  'G2-item': { walk: { kinds: DATA_KINDS, isNonadjacent: false }, needed: ANTI_DEPENDENCIES, isOnce: false },
};

/** The extra kinds to follow for the `-process` and `-realtime` variants. G0 and G1c allow no anti-dependencies. */
const ORDER_KINDS: Readonly<Record<Order, readonly [always: number, antiDependencies: number]>> = {
  '': [0, 0],
  '-process': [kindSet(KIND.process), kindSet(KIND.rwByProcess)],
  '-realtime': [kindSet(KIND.realtime), kindSet(KIND.rwByTime)],
};

/**
 * Maps each anomaly to the less severe anomalies that it implies. Those are not reported again for the same
 * transactions. For example, finding a G-single cycle skips the search for G-nonadjacent and G2-item.
 */
const IMPLIED: Readonly<Record<CycleAnomaly, readonly CycleAnomaly[]>> = {
  G0: ['G0', 'G1c'],
  G1c: ['G1c'],
  'G-single': ['G-single', 'G-nonadjacent', 'G2-item'],
  'G-nonadjacent': ['G-nonadjacent', 'G2-item'],
  'G2-item': ['G2-item'],
};

/**
 * Finds the smallest cycle of each anomaly in each strongly connected component, and adds the cycles to `found`, most
 * severe first. Anomalies that are implied by one already found are skipped. Computing the components is enough to know
 * whether a forbidden cycle exists. Most of the time is spent finding a small cycle to report.
 * @throws OutOfTime
 */
export function findCycles(whole: Graph, wholeTimes: Times, budget: Budget, found: FoundCycle[]): void {
  // Usually few transactions are in any cycle, so the searches run on a subgraph with its own vertex numbers.
  const { graph, originals } = cyclicSubgraphOf(whole, componentsOf(whole, ANY_WALK, budget));
  if (graph.vertexCount === 0) return;
  const renumbered = (times: Float64Array): Float64Array =>
    Float64Array.from(originals.subarray(0, graph.transactionCount), (original) => times[original] ?? 0);
  const times = { called: renumbered(wholeTimes.called), returned: renumbered(wholeTimes.returned) };
  const finder = new CycleFinder(graph, times, budget, ({ name, cycle }) => {
    const original = (vertex: number): number => at(originals, vertex);
    found.push({ name, cycle: cycle.map(({ from, to, kind }) => ({ from: original(from), to: original(to), kind })) });
  });
  for (const order of ORDERS) finder.findAll(order);
}

class CycleFinder {
  private readonly found: FoundCycle[] = [];

  constructor(
    private readonly graph: Graph,
    private readonly times: Times,
    private readonly budget: Budget,
    private readonly report: (found: FoundCycle) => void,
  ) {}

  findAll(order: Order): void {
    const widest = componentsOf(this.graph, walkOf('G2-item', order), this.budget);
    if (widest.every((component) => component === NOWHERE)) return;
    for (const anomaly of Object.keys(SHAPES) as CycleAnomaly[]) this.find(anomaly, order, widest);
  }

  /**
   * Searches for cycles of one anomaly. Overlapping cycles usually have the same cause, so at most one is reported per
   * strongly connected component.
   * @param widest The components of the graph with all dependency kinds (ww, wr and rw). Each of them is a *group*. The
   * anomaly's own walk allows fewer edges, so it can split a group into several `components`.
   */
  private find(anomaly: CycleAnomaly, order: Order, widest: Int32Array): void {
    const walk = walkOf(anomaly, order);
    const components = componentsOf(this.graph, walk, this.budget);
    const covered = this.coveredBy(anomaly, components);
    // For each group, the transactions from which to search.
    const members = new Map<number, number[]>();
    // Start with the latest transactions, which are the most likely to have stale reads.
    for (let vertex = this.graph.transactionCount - 1; vertex >= 0; vertex--) {
      const component = at(components, stateOf(vertex));
      if (component === NOWHERE || covered.has(component)) continue;
      append(members, at(widest, stateOf(vertex)), vertex);
    }
    if (members.size === 0) return;
    const wanted = { ...SHAPES[anomaly], walk };
    const promising = this.groupsWith(wanted, components, widest);
    const search = new SmallestCycleSearch(this.graph, components, this.times, this.budget);
    for (const [group, transactions] of members) {
      if (!promising.has(group)) continue;
      const cycle = search.find(transactions, wanted);
      if (cycle === undefined) continue;
      const simple = fromItsFirst(withoutRepetition(cycle, wanted.needed));
      const found = { name: nameOf(simple), cycle: simple };
      this.found.push(found);
      this.report(found);
    }
  }

  /**
   * A quick filter before the expensive cycle search. A G1c cycle needs a wr edge, for example, so a component can be
   * skipped if none of its wr edges lies on a cycle. Returns the groups that pass this filter.
   */
  private groupsWith({ walk, needed }: Wanted, components: Int32Array, widest: Int32Array): ReadonlySet<number> {
    const { first, targets, kinds, transactionCount } = this.graph;
    const groups = new Set<number>();
    for (let vertex = 0; vertex < transactionCount; vertex++) {
      const component = at(components, stateOf(vertex));
      if (component === NOWHERE) continue;
      for (let edge = at(first, vertex); edge < at(first, vertex + 1); edge++) {
        const kind = kinds[edge] as Kind;
        if (needed !== 0 && !hasKind(needed, kind)) continue;
        const after = follow(walk, stateOf(vertex), kind, at(targets, edge));
        if (after !== NOWHERE && at(components, after) === component) groups.add(at(widest, stateOf(vertex)));
      }
    }
    return groups;
  }

  /** The components that already have a cycle of `anomaly`, or of one that implies it (see `IMPLIED`). */
  private coveredBy(anomaly: CycleAnomaly, components: Int32Array): ReadonlySet<number> {
    const covered = new Set<number>();
    for (const { name, cycle } of this.found) {
      const base = name.replace(/-(process|realtime)$/, '') as CycleAnomaly;
      if (!IMPLIED[base].includes(anomaly)) continue;
      for (const { from } of cycle) covered.add(at(components, stateOf(from)));
    }
    return covered;
  }
}

function walkOf(anomaly: CycleAnomaly, order: Order): Walk {
  const { walk, needed } = SHAPES[anomaly];
  const [always, antiDependencies] = ORDER_KINDS[order];
  const hasAntiDependencies = (needed & ANTI_DEPENDENCIES) !== 0;
  return { ...walk, kinds: walk.kinds | always | (hasAntiDependencies ? antiDependencies : 0) };
}

/** Reduces a cycle that visits a transaction twice to a simple cycle. Of its two loops, keeps one with a `needed` edge. */
function withoutRepetition(cycle: Cycle, needed: number): Cycle {
  const places = new Map<number, number>();
  for (const [place, { from }] of cycle.entries()) {
    const before = places.get(from);
    places.set(from, place);
    if (before === undefined) continue;
    const inner = cycle.slice(before, place);
    const outer = [...cycle.slice(0, before), ...cycle.slice(place)];
    return withoutRepetition(inner.some(({ kind }) => hasKind(needed, kind)) ? inner : outer, needed);
  }
  return cycle;
}

/** Rotates a cycle so that it starts with the earliest transaction. */
function fromItsFirst(cycle: Cycle): Cycle {
  const first = cycle.reduce((least, { from }, place) => (from < (cycle[least]?.from ?? 0) ? place : least), 0);
  return [...cycle.slice(first), ...cycle.slice(0, first)];
}

/** Classifies a cycle by its edge kinds. */
function nameOf(cycle: Cycle): FoundCycle['name'] {
  const kinds = cycle.map(({ kind }) => kind);
  const has = (...wanted: readonly Kind[]): boolean => kinds.some((kind) => wanted.includes(kind));
  let order: Order = '';
  if (has(KIND.realtime, KIND.rwByTime)) order = '-realtime';
  else if (has(KIND.process, KIND.rwByProcess)) order = '-process';
  const isMissed = kinds.map(isAntiDependency);
  const missed = isMissed.filter(Boolean).length;
  if (missed === 0) return `${has(KIND.wr) ? 'G1c' : 'G0'}${order}`;
  if (missed === 1) return `G-single${order}`;
  const isAdjacent = isMissed.some((isAnti, place) => isAnti && isMissed.at(place - 1));
  return `${isAdjacent ? 'G2-item' : 'G-nonadjacent'}${order}`;
}
