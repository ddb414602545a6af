// What follows from changing the rows of a table: checks of constraints, cascades and triggers. For example,
// `DELETE FROM users WHERE id = 7` writes that row. With ON DELETE CASCADE, it also writes the orders whose `user_id` is 7.
//
// `addChange` is the entry point. A table's `family` includes its partitions, each with its own constraints and triggers. A
// check of a key becomes a `share` touch (a shared lock), which conflicts with writes to that row, but not with other checks.
import type { Touch } from '../access/access.js';
import { itemAt } from '../../../runtime/collections/lists.js';
import { columnNames, type Relation, type Routine, type Schema, type Table } from './catalog.js';
import { bodyOf } from './sql-routines.js';
import { NULL, rowsOf, storedValues, type Bindings, type Values } from './sql-scope.js';

/** An insert, update or delete of some rows of one table. */
export interface Change {
  readonly table: Table;
  readonly kind: 'insert' | 'update' | 'delete';
  /** What is known about the rows before the change. */
  readonly before: Bindings;
  /** The possible new values of each column that is set. */
  readonly assigned: Bindings;
  /** The columns that got a value which no other row has. */
  readonly fresh?: readonly string[];
  /** Whether each assignment only adds a constant to its column. */
  readonly isIncrement?: boolean;
}

/** The analysis of the statement that makes a change. */
export interface Analysis {
  readonly schema: Schema;
  /** Set by a deferrable constraint or trigger, which can make the commit fail. */
  isCheckedAtCommit: boolean;
  /** Whether a new row may have met an existing one with the same key. */
  readonly mayClash: boolean;
  add(touch: Touch): void;
  /** Calls `analyse` only the first time for each key, so that recursive functions, views and triggers end. */
  once(key: readonly unknown[], analyse: () => void): void;
  /** Analyses a list of expressions over a table, and returns the columns that they use. */
  expressions(table: Table, list: string): readonly string[];
  /** Analyses the body of a function. */
  run(routine: Routine, variables: Bindings): void;
}

interface Trigger {
  /** Undefined for a compiled function. */
  readonly routine: Routine | undefined;
  readonly canChangeRow: boolean;
  readonly isDeferrable: boolean;
}

/** The values of `pg_constraint.confdeltype`. The other actions set the child's columns. */
const ACTION = Object.freeze({ none: 'a', restrict: 'r', cascade: 'c' });
/** The bits of `pg_trigger.tgtype`. */
const TRIGGER_BITS = { row: 1, before: 2, insert: 4, delete: 8, update: 16 };
/** In `partitionKey`, this stands for an expression, which may use any column. */
const EXPRESSION_KEY = 0;

/** The touch of a statement that may read or write any data. */
export function anything(mode: 'read' | 'write'): Touch {
  return { kind: 'anything', name: '', mode };
}

/** A touch of the rows that have the values in `rows`. Without `columns`, it covers whole rows. */
export function touchOf(table: Table, mode: Touch['mode'], rows: Bindings, columns?: Iterable<string>): Touch {
  return { kind: 'table', name: table.name, mode, ...rowsOf(table, rows), ...(columns && { columns: [...columns] }) };
}

/** Whether a statement can have an effect although it changes no row: by a rule, a statement trigger or a BEFORE trigger. */
export function hasSideEffects({ family }: Table): boolean {
  const { row, before } = TRIGGER_BITS;
  return family.some(
    ({ isOpaque, triggers }) => isOpaque || triggers.some(({ type }) => !(type & row) || type & before),
  );
}

/** Adds the touches of a change, and of all that it sets off. */
export function addChange(analysis: Analysis, change: Change): void {
  const { table, kind, before, assigned, isIncrement } = change;
  analysis.once([table.name, kind, [...before], [...assigned], isIncrement], () => addNewChange(analysis, change));
}

