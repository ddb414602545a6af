/** Returns small objects like the lines of an order, with about `bytes` characters of JSON in total. */
export function orderItems(bytes: number): readonly object[] {
  const items: object[] = [];
  for (let length = 0; length < bytes; length += JSON.stringify(items.at(-1)).length + 1) {
    const id = items.length;
    items.push({ id, sku: `SKU-${10_000 + id}`, name: `Article number ${id}`, cents: 199 + id, inStock: id % 3 > 0 });
  }
  return items;
}
