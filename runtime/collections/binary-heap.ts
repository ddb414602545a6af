// A binary min-heap in a plain array, so that it can be part of an actor's state. The first item is `heap[0]`.

type Order<Item> = (left: Item, right: Item) => boolean;

export function pushOnHeap<Item>(heap: Item[], item: Item, isBefore: Order<Item>): void {
  let at = heap.length;
  while (at > 0) {
    const parent = (at - 1) >> 1;
    if (!isBefore(item, heap[parent]!)) break;
    heap[at] = heap[parent]!;
    at = parent;
  }
  heap[at] = item;
}

export function popFromHeap<Item>(heap: Item[], isBefore: Order<Item>): Item | undefined {
  const first = heap[0];
  const sunk = heap.pop();
  if (sunk === undefined || heap.length === 0) return first;
  let at = 0;
  for (let child = 1; child < heap.length; child = 2 * at + 1) {
    if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++;
    if (!isBefore(heap[child]!, sunk)) break;
    heap[at] = heap[child]!;
    at = child;
  }
  heap[at] = sunk;
  return first;
}
