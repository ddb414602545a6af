import type { Budget } from '../budget.js';
import { at, GraphBuilder, isAntiDependency, KIND, type Graph, type Kind } from './graph.js';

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
 * Follows one edge of the dependency graph and returns the new search state, or NOWHERE if `Walk` forbids the edge. A
 * search state is `2 * vertex + flag`. The flag is used only with `isNonadjacent`: it is 1 if the last edge was an
 * anti-dependency (rw), which forbids taking another one next.
 */
export function follow({ kinds, isNonadjacent }: Walk, state: number, kind: Kind, target: number): number {
  if (((kinds >> kind) & 1) === 0) return NOWHERE;
  if (!isNonadjacent) return target * 2;
  if (kind === KIND.pass) return target * 2 + (state & 1);
  if (!isAntiDependency(kind)) return target * 2;
  return (state & 1) === 1 ? NOWHERE : target * 2 + 1;
}

/**
 * Finds the strongly connected components of the graph of search states (see `follow`) with Tarjan's algorithm. Returns
 * the component of each state, or NOWHERE if the state is not in a cycle. The function avoids recursion, because a
 * component can be as large as the history.
 */
export function componentsOf(graph: Graph, walk: Walk, budget: Budget): Int32Array {
  const { vertexCount, first, targets, kinds } = graph;
  const components = new Int32Array(vertexCount * 2).fill(NOWHERE);
  /** Tarjan's index (starting at 1) and lowlink for each state. */
  const met = new Int32Array(vertexCount * 2);
  const low = new Int32Array(vertexCount * 2);
  const nextEdge = new Int32Array(vertexCount * 2);
  const isDone = new Uint8Array(vertexCount * 2);
  const path: number[] = [];
  const pending: number[] = [];
  let count = 0;
  const enter = (state: number): void => {
    met[state] = low[state] = ++count;
    nextEdge[state] = at(first, state >> 1);
    path.push(state);
    pending.push(state);
  };
  const leave = (state: number): void => {
    path.pop();
    const before = path.at(-1);
    if (before !== undefined) low[before] = Math.min(at(low, before), at(low, state));
    if (at(low, state) !== at(met, state)) return;
    const isCycle = pending.at(-1) !== state;
    for (let member = NOWHERE; member !== state;) {
      member = pending.pop() ?? state;
      isDone[member] = 1;
      if (isCycle) components[member] = state;
    }
  };
  for (let root = 0; root < vertexCount; root++) {
    budget.spend(1);
    if (met[root * 2] === 0) enter(root * 2);
    for (let state = path.at(-1); state !== undefined; state = path.at(-1)) {
      const edge = at(nextEdge, state);
      if (edge === at(first, (state >> 1) + 1)) {
        leave(state);
        continue;
      }
      nextEdge[state] = edge + 1;
      budget.spend(1);
      const after = follow(walk, state, kinds[edge] as Kind, at(targets, edge));
      if (after === NOWHERE || isDone[after] === 1) continue;
      if (met[after] === 0) enter(after);
      else low[state] = Math.min(at(low, state), at(met, after));
    }
  }
  return components;
}

/** The subgraph of the vertices that are in a cycle. */
export interface CyclicSubgraph {
  readonly graph: Graph;
  /** Maps each vertex to its number in the full graph. */
  readonly originals: Int32Array;
}

/** Extracts the vertices that belong to a component, and the edges within each component. */
export function cyclicSubgraphOf(whole: Graph, components: Int32Array): CyclicSubgraph {
  const originals = Int32Array.from({ length: whole.vertexCount }, (_, vertex) =>
    at(components, vertex * 2) === NOWHERE ? NOWHERE : vertex,
  ).filter((vertex) => vertex !== NOWHERE);
  const numbers = new Int32Array(whole.vertexCount);
  originals.forEach((original, vertex) => (numbers[original] = vertex));
  const isTransaction = (original: number): boolean => original < whole.transactionCount;
  const builder = new GraphBuilder(originals.filter(isTransaction).length);
  for (const original of originals) if (!isTransaction(original)) builder.addVertex();
  for (const original of originals) {
    const component = at(components, original * 2);
    for (let edge = at(whole.first, original); edge < at(whole.first, original + 1); edge++) {
      const target = at(whole.targets, edge);
      if (at(components, target * 2) !== component) continue;
      builder.add(at(numbers, original), at(numbers, target), whole.kinds[edge] as Kind);
    }
  }
  return { graph: builder.build(), originals };
}
