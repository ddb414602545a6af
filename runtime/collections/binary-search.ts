/**
 * Counts the items for which `holds` is true, by binary search. They must all come before the other items, so the count
 * is also the index of the first other item.
 */
export function countLeading<Item>(sorted: ArrayLike<Item>, holds: (item: Item) => boolean): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(sorted[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
