import type { Budget } from '../budget.js';
import { at, GraphBuilder, hasKind, isAntiDependency, KIND, type Graph, type Kind } from './graph.js';

/** Restricts which cycles a search considers. */
export interface Walk {
  /** A bit set of the edge kinds to follow. */
  readonly kinds: number;
  /** If true, two anti-dependencies must not be adjacent. */
  readonly isNonadjacent: boolean;
}

/** Returned instead of a search state when an edge may not be followed. */
export const NOWHERE = -1;

/**
 * A *search state* is a vertex and a flag in one number, so vertex 5 has the states 10 and 11. The flag says that an
 * anti-dependency (an rw edge) led to the vertex. Only a walk with `isNonadjacent` sets it, to forbid a second one.
 */
export function stateOf(vertex: number, isAfterAntiDependency = false): number {
  return 2 * vertex + (isAfterAntiDependency ? 1 : 0);
}

export function vertexOf(state: number): number {
  return state >> 1;
}

/** Follows one edge of the dependency graph. Returns the new search state, or NOWHERE if the walk forbids the edge. */
export function follow({ kinds, isNonadjacent }: Walk, state: number, kind: Kind, target: number): number {
  if (!hasKind(kinds, kind)) return NOWHERE;
  if (!isNonadjacent) return stateOf(target);
  const isAfterAntiDependency = state % 2 === 1;
  // A `pass` edge is not a dependency, so it keeps the flag.
  if (kind === KIND.pass) return stateOf(target, isAfterAntiDependency);
  if (!isAntiDependency(kind)) return stateOf(target);
  return isAfterAntiDependency ? NOWHERE : stateOf(target, true);
}

/**
 * Finds the strongly connected components of the graph of search states with Tarjan's algorithm. Returns
 * the component of each state, or NOWHERE if the state is not in a cycle. The function avoids recursion, because a
 * component can be as large as the history.
 */
export function componentsOf(graph: Graph, walk: Walk, budget: Budget): Int32Array {
  const { vertexCount, first, targets, kinds } = graph;
  const components = new Int32Array(vertexCount * 2).fill(NOWHERE);
  /** Tarjan's index and lowlink for each state. Indexes start at 1, so a state with index 0 has not been visited. */
  const indexes = new Int32Array(vertexCount * 2);
  const low = new Int32Array(vertexCount * 2);
  const nextEdge = new Int32Array(vertexCount * 2);
  const isDone = new Uint8Array(vertexCount * 2);
  /** The depth-first path, and Tarjan's stack of states that have no component yet. */
  const path: number[] = [];
  const pending: number[] = [];
  let count = 0;
  const enter = (state: number): void => {
    indexes[state] = low[state] = ++count;
    nextEdge[state] = at(first, vertexOf(state));
    path.push(state);
    pending.push(state);
  };
  const leave = (state: number): void => {
    path.pop();
    const before = path.at(-1);
    if (before !== undefined) low[before] = Math.min(at(low, before), at(low, state));
    if (at(low, state) !== at(indexes, state)) return;
    // The state is the root of a component. A component of one state has no cycle.
    const isCycle = pending.at(-1) !== state;
    for (let member = NOWHERE; member !== state;) {
      member = pending.pop() ?? state;
      isDone[member] = 1;
      if (isCycle) components[member] = state;
    }
  };
  for (let root = 0; root < vertexCount; root++) {
    budget.spend(1);
    if (indexes[stateOf(root)] === 0) enter(stateOf(root));
    for (let state = path.at(-1); state !== undefined; state = path.at(-1)) {
      const edge = at(nextEdge, state);
      if (edge === at(first, vertexOf(state) + 1)) {
        leave(state);
        continue;
      }
      nextEdge[state] = edge + 1;
      budget.spend(1);
      const after = follow(walk, state, kinds[edge] as Kind, at(targets, edge));
      if (after === NOWHERE || isDone[after] === 1) continue;
      if (indexes[after] === 0) enter(after);
      else low[state] = Math.min(at(low, state), at(indexes, after));
    }
  }
  return components;
}

export interface CyclicSubgraph {
  readonly graph: Graph;
  /** Maps each vertex to its number in the full graph. */
  readonly originals: Int32Array;
}

/** Extracts the vertices that belong to a component, and the edges within each component. */
export function cyclicSubgraphOf(whole: Graph, components: Int32Array): CyclicSubgraph {
  const componentOf = (vertex: number): number => at(components, stateOf(vertex));
  const vertices = Int32Array.from({ length: whole.vertexCount }, (_, vertex) => vertex);
  const originals = vertices.filter((vertex) => componentOf(vertex) !== NOWHERE);
  /** The inverse of `originals`. */
  const numbers = new Int32Array(whole.vertexCount);
  originals.forEach((original, vertex) => (numbers[original] = vertex));
  const isTransaction = (original: number): boolean => original < whole.transactionCount;
  const builder = new GraphBuilder(originals.filter(isTransaction).length);
  for (const original of originals) if (!isTransaction(original)) builder.addVertex();
  for (const original of originals) {
    for (let edge = at(whole.first, original); edge < at(whole.first, original + 1); edge++) {
      const target = at(whole.targets, edge);
      if (componentOf(target) !== componentOf(original)) continue;
      builder.add(at(numbers, original), at(numbers, target), whole.kinds[edge] as Kind);
    }
  }
  return { graph: builder.build(), originals };
}
