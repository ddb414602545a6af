import { at, KIND, type GraphBuilder, type Kind } from './graph.js';

/**
 * Adds edges from many transactions to many others without creating a quadratic number of edges. It builds a segment
 * tree of helper vertices whose leaves are the `targets`. Linking a transaction to a range of n targets then takes
 * O(log n) edges to those helper vertices.
 */
export class Fan {
  /** Node n has the children 2n and 2n + 1. The leaves start at index `size` and are the targets themselves. */
  private readonly nodes: Int32Array;
  readonly size: number;
  /** The index of each target. It is built on first use, because most fans need only `linkRange`. */
  private places: Map<number, number> | undefined;

  constructor(
    private readonly graph: GraphBuilder,
    private readonly targets: readonly number[],
  ) {
    this.size = targets.length;
    this.nodes = new Int32Array(2 * this.size);
    this.nodes.set(targets, this.size);
    for (let node = this.size - 1; node >= 1; node--) {
      const vertex = graph.addVertex();
      this.nodes[node] = vertex;
      graph.add(vertex, at(this.nodes, 2 * node), KIND.pass);
      graph.add(vertex, at(this.nodes, 2 * node + 1), KIND.pass);
    }
  }

  /** Links `source` to the targets in the range [from, to), skipping `source` itself and `except`. */
  link(source: number, kind: Kind, from = 0, to = this.size, except = source): void {
    const places = (this.places ??= new Map(this.targets.map((target, place) => [target, place])));
    const holes = [source, except].flatMap((skipped) => places.get(skipped) ?? []).sort((left, right) => left - right);
    let start = from;
    for (const hole of holes) {
      if (hole < start || hole >= to) continue;
      this.linkRange(source, kind, start, hole);
      start = hole + 1;
    }
    this.linkRange(source, kind, start, to);
  }

  /** Like `link`, for a range that is known not to contain `source`. */
  linkRange(source: number, kind: Kind, from: number, to: number): void {
    // Climb the tree from both ends. An end whose sibling is outside the range needs an edge of its own.
    let left = from + this.size;
    let right = to + this.size;
    while (left < right) {
      if (left % 2 === 1) this.graph.add(source, at(this.nodes, left++), kind);
      if (right % 2 === 1) this.graph.add(source, at(this.nodes, --right), kind);
      left >>= 1;
      right >>= 1;
    }
  }
}
