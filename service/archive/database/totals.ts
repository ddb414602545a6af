import type { Database } from './sql.js';

/** How a row counts towards the limits. `kept` runs are a schedule's last runs, which are never pruned. */
export type Kind = 'succeeded' | 'unsuccessful' | 'kept' | 'logs';

export type Total = { readonly kind: Kind; readonly count: number; readonly bytes: number };

/** Updates the running totals, which spare pruning a scan of the tables. Pass -1 for rows that were removed. */
export async function addToTotals(db: Database, rows: readonly Omit<Total, 'count'>[], sign: 1 | -1): Promise<void> {
  for (const kind of new Set(rows.map((row) => row.kind))) {
    const ofKind = rows.filter((row) => row.kind === kind);
    await db.query(
      `INSERT INTO orrery_totals VALUES (?, ?, ?) ON CONFLICT (kind) DO UPDATE
       SET count = orrery_totals.count + excluded.count, bytes = orrery_totals.bytes + excluded.bytes`,
      [kind, sign * ofKind.length, sign * ofKind.reduce((sum, { bytes }) => sum + bytes, 0)],
    );
  }
}

export function readTotals(db: Database): Promise<Total[]> {
  return db.query<Total>('SELECT kind, count, bytes FROM orrery_totals');
}
