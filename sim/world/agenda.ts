/**
 * A priority queue that says which node has to run next. Virtual time is divided into numbered windows, and each entry
 * is a node with the window of its next event. Entries are never updated. Rescheduling a node adds another entry, and
 * the caller skips the outdated one by checking the node's `agendaWindow`.
 */
export class Agenda {
  private keys: number[] = [];

  constructor(private readonly nodeCount: number) {}

  /** The first window of virtual time in which any node has an event, or Infinity. */
  get nextWindow(): number {
    return this.keys.length === 0 ? Infinity : Math.floor(this.keys[0]! / this.nodeCount);
  }

  add(window: number, node: number): void {
    const { keys } = this;
    const key = window * this.nodeCount + node;
    let at = keys.push(key) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const parentKey = keys[parent]!;
      if (parentKey <= key) break;
      keys[at] = parentKey;
      at = parent;
    }
    keys[at] = key;
  }

  /** Removes the first entry and returns its node. */
  take(): number {
    const { keys } = this;
    const first = keys[0]!;
    const last = keys.pop()!;
    const size = keys.length;
    if (size > 0) {
      let at = 0;
      for (let child = 1; child < size; child = 2 * at + 1) {
        if (child + 1 < size && keys[child + 1]! < keys[child]!) child++;
        if (last <= keys[child]!) break;
        keys[at] = keys[child]!;
        at = child;
      }
      keys[at] = last;
    }
    return first % this.nodeCount;
  }
}
