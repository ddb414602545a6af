// The table of a finding as its artifact stores it, so that `orrery ui` and `orrery explain` show the report's columns.
import { startOf, type Access } from '../../access/access.js';
import type { StatementRow, StatementTable } from '../../access/cause.js';

/** A statement that the report shows. */
interface Placed {
  readonly access: Access;
  readonly column: number;
  readonly notes: readonly string[];
}

/** @param statements In the order in which the servers ran them. */
export function storedTable(titles: readonly string[], statements: readonly Placed[]): StatementTable {
  const rows = statements.map(rowOf);
  return {
    titles: rows.length === 0 ? [] : titles.map((title, column) => `${'ABC'[column]}: ${title}`),
    rows,
    keySteps: rows.map(({ step }) => step),
  };
}

function rowOf({ access, column, notes }: Placed): StatementRow {
  const { caller, sent, session, text, wait, reply } = access;
  const remarks = [...notes, ...(wait === undefined ? [] : ['waits for a lock'])];
  return {
    column,
    atUs: startOf(access).atUs,
    step: (caller ?? sent).step,
    isKey: true,
    folded: 0,
    lines: [
      { kind: 'origin', text: caller?.place ?? `session ${session}` },
      { kind: 'statement', text },
      ...remarks.map((remark) => ({ kind: 'wait' as const, text: remark })),
      { kind: reply && reply.errorCode === undefined ? 'result' : 'error', text: `→ ${reply?.text ?? 'no reply'}` },
    ],
  };
}
