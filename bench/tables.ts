import { processOutput, renderTable } from '../terminal/output.js';

/** Prints a table. Each column that has only figures is aligned to the right. */
export function printTable(heads: readonly string[], rows: readonly (readonly string[])[]): void {
  const output = processOutput();
  const figures = [...heads.keys()].filter((column) => rows.every((row) => !/[a-z]{3}/i.test(row[column] ?? '')));
  output.print(renderTable(output, heads, rows, figures));
}

/** Prints a row for each item. The keys of `columns` are the table's heads. */
export function printRows<Item>(items: readonly Item[], columns: Record<string, (item: Item) => string>): void {
  const rows = items.map((item) => Object.values(columns).map((cell) => cell(item)));
  printTable(Object.keys(columns), rows);
}
