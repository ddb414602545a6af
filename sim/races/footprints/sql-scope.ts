// Resolves the names in a query, and finds the values that its conditions allow for each column. For example,
// `WHERE id IN (1, 2) AND n > 0` restricts `id` to 1 and 2, and leaves `n` open. Only equality restricts a column.
//
// A `Scope` is one level of a query, and has a `Source` for each item of its FROM clause. The analysis calls `read` for each
// column reference and `restrict` for each condition. Whatever is in doubt becomes "any value", which can only add conflicts.
import type { A_Const, A_Expr, Node, TypeCast } from 'libpg-query';
import type { Rows } from '../access/access.js';
import type { SqlValue } from '../access/wire/exchange.js';
import { firstOf, lastOf } from '../../../runtime/collections/lists.js';
import type { Table } from './catalog.js';
import { namesOf } from './sql-parser.js';

/** The possible values of an expression. Undefined stands for any value. */
export type Values = readonly string[] | undefined;
/** By column, or by the name of a variable such as `$1`, `amount` or `new.id`. */
export type Bindings = ReadonlyMap<string, Values>;

/** SQL's NULL among `Values`. It is a string because rows are compared as strings, and no string in PostgreSQL can equal it. */
export const NULL = '\0';
/** A longer list counts as any value, which keeps comparisons cheap. */
const VALUES_MAX = 200;
/** Only this many characters of a value are compared. */
const COMPARED_LENGTH = 500;
/** The types to which `cast` can convert a value. Any other cast gives an unknown value. */
const EXACT_CAST = /^(int[248]|bool|uuid|text|varchar|citext)$/;
const INTEGER = /^\s*[+-]?\d+\s*$/;

/** An entry of a `FROM` clause. A subquery, a function or a view has no table. */
export class Source {
  /** The values to which conditions restrict each column. */
  readonly values = new Map<string, Values>();
  /** The columns that the query reads. */
  readonly columns = new Set<string>();

  constructor(
    readonly alias: string | undefined,
    readonly table?: Table,
  ) {}

  has(column: string): boolean {
    return this.table?.relation.columns.some(({ name }) => name === column) === true;
  }

  readAll(): void {
    for (const { name } of this.table?.relation.columns ?? []) this.columns.add(name);
  }
}

/** In each row that a query uses, this column has one of these values. */
interface Constraint {
  readonly source: Source;
  readonly column: string;
  readonly values: readonly string[];
}

/** One level of a query. */
export class Scope {
  readonly sources: Source[] = [];
  /** The names of the WITH queries, which hide tables of the same name. */
  readonly commonTables: Set<string>;
  /** An outer join adds nulls that are in no table. */
  hasOuterJoin = false;

  constructor(
    readonly variables: Bindings,
    private readonly outer?: Scope,
  ) {
    this.commonTables = new Set(outer?.commonTables);
  }

  /** Marks as read every column that a reference may mean. `names` is `['users', 'id']` for `users.id`. */
  read(names: readonly string[]): void {
    const column = lastOf(names);
    const alias = names.at(-2);
    const sources = this.sources.filter((source) => source.alias === (alias ?? source.alias));
    const owners = sources.filter((source) => source.has(column));
    for (const owner of owners) owner.columns.add(column);
    if (owners.length > 0) return;
    // No table has such a column, so it may mean whole rows: `*`, `users.*`, `users`, or a function of the row as in `users.f`.
    for (const source of sources)
      if (column === '*' || alias !== undefined || source.alias === column) source.readAll();
    const mayBeOuter = alias === undefined ? column !== '*' : sources.length === 0;
    if (mayBeOuter) this.outer?.read(names);
  }

  /** Narrows these sources by a condition. Only a column's first restriction counts, which at worst leaves too many rows. */
  restrict(condition: Node | undefined, sources: readonly Source[] = this.sources): void {
    for (const { source, column, values } of condition ? this.constraintsOf(condition) : [])
      if (sources.includes(source) && !source.values.has(column)) source.values.set(column, values);
  }

