/**
 * The kinds of edge in the dependency graph. Each is a reason why one transaction must precede another. `ww`, `wr` and
 * `rw` are Adya's write, read and anti-dependencies. `rwByProcess` and `rwByTime` are anti-dependencies that hold only
 * if the database respects per-process or real-time order. A `pass` edge is not a dependency: it starts at a helper
 * vertex that exists only to reduce the number of edges (see `Fan`).
 */
export const KIND = {
  pass: 0,
  ww: 1,
  wr: 2,
  rw: 3,
  rwByProcess: 4,
  rwByTime: 5,
  process: 6,
  realtime: 7,
} as const;
export type Kind = (typeof KIND)[keyof typeof KIND];

export function kindSet(...kinds: readonly Kind[]): number {
  return kinds.reduce<number>((set, kind) => set | (1 << kind), 0);
}

export function hasKind(set: number, kind: Kind): boolean {
  return ((set >> kind) & 1) === 1;
}

export function isAntiDependency(kind: Kind): boolean {
  return kind >= KIND.rw && kind <= KIND.rwByTime;
}

/**
 * A graph in compressed sparse row form. The edges from `v` are at indexes `first[v]` to `first[v + 1] - 1`. Vertices
 * below `transactionCount` are transactions, and the rest are helper vertices.
 */
export interface Graph {
  readonly transactionCount: number;
  readonly vertexCount: number;
  readonly first: Int32Array;
  readonly targets: Int32Array;
  readonly kinds: Uint8Array;
}

const INITIAL_CAPACITY = 1024;

export class GraphBuilder {
  private sources = new Int32Array(INITIAL_CAPACITY);
  private targets = new Int32Array(INITIAL_CAPACITY);
  private kinds = new Uint8Array(INITIAL_CAPACITY);
  private edgeCount = 0;
  private vertexCount: number;

  constructor(private readonly transactionCount: number) {
    this.vertexCount = transactionCount;
  }

  /** Adds a helper vertex, which does not represent a transaction, and returns its number. */
  addVertex(): number {
    return this.vertexCount++;
  }

  add(source: number, target: number, kind: Kind): void {
    if (this.edgeCount === this.sources.length) this.grow();
    this.sources[this.edgeCount] = source;
    this.targets[this.edgeCount] = target;
    this.kinds[this.edgeCount] = kind;
    this.edgeCount++;
  }

  build(): Graph {
    const { transactionCount, vertexCount, edgeCount } = this;
    // A counting sort by source: count each vertex's edges, sum the counts into offsets, and then place the edges.
    const first = new Int32Array(vertexCount + 1);
    for (let edge = 0; edge < edgeCount; edge++) bump(first, (this.sources[edge] ?? 0) + 1);
    for (let vertex = 0; vertex < vertexCount; vertex++) first[vertex + 1] = at(first, vertex) + at(first, vertex + 1);
    const next = first.slice();
    const targets = new Int32Array(edgeCount);
    const kinds = new Uint8Array(edgeCount);
    for (let edge = 0; edge < edgeCount; edge++) {
      const place = bump(next, this.sources[edge] ?? 0);
      targets[place] = this.targets[edge] ?? 0;
      kinds[place] = this.kinds[edge] ?? 0;
    }
    return { transactionCount, vertexCount, first, targets, kinds };
  }

  private grow(): void {
    const capacity = this.sources.length * 2;
    this.sources = extended(this.sources, new Int32Array(capacity));
    this.targets = extended(this.targets, new Int32Array(capacity));
    this.kinds = extended(this.kinds, new Uint8Array(capacity));
  }
}

/** Reads an array element whose index is known to be in bounds. */
export function at(numbers: Int32Array, index: number): number {
  return numbers[index] as number;
}

/** Increments an element and returns its previous value. */
function bump(numbers: Int32Array, index: number): number {
  const before = at(numbers, index);
  numbers[index] = before + 1;
  return before;
}

function extended<Numbers extends Int32Array | Uint8Array>(from: Numbers, to: Numbers): Numbers {
  to.set(from);
  return to;
}
