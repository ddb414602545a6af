// Decides when a trial needs no search for the rare kinds of write in PostgreSQL: notifications, materialised views, large
// objects and catalogs. That search takes about as long as the rest of a light trial.
//
// The rule: it is skipped only if each statement of the trial is *plain* on two counts. Its footprint shows none of those writes,
// and an earlier trial with a statement of its shape was searched in vain.
import type { Access } from '../../access/access.js';
import { changesData } from '../../access/conflicts.js';
import type { Row } from '../../changes/change-log.js';

export class PlainStatements {
  private readonly shapes = new Set<string>();

  includeAll(accesses: readonly Access[]): boolean {
    return accesses.every((access) => this.shapes.has(access.shape) && !mayWriteMore(access));
  }

  /** @param rows All changes of a trial with these statements. */
  learn(accesses: readonly Access[], rows: readonly Row[]): void {
    if (rows.some(({ kind, name }) => kind === 'uncompared' || name.startsWith('NOTIFY '))) return;
    for (const { shape } of accesses) this.shapes.add(shape);
  }
}

function mayWriteMore({ touches }: Access): boolean {
  return touches.some(
    (touch) =>
      touch.kind === 'anything' || (changesData(touch) && (touch.kind === 'channel' || /\bpg_/.test(touch.name))),
  );
}