  /** The possible values of a constant, a parameter, a cast, a variable or an already restricted column. */
  valuesOf(node: Node | undefined): Values {
    if (node === undefined) return undefined;
    if ('A_Const' in node) return constantOf(node.A_Const);
    if ('ParamRef' in node) return this.variables.get(`$${node.ParamRef.number}`);
    if ('TypeCast' in node) return cast(this.valuesOf(node.TypeCast.arg), node.TypeCast);
    if (!('ColumnRef' in node)) return undefined;
    const names = namesOf(node.ColumnRef.fields);
    const [source, ...others] = this.candidates(names);
    if (source === undefined) return this.variables.get(names.join('.'));
    const values = others.length > 0 ? undefined : source.values.get(lastOf(names));
    return values && this.mayBeNull() ? [...values, NULL] : values;
  }

  private mayBeNull(): boolean {
    return this.hasOuterJoin || this.outer?.mayBeNull() === true;
  }

  /** The sources that a reference to a column may mean. */
  private candidates(names: readonly string[]): readonly Source[] {
    const column = lastOf(names);
    const alias = names.at(-2);
    const found = this.sources.filter((source) => (alias === undefined ? source.has(column) : source.alias === alias));
    // The columns of a subquery or view are unknown, so it may have this one.
    if (found.length === 0 && alias === undefined) found.push(...this.sources.filter(({ table }) => !table));
    if (found.length === 0) return this.outer?.candidates(names) ?? [];
    // Which of a column and a variable is meant depends on the language and its settings, so its values are unknown.
    return this.variables.has(names.join('.')) ? [new Source(undefined)] : found;
  }

  /** What a condition says about the values of columns. Returns nothing for a condition that it does not understand. */
  private constraintsOf(node: Node): readonly Constraint[] {
    if ('A_Expr' in node) return this.comparison(node.A_Expr);
    if ('NullTest' in node && node.NullTest.nulltesttype === 'IS_NULL' && !this.hasOuterJoin)
      return this.constraint(node.NullTest.arg, [NULL]);
    if (!('BoolExpr' in node) || node.BoolExpr.boolop === 'NOT_EXPR') return [];
    const parts = (node.BoolExpr.args ?? []).map((part) => this.constraintsOf(part));
    if (node.BoolExpr.boolop === 'AND_EXPR') return parts.flat();
    // OR restricts a column only if each of its parts does.
    return firstOf(parts).flatMap(({ source, column }) => {
      const values = union(
        parts.map((part) => part.find((other) => other.source === source && other.column === column)?.values),
      );
      return values ? [{ source, column, values }] : [];
    });
  }

  /** The constraints of `a = b`, `a IN (…)` and `a = ANY(…)`. NULL is dropped, because it equals nothing. */
  private comparison({ kind, name, lexpr, rexpr }: A_Expr): readonly Constraint[] {
    if (namesOf(name).at(-1) !== '=') return [];
    const isNotNull = (value: string): boolean => value !== NULL;
    const equals = (column: Node | undefined, values: Values): readonly Constraint[] =>
      this.constraint(column, values?.filter(isNotNull));
    if (kind === 'AEXPR_OP') return [...equals(lexpr, this.valuesOf(rexpr)), ...equals(rexpr, this.valuesOf(lexpr))];
    return kind === 'AEXPR_IN' || kind === 'AEXPR_OP_ANY' ? equals(lexpr, this.elementsOf(rexpr)) : [];
  }

  /** The possible elements of a list or an array. */
  private elementsOf(node: Node | undefined): Values {
    if (node === undefined) return undefined;
    if ('TypeCast' in node) return cast(this.elementsOf(node.TypeCast.arg), node.TypeCast);
    const items = 'List' in node ? node.List.items : 'A_ArrayExpr' in node ? node.A_ArrayExpr.elements : undefined;
    if (items !== undefined) return union(items.map((item) => this.valuesOf(item)));
    const arrays = this.valuesOf(node);
    return arrays && union(arrays.map(simpleArray));
  }