/**
 * Adds the touches of the triggers, the rows themselves, the constraints, and the foreign keys that point to the rows.
 * @param stated The change as its statement describes it, before the server and the triggers have set further columns.
 */
function addNewChange(analysis: Analysis, stated: Change): void {
  const { table, kind, before } = stated;
  if (table.family.some(({ isOpaque }) => isOpaque)) analysis.add(anything('write'));
  const assigned = new Map([...stated.assigned].map(([name, values]) => [name, storedValues(table, name, values)]));
  const triggers = triggersOf(analysis.schema, stated);
  // The server computes a generated column, and a BEFORE trigger may overwrite any. Their new values are unknown.
  for (const { name, isGenerated } of table.relation.columns) if (isGenerated) assigned.set(name, undefined);
  for (const name of triggers.flatMap((trigger) => overwrittenColumns(table, trigger))) assigned.set(name, undefined);
  const change = { ...stated, assigned };
  const after = new Map([...before, ...assigned]);
  for (const trigger of triggers) addTrigger(analysis, trigger, before, kind === 'delete' ? new Map() : after);
  const isMove = mayMove(change);
  addRowTouches(analysis, change, after, { isMove, hasTriggers: triggers.length > 0 });
  // A row that moves must meet all constraints of its new partition.
  const arrival: Change = isMove ? { ...change, kind: 'insert' } : change;
  if (kind !== 'delete') for (const member of table.family) addConstraints(analysis, arrival, member, after);
  if (kind !== 'insert') addReferences(analysis, change);
  // A foreign key that points to a single partition treats a move as a deletion.
  if (isMove) addReferences(analysis, { ...change, kind: 'delete' });
}

/** Adds the touches of the changed rows themselves. An update touches them under their old values and under their new ones. */
function addRowTouches(
  analysis: Analysis,
  { table, kind, before, assigned, isIncrement }: Change,
  after: Bindings,
  { isMove, hasTriggers }: { readonly isMove: boolean; readonly hasTriggers: boolean },
): void {
  if (isMove) for (const rows of [before, after]) analysis.add(touchOf(table, 'write', rows));
  else if (kind === 'update') {
    const mode = isIncrement && !hasTriggers ? 'increment' : 'write';
    for (const rows of [before, after]) analysis.add(touchOf(table, mode, rows, assigned.keys()));
  } else analysis.add(kind === 'insert' ? touchOf(table, kind, after) : touchOf(table, 'write', before));
}

/** Whether an update can move whole rows from one partition to another. */
function mayMove({ table, kind, assigned }: Change): boolean {
  const isKeyAssigned = (member: Relation): boolean =>
    member.partitionKey.includes(EXPRESSION_KEY) ||
    columnNames(member, member.partitionKey).some((name) => assigned.has(name));
  return kind === 'update' && table.family.some(isKeyAssigned);
}

function triggersOf({ catalog }: Schema, { table, kind }: Change): readonly Trigger[] {
  const { row, before, insert, update } = TRIGGER_BITS;
  // An update can move a row to another partition.
  const events =
    kind === 'update' && table.family.length > 1 ? insert | update | TRIGGER_BITS.delete : TRIGGER_BITS[kind];
  return table.family
    .flatMap((member) => member.triggers)
    .filter(({ type }) => type & events)
    .map(({ routine, type, isDeferrable }) => ({
      routine: catalog.routines.find(({ id }) => id === routine),
      canChangeRow: Boolean(type & row && type & before),
      isDeferrable,
    }));
}

/** The columns that a trigger may set in the new row. That is all of them if it may replace the row, or its body is unknown. */
function overwrittenColumns({ relation }: Table, { routine, canChangeRow }: Trigger): readonly string[] {
  if (!canChangeRow) return [];
  const names = relation.columns.map(({ name }) => name);
  const body = routine && bodyOf(routine);
  const mayReplaceRow = body === undefined || body.assigned.has('new') || body.returnsOther;
  return mayReplaceRow ? names : names.filter((name) => body.assigned.has(`new.${name}`));
}

