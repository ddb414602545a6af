import type { ComponentChildren, VNode } from 'preact';
import { hrefWith } from '../location.js';
import { Empty } from './layout.js';

export type Column<Row> = {
  readonly title: string;
  /** Shown instead of the title. */
  readonly header?: ComponentChildren;
  /**
   * Decides the column's width, and its place on a phone, where each row becomes a small card. `main` holds the row's
   * link, `text` takes the remaining width, and `plain` has no label on a phone.
   */
  readonly kind?: 'main' | 'text' | 'number' | 'plain' | 'check' | 'buttons';
  readonly sorted?: 'ascending' | 'descending' | undefined;
  readonly cell: (row: Row) => ComponentChildren;
};

type TableProps<Row> = {
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  readonly columns: readonly (Column<Row> | false)[];
  readonly empty: ComponentChildren;
};

export function Table<Row>({ rows, keyOf, columns, empty }: TableProps<Row>): VNode {
  if (rows.length === 0) return <Empty>{empty}</Empty>;
  const shown = columns.filter((column) => column !== false);
  return (
    <div class="table">
      <table>
        <thead>
          <tr>
            {shown.map(({ title, header = title, kind, sorted }) => (
              <th class={kind} aria-sort={sorted}>
                {header}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={keyOf(row)}>
              {shown.map(({ title, kind, cell }) => (
                <td class={kind} data-label={kind === undefined || kind === 'number' ? title : undefined}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

type PagerProps = {
  /** The query field that holds the cursor. */
  readonly field: string;
  readonly current: string | undefined;
  readonly next: string | number | null | undefined;
};

export function Pager({ field, current, next = null }: PagerProps): VNode | null {
  if (current === undefined && next === null) return null;
  return (
    <nav class="pager" aria-label="Pages">
      {current !== undefined && (
        <a class="button" href={hrefWith({ [field]: undefined })}>
          First page
        </a>
      )}
      {next !== null && (
        <a class="button" href={hrefWith({ [field]: next })}>
          Next page
        </a>
      )}
    </nav>
  );
}