  /** Restricts `node` to these values, if it is a column of exactly one table. */
  private constraint(node: Node | undefined, values: Values): readonly Constraint[] {
    if (node === undefined || values === undefined || !('ColumnRef' in node)) return [];
    const names = namesOf(node.ColumnRef.fields);
    const [source, ...others] = this.candidates(names);
    if (source?.table === undefined || others.length > 0) return [];
    const stored = storedValues(source.table, lastOf(names), values);
    return stored ? [{ source, column: lastOf(names), values: stored }] : [];
  }
}

/** All values of the lists. Unknown if one list is unknown, or there are too many values. */
export function union(lists: readonly Values[]): Values {
  const all = new Set(lists.flat());
  return all.has(undefined) || all.size > VALUES_MAX ? undefined : ([...all] as string[]);
}

/** A single value as `Values`. Null is SQL's NULL, and undefined is an unknown value. */
export function fromWire(value: SqlValue): Values {
  return value === undefined ? undefined : [value ?? NULL];
}

/** The values as a column holds them, if that is known. */
export function storedValues({ relation }: Table, column: string, values: Values): Values {
  const type = relation.columns.find(({ name }) => name === column)?.type;
  return values && union(values.map((value) => converted(value, type)));
}

/** Converts known column values to the `rows` of a touch. Without any, the touch covers all rows. */
export function rowsOf(table: Table, bindings: Bindings): { rows?: Rows } {
  const entries = [...bindings].flatMap(([column, values]) => {
    const stored = storedValues(table, column, values);
    return stored ? [[column, stored.map(canonical)] as const] : [];
  });
  return entries.length === 0 ? {} : { rows: Object.fromEntries(entries) };
}

/** Values that may be equal get the same text. That some unequal ones do too only adds conflicts. */
export function canonical(value: string): string {
  const text = value.trim().slice(0, COMPARED_LENGTH).toLowerCase();
  const uuidDigits = text.replaceAll(/[{}-]/g, '');
  if (/^[\da-f]{32}$/.test(uuidDigits)) return uuidDigits;
  // Drop a plus sign and leading zeros, and the sign of -0.
  return INTEGER.test(text) ? text.replace(/^\+?(-?)0*(?=\d)/, '$1').replace(/^-0$/, '0') : text;
}

/** The value as a column of this type holds it. Unknown for any type that is not a `Column.type`, and for an invalid integer. */
function converted(value: string, type: string | null | undefined): Values {
  if (value === NULL) return [value];
  // PostgreSQL reads `false`, `no`, `0`, `off` and their prefixes as false.
  if (type === 'boolean') return [String(!/^\s*([fn0]|of)/i.test(value))];
  return type === 'string' || (type === 'integer' && INTEGER.test(value)) ? [value] : undefined;
}

function cast(values: Values, { typeName }: TypeCast): Values {
  const name = lastOf(namesOf(typeName?.names));
  if (values === undefined || typeName?.typmods || !EXACT_CAST.test(name)) return undefined;
  const type = name === 'bool' ? 'boolean' : name.startsWith('int') ? 'integer' : 'string';
  return union(values.map((value) => converted(value, type)));
}

function constantOf({ isnull, ival, fval, sval, boolval }: A_Const): Values {
  if (isnull) return [NULL];
  if (ival) return [String(ival.ival ?? 0)];
  if (boolval) return [String(boolval.boolval ?? false)];
  if (fval) return converted(fval.fval ?? '', 'integer');
  return sval && [sval.sval ?? ''];
}

/** The elements of an array literal that has one dimension and no escapes. */
function simpleArray(text: string): Values {
  const items = /^\{(.*)\}$/.exec(text)?.[1]?.split(',');
  return items && union(items.map((item) => /^("?)([^"\\{}]*)\1$/.exec(item)?.slice(2)));
}