/** A trigger's function gets the row as the variables `old.id`, `new.id` and so on. */
function addTrigger(analysis: Analysis, { routine, isDeferrable }: Trigger, before: Bindings, after: Bindings): void {
  analysis.isCheckedAtCommit ||= isDeferrable;
  const fields = (record: string, values: Bindings): (readonly [string, Values])[] =>
    [...values].map(([name, value]) => [`${record}.${name}`, value]);
  if (routine) analysis.run(routine, new Map([...fields('old', before), ...fields('new', after)]));
}

/** Adds what the checks, unique keys and foreign keys of one member of the table's family read or lock. */
function addConstraints(analysis: Analysis, change: Change, member: Relation, after: Bindings): void {
  const { table, kind, before, assigned, fresh = [] } = change;
  const isChanged = (columns: readonly string[]): boolean =>
    kind === 'insert' || columns.some((name) => assigned.has(name));
  for (const check of member.checks) {
    const columns = analysis.expressions(table, check);
    if (kind === 'update' && isChanged(columns)) analysis.add(touchOf(table, 'read', before, columns));
  }
  for (const key of member.keys) {
    // A unique key compares the plain columns in `equal`, and perhaps the expressions in `others`. The check is
    // needless if the key is unchanged, or has a value that no other row can have.
    const equal = columnNames(member, key.equal);
    const columns = [...equal, ...analysis.expressions(table, key.others)];
    if (!isChanged(columns) || equal.some((name) => fresh.includes(name))) continue;
    analysis.isCheckedAtCommit ||= key.isDeferrable;
    // The check depends on the key columns of any row with the same key. If such a row may exist, the statement also
    // waits for a change to any of its other columns.
    analysis.add(touchOf(table, 'share', renamed(after, equal, equal), analysis.mayClash ? undefined : columns));
  }
  for (const key of member.foreignKeys) {
    const columns = columnNames(member, key.columns);
    const parent = analysis.schema.tableWithId(key.target);
    const isNull = columns.some((name) => after.get(name)?.every((value) => value === NULL));
    if (!isChanged(columns) || isNull) continue;
    const rows = renamed(after, columns, columnNames(parent.relation, key.targetColumns));
    analysis.add(touchOf(parent, 'share', rows, keyColumns(parent)));
  }
}

/** Follows the foreign keys that point to the changed rows. */
function addReferences(analysis: Analysis, { table, kind, before, assigned }: Change): void {
  for (const { child, key } of analysis.schema.referencesTo(table)) {
    const targets = columnNames(analysis.schema.tableWithId(key.target).relation, key.targetColumns);
    if (kind === 'update' && !targets.some((name) => assigned.has(name))) continue;
    const columns = columnNames(child.relation, key.columns);
    const rows = renamed(before, targets, columns);
    const action = kind === 'delete' ? key.onDelete : key.onUpdate;
    analysis.isCheckedAtCommit ||= key.isDeferrable;
    analysis.add(touchOf(child, 'share', rows, columns));
    if (action === ACTION.none || action === ACTION.restrict) continue;
    const unknown = new Map(columns.map((name) => [name, undefined]));
    addChange(analysis, {
      table: child,
      kind: action === ACTION.cascade ? kind : 'update',
      before: rows,
      assigned: unknown,
    });
  }
}

/** The columns that `FOR KEY SHARE` protects. */
export function keyColumns({ relation }: Table): readonly string[] {
  return [...new Set(relation.keys.flatMap(({ equal }) => columnNames(relation, equal)))];
}

/** Carries values across a key. From `user_id` to `id`, `{ user_id: [7] }` becomes `{ id: [7] }`. Drops other columns. */
function renamed(values: Bindings, from: readonly string[], to: readonly string[]): Bindings {
  return new Map(from.map((name, index) => [itemAt(to, index), values.get(name)]));
}
