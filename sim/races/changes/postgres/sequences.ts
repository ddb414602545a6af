// Follows the sequences. Most of them generate ids, where a gap means nothing, so only the rows that get the ids are compared.
//
// The rule: a sequence generates ids if a column owns it or uses it in its default, or if the trial has stored each value that
// it drew. If the trial has stored none of the values, the sequence is a counter, and the number of values is compared.
//
// Any other change cannot be compared: a call of `setval`, a restart, or values of which only some were stored. Every sequence
// is reset between trials, unless it generates ids.
import { MOMENTS_AND_UUIDS, uncompared, type Row } from '../change-log.js';

/** A sequence that has changed. `last` is the latest value that was drawn, and `steps` is the number of values. */
export interface Move {
  readonly id: number;
  readonly name: string;
  /** Whether `setval` was called on it, or it was restarted. */
  readonly wasSet: boolean;
  /** Whether a column owns it, or uses it in its default. */
  readonly fillsColumn: boolean;
  readonly last: number | string | null;
  readonly increment: number | string;
  readonly steps: number | string | null;
}

/**
 * Advances the sequences, so that new ids can be recognised. Each sequence skips `skippedIds` values, so that two boots can get
 * different ids.
 *
 * A sequence that a column owns also moves to a range of its own, unless its maximum is too low. New users may then start at
 * 10,001, and new orders at 20,001, so equal numbers in two tables are the same id. In `pg_depend`, the types `a` and `i` mean
 * that a column owns the sequence.
 */
function spreadSequences(skippedIds: number): string {
  return `select setval(seqrelid, next::bigint) from (
    select seqrelid, seqmax, last, last + ${skippedIds} * seqincrement + case when seqmax > 1e9 and exists (
        select from pg_depend where classid = 'pg_class'::regclass and objid = seqrelid and deptype in ('a', 'i'))
      then 10000 * seqincrement * row_number() over (order by seqrelid) else 0 end as next
    from pg_sequence join pg_class on oid = seqrelid and relpersistence <> 't',
      lateral (select coalesce(pg_sequence_last_value(seqrelid), seqstart)::numeric as last) used
  ) sequences where next > last and next < seqmax;`;
}

/** No trigger fires for `setval`, so a function of the same name takes its place and leaves a mark. */
const MARK_SETVAL = `
  alter function pg_catalog.setval(regclass, bigint, boolean) rename to orrery_setval;
  alter function pg_catalog.setval(regclass, bigint) rename to orrery_setval;
  create function orrery.mark(rel regclass) returns void language sql security definer as 'insert into orrery.marks values (rel)';
  create function pg_catalog.setval(regclass, bigint, boolean default true) returns bigint strict
    begin atomic select orrery.mark($1); select pg_catalog.orrery_setval($1, $2, $3); end;
  grant execute on function orrery.mark, pg_catalog.setval to public;`;

/**
 * `orrery.sequences` has a row for each sequence. `first` and `was_called` are its state at the start. `last` and `file` are its
 * state before the trial. A restart gives a sequence another file. `orrery.moves` lists the sequences that the trial has changed.
 */
export function installSequences(skippedIds: number): string {
  return `${spreadSequences(skippedIds)} ${MARK_SETVAL}
    create unlogged table orrery.sequences as select seqrelid::regclass as rel, seqincrement as increment,
      0::bigint as first, true as was_called, pg_sequence_last_value(seqrelid) as last, pg_relation_filenode(seqrelid) as file,
      exists (select from pg_depend where classid = 'pg_class'::regclass and objid = seqrelid and deptype in ('a', 'i'))
        or exists (select from pg_depend where classid = 'pg_attrdef'::regclass
          and refclassid = 'pg_class'::regclass and refobjid = seqrelid) as fills_column
      from pg_sequence join pg_class on oid = seqrelid and relpersistence <> 't';
    do $$ declare name regclass; begin
      for name in select rel from orrery.sequences loop
        execute format('update orrery.sequences set (first, was_called) = (select last_value, is_called from %s) where rel = $1', name)
          using name;
      end loop;
    end $$;
    create view orrery.moves as select * from (
      select *, pg_relation_filenode(rel) <> file or rel in (table orrery.marks) as was_set,
        case when pg_relation_filenode(rel) is not null then pg_sequence_last_value(rel) end as latest
      from orrery.sequences) sequences where was_set or not was_set and latest is distinct from last;`;
}

export const READ_SEQUENCES = `select rel::oid as id, rel::text as name, was_set as "wasSet", fills_column as "fillsColumn",
    latest as last, increment, div(latest::numeric - coalesce(last, first::numeric - increment), increment) as steps
  from orrery.moves order by 2`;

/** Resets the given sequences to their state at the start. The others keep their values, from which the next trial is counted. */
export function undoSequences(resetIds: readonly number[]): string {
  return `select orrery_setval(rel, first, was_called) from orrery.sequences where rel = any('{${resetIds.join()}}'::oid[]);
    update orrery.sequences s set last = latest, file = pg_relation_filenode(s.rel) from orrery.moves m where m.rel = s.rel;
    delete from orrery.marks;`;
}

/**
 * The row that stands for a sequence's change. Returns undefined if the sequence has only generated ids. `rows` are the trial's
 * other changes.
 */
export function sequenceRow(move: Move, rows: readonly Row[]): Row | undefined {
  const { name, wasSet, fillsColumn } = move;
  const steps = Number(move.steps);
  if (wasSet || steps <= 0) return uncompared(name);
  if (fillsColumn) return undefined;
  const storedCount = newNumbersIn(rows).filter((number) => wasDrawn(number, move)).length;
  if (storedCount === steps) return undefined;
  return storedCount === 0 ? { kind: 'table', name, value: { advance: steps }, count: 1 } : uncompared(name);
}

/** Whether the number is one of the `steps` values that end with `last`. */
function wasDrawn(number: bigint, { last, increment, steps }: Move): boolean {
  const distance = BigInt(last ?? 0) - number;
  const stepsBack = distance / BigInt(increment);
  return distance % BigInt(increment) === 0n && stepsBack >= 0 && stepsBack < Number(steps);
}

/** The numbers that added rows have more often than removed ones, also within a string such as `INV-0017`. */
function newNumbersIn(rows: readonly Row[]): readonly bigint[] {
  const counts = new Map<bigint, number>();
  for (const { value, count } of rows) {
    const text = JSON.stringify(Object.values(value as object)).replace(MOMENTS_AND_UUIDS, '');
    for (const number of (text.match(/\d+/g) ?? []).map(BigInt)) counts.set(number, (counts.get(number) ?? 0) + count);
  }
  return [...counts].filter(([, count]) => count > 0).map(([number]) => number);
}
