// Collects what one statement may read and write, from its syntax tree and the server's catalog.
//
// Each query gets a `Scope`, with one `Source` for each table in its FROM clause. Conditions narrow a source to rows, and
// references to columns mark those as read. So `SELECT name FROM users WHERE id = 7` reads `name` and `id` in the rows whose
// `id` is 7. Writes go through `addChange`. Views and functions are analysed as if they were written out.
//
// When in doubt, the analysis claims more: a needless conflict costs a trial, but a missing one hides a race. `Values` are
// the possible values of an expression, where undefined means any value. `Bindings` has them by column or variable.
import type * as Sql from 'libpg-query';
import type { SessionChange, Touch } from '../access/access.js';
import { changesData } from '../access/conflicts.js';
import type { SqlCommand } from '../access/wire/exchange.js';
import { firstOf } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import type { Routine, Schema, Table } from './catalog.js';
import { builtInTouches, named, setting } from './sql-built-ins.js';
import { addChange, anything, hasSideEffects, keyColumns, touchOf, type Analysis } from './sql-changes.js';
import { namesOf, parseSql, walk } from './sql-parser.js';
import { bodyOf, optionOf, variablesIn } from './sql-routines.js';
import { fromWire, Scope, Source, union, type Bindings, type Values } from './sql-scope.js';
import { changesOfCall, changesOfSet, unknownChanges } from './sql-session.js';

/** What the server replied to a statement. */
export interface Result {
  /** The statement's node in the tree. It is compared by identity, so that the result is not applied to a subquery. */
  readonly statement: unknown;
  /** Whether the statement returned or changed no row. */
  readonly isEmpty: boolean;
  readonly returned: SqlCommand['returned'];
}

/** These statements touch only what the statements and expressions inside them touch. */
const TRANSPARENT =
  /^(Transaction|ConstraintsSet|Explain|DeclareCursor|Fetch|ClosePortal|Deallocate|Return|Vacuum|CheckPoint)Stmt$/;
/** A default that gives each row a new value, such as `nextval('ids')`. */
const FRESH_DEFAULT = /^\(*(\w+\.)?(nextval|gen_random_uuid|uuid_generate_v[14]|uuidv[47])\([^()]*\)+(::\w+)?$/;
/** A statement that leads to more changes and calls than this counts as touching anything. */
const VISITS_MAX = 1000;
/** The only mode of `LOCK TABLE` that blocks plain reads. */
const ACCESS_EXCLUSIVE = 8;
/** No variable or column has a known value. As the rows of a touch, it stands for all rows. */
const NOTHING: Bindings = new Map();

/** Call `visit` with a statement's tree, and then read the public fields. */
export class SqlAnalysis implements Analysis {
  readonly touches: Touch[] = [];
  readonly sessionChanges: SessionChange[] = [];
  isCheckedAtCommit = false;
  /**
   * Whether a new row may have met an existing one with the same key. That is assumed if the result is unknown, and with `DO
   * NOTHING`.
   */
  mayClash: boolean;
  /** The names of the functions that it calls. */
  readonly calls = new Set<string>();
  /** The first function that it calls directly and that may change data. */
  writingFunction: string | undefined;
  /** The first table that is read with `SKIP LOCKED`, which is how workers take jobs from a queue. */
  queue: string | undefined;
  /** The keys that `once` has seen. */
  private readonly visited = new Set<string>();
  /** The locking clauses of the queries whose `FROM` clause is being analysed. */
  private locks: readonly Sql.Node[] = [];

  constructor(
    readonly schema: Schema,
    private readonly result?: Result,
  ) {
    this.mayClash = result === undefined;
  }

  add(...touches: Touch[]): void {
    this.touches.push(...touches);
  }

  once(key: readonly unknown[], analyse: () => void): void {
    if (this.visited.size >= VISITS_MAX) return this.add(anything('write'));
    const text = JSON.stringify(key);
    if (this.visited.has(text)) return;
    this.visited.add(text);
    analyse();
  }

  /** Analyses expressions over a table, such as a CHECK constraint, and returns the columns that they use. */
  expressions(table: Table, list: string): readonly string[] {
    const scope = new Scope(NOTHING);
    const source = new Source(table.relation.name, table);
    scope.sources.push(source);
    if (list === '*') source.readAll();
    else if (list !== '') this.visitSql(`SELECT ${list}`, scope);
    return [...source.columns];
  }

  /** Analyses the body of a function or trigger. `given` has the known values of its arguments, such as `$1`. */
  run(routine: Pick<Routine, 'language' | 'definition' | 'isVolatile'>, given: Bindings): void {
    this.once([routine.definition, [...given]], () => {
      const body = bodyOf(routine);
      if (body === undefined) {
        this.sessionChanges.push(...unknownChanges([routine.definition]));
        return this.add(anything(routine.isVolatile ? 'write' : 'read'));
      }
      for (const { defexpr } of body.parameters) this.visit(defexpr, new Scope(NOTHING));
      this.visit(body.statements, new Scope(variablesIn(body, given)));
    });
  }

  /** Analyses the column references, calls and statements anywhere in a tree. */
  visit(tree: unknown, scope: Scope): void {
    walk(tree, (type, node) => {
      if (type === 'ColumnRef') scope.read(namesOf((node as Sql.ColumnRef).fields));
      else if (type === 'FuncCall') this.call(node as Sql.FuncCall, scope);
      else if (type.endsWith('Stmt') && !TRANSPARENT.test(type)) this.statement({ [type]: node } as Sql.Node, scope);
      else return false;
      return true;
    });
  }

  private visitSql(sql: string, scope: Scope): void {
    const statements = parseSql(sql);
    if (statements === undefined) this.add(anything('write'));
    this.visit(statements, scope);
  }

  /** Analyses a statement by its type. A type that is not listed, such as `ALTER TABLE`, may write anything. */
  private statement(node: Sql.Node, scope: Scope): void {
    if ('SelectStmt' in node) this.select(node.SelectStmt, scope);
    else if ('InsertStmt' in node) this.insert(node.InsertStmt, scope);
    else if ('UpdateStmt' in node) this.modify(node.UpdateStmt, scope);
    else if ('DeleteStmt' in node) this.modify(node.DeleteStmt, scope);
    else if ('MergeStmt' in node) this.merge(node.MergeStmt, scope);
    else if ('CallStmt' in node) this.call(required(node.CallStmt.funccall, 'the procedure of a CALL'), scope);
    else if ('NotifyStmt' in node) this.add(...named('channel', 'write', fromWire(node.NotifyStmt.conditionname)));
    else if ('ListenStmt' in node) this.add(...named('channel', 'read', fromWire(node.ListenStmt.conditionname)));
    else if ('UnlistenStmt' in node) this.add(...named('channel', 'read', fromWire(node.UnlistenStmt.conditionname)));
    else if ('DiscardStmt' in node) this.add(...named('lock', 'lock', undefined));
    else if ('VariableShowStmt' in node) this.add(...setting('read', fromWire(node.VariableShowStmt.name)));
    else if ('VariableSetStmt' in node) {
      this.add(...setting('write', node.VariableSetStmt.is_local ? [] : fromWire(node.VariableSetStmt.name)));
      this.sessionChanges.push(...changesOfSet(node.VariableSetStmt));
    } else if ('DoStmt' in node) {
      const source = optionOf(node.DoStmt.args, 'as') ?? '';
      const language = optionOf(node.DoStmt.args, 'language') ?? 'plpgsql';
      this.run({ language, definition: `DO '${source.replaceAll("'", "''")}'`, isVolatile: true }, NOTHING);
    } else if ('LockStmt' in node) {
      const mode = node.LockStmt.mode === ACCESS_EXCLUSIVE ? 'write' : 'lock';
      for (const { RangeVar } of node.LockStmt.relations as { RangeVar: Sql.RangeVar }[])
        for (const table of this.tables(RangeVar, 'write')) this.add(touchOf(table, mode, NOTHING));
    } else this.add(anything('write'));
  }

  /**
   * Adds the reads and locks of a query. Returns the possible values of each result column, or an empty list if the columns
   * cannot be told apart.
   */
  private select(node: Sql.SelectStmt, outer: Scope): readonly Values[] {
    const { withClause, fromClause, larg, rarg, lockingClause = [], targetList = [], ...rest } = node;
    const scope = this.scopeWith(withClause, outer);
    // `FOR UPDATE` also locks the rows of the subqueries and views in FROM, so they inherit the locking clauses.
    const outerLocks = this.locks;
    const locks = [...outerLocks, ...lockingClause];
    this.locks = locks;
    this.from(fromClause, node.whereClause, scope);
    this.locks = outerLocks;
    // The two sides of a UNION, INTERSECT or EXCEPT.
    for (const side of [larg, rarg]) if (side) this.select(side, scope);
    if (node.intoClause) this.add(anything('write'));
    this.visit(rest, scope);
    this.lock(locks, scope);
    const targets = targetsOf(targetList);
    if (this.result?.statement === node && isPlain(node) && scope.sources.length === 1) {
      // The reply narrows the read. `SELECT id, body FROM jobs WHERE state = 'new' LIMIT 1` reads `state` in all new
      // jobs, but `body` only in the job that it returned. So `addReads` runs twice: here for the conditions and sort
      // keys, and below for the result columns, with the source narrowed to the returned keys.
      const source = firstOf(scope.sources);
      this.visit(sortedTargets(node, targets), scope);
      this.addReads(scope);
      if (this.result.isEmpty || source.table === undefined) return [];
      for (const [column, values] of this.returnedKeys(node, source.table)) source.values.set(column, values);
    }
    this.visit(targets, scope);
    this.addReads(scope);
    const rows = valueRowsOf(node) ?? [targets.flatMap(({ val }) => val ?? [])];
    if (node.groupClause || rows.some((row) => row.some(isStar))) return [];
    return firstOf(rows).map((_, index) => union(rows.map((row) => scope.valuesOf(row[index]))));
  }

  /** Adds the row locks of `FOR UPDATE`, `FOR SHARE` and their variants, on every table of the query. */
  private lock(clauses: readonly Sql.Node[], { sources }: Scope): void {
    for (const clause of clauses as { LockingClause: Sql.LockingClause }[]) {
      const { strength, waitPolicy } = clause.LockingClause;
      for (const { table, values } of sources) {
        if (table === undefined) continue;
        if (waitPolicy === 'LockWaitSkip') this.queue ??= table.name;
        const columns = strength === 'LCS_FORKEYSHARE' ? keyColumns(table) : undefined;
        this.add(touchOf(table, strength?.endsWith('SHARE') ? 'share' : 'lock', values, columns));
      }
    }
  }

  /** Analyses an INSERT. With `ON CONFLICT DO UPDATE`, it is both an insert and an update. */
  private insert(node: Sql.InsertStmt, outer: Scope): void {
    const { relation, cols: _cols, selectStmt, onConflictClause: conflict, withClause, ...rest } = node;
    this.mayClash ||= conflict?.action === 'ONCONFLICT_NOTHING';
    const around = this.scopeWith(withClause, outer);
    const query = selectStmt && 'SelectStmt' in selectStmt ? selectStmt.SelectStmt : undefined;
    // `VALUES (…)` is a SelectStmt too.
    const given = query ? this.select(query, around) : [];
    for (const table of this.tables(relation, 'write')) {
      const { assigned, fresh } = this.insertedValues(node, table, query, given);
      // RETURNING reveals generated keys. After ON CONFLICT, it may return an existing row or omit an attempted one.
      if (!conflict) for (const [name, values] of this.returnedKeys(node, table)) assigned.set(name, values);
      addChange(this, { table, kind: 'insert', before: NOTHING, assigned, fresh });
      const scope = new Scope(around.variables, around);
      const target = this.addSource(scope, relation, table);
      scope.sources.push(new Source('excluded'));
      this.visit([rest, conflict?.whereClause], scope);
      if (conflict?.action !== 'ONCONFLICT_UPDATE') continue;
      // The row that an upsert updates has the inserted values in the columns of its conflict target.
      for (const element of (conflict.infer?.indexElems ?? []) as { IndexElem: Sql.IndexElem }[]) {
        const { name } = element.IndexElem;
        if (name !== undefined && !hasSideEffects(table)) target.values.set(name, assigned.get(name));
      }
      const assignments = this.assignments(conflict.targetList, scope);
      addChange(this, { table, kind: 'update', before: target.values, ...assignments });
      this.addReads(scope);
    }
  }

  /**
   * Returns the possible values of a new row (`assigned`), and the columns whose default is new for every row (`fresh`).
   * @param given The values of the columns that the statement lists, in its order.
   */
  private insertedValues(
    { cols, override }: Sql.InsertStmt,
    { relation: { columns } }: Table,
    query: Sql.SelectStmt | undefined,
    given: readonly Values[],
  ): { assigned: Map<string, Values>; fresh: string[] } {
    const names = query ? (cols ? targetsOf(cols) : columns).map(({ name }) => name) : [];
    const rows = query && valueRowsOf(query);
    const assigned = new Map<string, Values>();
    const fresh: string[] = [];
    for (const column of columns) {
      const isOverridden = override === 'OVERRIDING_USER_VALUE' && Boolean(column.default);
      const index = names.indexOf(column.name);
      const isListed = index >= 0 && !isOverridden;
      const isDefault = !isListed || rows?.every((row) => row[index] && 'SetToDefault' in row[index]);
      const listed = isListed ? given[index] : undefined;
      // A column without a default gets NULL. If its type has no canonical form, the value counts as unknown.
      const fallback = listed ?? this.defaultOf(column.default ?? (column.type ? 'NULL' : ''));
      assigned.set(column.name, isDefault ? fallback : listed);
      if (isDefault && FRESH_DEFAULT.test(column.default ?? '')) fresh.push(column.name);
    }
    return { assigned, fresh };
  }

  /** Returns the possible values of a column's default, and adds the touches of the functions that it calls. */
  private defaultOf(expression: string): Values {
    // Which of two new rows gets the lower id is not a conflict.
    if (FRESH_DEFAULT.test(expression)) return undefined;
    const [node] = parseSql(`SELECT ${expression}`) ?? [];
    return node && 'SelectStmt' in node ? this.select(node.SelectStmt, new Scope(NOTHING))[0] : undefined;
  }

  /** Analyses an UPDATE or a DELETE. */
  private modify(node: Sql.UpdateStmt & Sql.DeleteStmt, outer: Scope): void {
    const { relation, withClause, targetList, fromClause, usingClause, ...rest } = node;
    for (const table of this.tables(relation, 'write')) {
      const scope = this.scopeWith(withClause, outer);
      const target = this.addSource(scope, relation, table);
      this.from(fromClause ?? usingClause, node.whereClause, scope);
      this.visit(rest, scope);
      const assignments = this.assignments(targetList, scope);
      this.addReads(scope);
      const changedNoRow = this.result?.statement === node && this.result.isEmpty;
      if (changedNoRow && !hasSideEffects(table)) continue;
      addChange(this, { table, kind: targetList ? 'update' : 'delete', before: target.values, ...assignments });
    }
  }

  /** A MERGE is not analysed in detail. It may insert, update or delete any row. */
  private merge({ relation, withClause, sourceRelation, ...rest }: Sql.MergeStmt, outer: Scope): void {
    for (const table of this.tables(relation, 'write')) {
      const scope = this.scopeWith(withClause, outer);
      this.addSource(scope, relation, table).readAll();
      this.from(sourceRelation && [sourceRelation], undefined, scope);
      this.visit(rest, scope);
      this.addReads(scope);
      // The values are not needed, but a default may call a function that touches data.
      for (const column of table.relation.columns) this.defaultOf(column.default ?? '');
      const assigned = new Map(table.relation.columns.map(({ name }) => [name, undefined]));
      for (const kind of ['insert', 'update', 'delete'] as const)
        addChange(this, { table, kind, before: NOTHING, assigned });
    }
  }

  /** Analyses a SET list. Two increments (`n = n + 1`) commute, so an increment does not count as reading `n`. */
  private assignments(list: Sql.Node[] | undefined, scope: Scope): { assigned: Bindings; isIncrement: boolean } {
    const targets = targetsOf(list);
    const isIncrement = scope.sources.length === 1 && targets.every(addsConstant);
    if (!isIncrement) this.visit(targets, scope);
    const entries = targets.map(
      ({ name = '', val, indirection }) => [name, indirection ? undefined : scope.valuesOf(val)] as const,
    );
    return { assigned: new Map(entries), isIncrement };
  }

  /** A new scope, after analysing the queries of its WITH clause. */
  private scopeWith(clause: Sql.WithClause | undefined, outer: Scope): Scope {
    const scope = new Scope(outer.variables, outer);
    const tables = (clause?.ctes ?? []).flatMap((node) => ('CommonTableExpr' in node ? node.CommonTableExpr : []));
    if (clause?.recursive) for (const { ctename = '' } of tables) scope.commonTables.add(ctename);
    for (const { ctename = '', ctequery } of tables) {
      this.visit(ctequery, scope);
      scope.commonTables.add(ctename);
    }
    return scope;
  }

  /** Adds a source for each item of a FROM clause, and narrows the sources by the conditions of WHERE and of the joins. */
  private from(items: readonly Sql.Node[] = [], where: Sql.Node | undefined, scope: Scope): void {
    const { sources } = scope;
    // Each condition with the sources that it narrows. WHERE narrows all, including those that are added below.
    const conditions: [Sql.Node | undefined, readonly Source[]][] = [[where, sources]];
    const add = (item: Sql.Node | undefined): void => {
      if (item === undefined) return;
      if ('RangeVar' in item) return this.relation(item.RangeVar, scope);
      if ('RangeTableSample' in item) return add(item.RangeTableSample.relation);
      if (!('JoinExpr' in item)) {
        this.visit(item, scope);
        return void sources.push(new Source((Object.values(item)[0] as Sql.RangeSubselect).alias?.aliasname));
      }
      const { larg, rarg, quals, jointype, usingClause, isNatural, alias } = item.JoinExpr;
      const first = sources.length;
      add(larg);
      const firstRight = sources.length;
      add(rarg);
      this.visit(quals, scope);
      for (const name of namesOf(usingClause)) scope.read([name]);
      if (isNatural || alias) for (const source of sources.slice(first)) source.readAll();
      scope.hasOuterJoin ||= jointype !== 'JOIN_INNER';
      if (jointype === 'JOIN_INNER') conditions.push([quals, sources.slice(first)]);
      // A left join keeps every left row, so its condition narrows only the right side.
      if (jointype === 'JOIN_LEFT') conditions.push([quals, sources.slice(firstRight)]);
    };
    items.forEach(add);
    // Apply the conditions twice. In `a.id = b.a_id AND b.a_id = 7`, only the second pass learns that `a.id` is 7.
    for (const [condition, affected] of [...conditions, ...conditions]) scope.restrict(condition, affected);
  }

  /** Adds the source for a table's name. A view or a WITH query gets a source without a table. */
  private relation(range: Sql.RangeVar, scope: Scope): void {
    const isWithQuery = range.schemaname === undefined && scope.commonTables.has(range.relname ?? '');
    const count = scope.sources.length;
    for (const table of isWithQuery ? [] : this.tables(range, 'read')) {
      const { query } = table.relation;
      if (query === null) this.addSource(scope, range, table);
      else this.once([query, this.locks], () => this.visitSql(query, new Scope(NOTHING)));
    }
    // `FROM t AS x(a, b)` renames the columns, so conditions cannot be matched to them. Count the whole table as read.
    const renamed = range.alias?.colnames ? scope.sources.splice(count) : [];
    for (const { table } of renamed) if (table) this.add(touchOf(table, 'read', NOTHING));
    if (scope.sources.length === count) scope.sources.push(new Source(range.alias?.aliasname ?? range.relname));
  }

  private addSource(scope: Scope, range: Sql.RangeVar | undefined, table: Table): Source {
    const source = new Source(range?.alias?.aliasname ?? range?.relname, table);
    // A row-level security policy may read any column of the row, and other tables too.
    for (const policy of table.relation.policies) {
      source.readAll();
      this.once([table.name, policy], () => this.expressions(table, policy));
    }
    scope.sources.push(source);
    return source;
  }

  /** The tables that a name may mean. An unknown name touches anything. */
  private tables(range: Sql.RangeVar | undefined, mode: 'read' | 'write'): readonly Table[] {
    const { relname = '', schemaname } = range ?? {};
    const tables = this.schema.tablesNamed(relname, schemaname);
    const isSystem = schemaname === 'information_schema' || relname.startsWith('pg_');
    if (tables.length === 0) this.add(isSystem ? { kind: 'table', name: relname, mode } : anything(mode));
    return tables;
  }

  private addReads({ sources }: Scope): void {
    for (const { table, values, columns } of sources) if (table) this.add(touchOf(table, 'read', values, columns));
  }

  /** The values of a table's key columns in the statement's result. */
  private returnedKeys(statement: unknown, table: Table): Bindings {
    const returned = this.result?.statement === statement ? this.result?.returned : undefined;
    const keys = keyColumns(table);
    const known = new Map<string, Values>();
    for (const { name, number } of table.relation.columns) {
      const values = returned?.get(number) ?? [];
      if (keys.includes(name) && values.length > 0) known.set(name, union(values.map(fromWire)));
    }
    return known;
  }

  /** Analyses the arguments of a call, the body of each function with that name, and what a built-in of that name touches. */
  private call({ funcname, args = [], ...rest }: Sql.FuncCall, scope: Scope): void {
    const [name = '', schema] = namesOf(funcname).reverse();
    this.calls.add(name);
    this.visit([args, rest], scope);
    const given = new Map(args.map((arg, index) => [`$${index + 1}`, scope.valuesOf(arg)]));
    const {
      writingFunction,
      touches: { length },
    } = this;
    for (const routine of this.schema.routinesNamed(name, schema)) this.run(routine, given);
    // This replaces the name of any function that this one calls.
    if (this.touches.slice(length).some(changesData)) this.writingFunction = writingFunction ?? name;
    this.add(...builtInTouches(name, args, scope));
    this.sessionChanges.push(...changesOfCall(name, args, scope));
  }
}

function targetsOf(list: readonly Sql.Node[] = []): readonly Sql.ResTarget[] {
  return list.flatMap((node) => ('ResTarget' in node ? node.ResTarget : []));
}

/** The result columns that ORDER BY may use: by their name, or by position, as in `ORDER BY 2`. */
function sortedTargets({ sortClause }: Sql.SelectStmt, targets: readonly Sql.ResTarget[]): readonly Sql.ResTarget[] {
  if (JSON.stringify(sortClause ?? []).includes('"A_Const"')) return targets;
  const mentioned = new Set<unknown>();
  walk(sortClause, (_name, value) => void mentioned.add(value));
  return targets.filter(({ name }) => mentioned.has(name));
}

function valueRowsOf({ valuesLists }: Sql.SelectStmt): readonly (readonly Sql.Node[])[] | undefined {
  return valuesLists?.map((row) => ('List' in row ? (row.List.items ?? []) : []));
}

/** Whether each row of the result is a row of the query's source. */
function isPlain({ targetList, groupClause, distinctClause, havingClause }: Sql.SelectStmt): boolean {
  if (groupClause || distinctClause || havingClause) return false;
  return targetsOf(targetList).every(({ val }) => val && 'ColumnRef' in val);
}

function isStar(node: Sql.Node): boolean {
  const path =
    'ColumnRef' in node ? node.ColumnRef.fields : 'A_Indirection' in node ? node.A_Indirection.indirection : [];
  return path?.some((part) => 'A_Star' in part) === true;
}

/** Whether an assignment has the form `n = n + 1`. */
function addsConstant({ name, val, indirection }: Sql.ResTarget): boolean {
  const { name: operator, lexpr, rexpr } = val && 'A_Expr' in val ? val.A_Expr : ({} as Sql.A_Expr);
  if (indirection || !lexpr || !rexpr || !['+', '-'].includes(namesOf(operator).join())) return false;
  const isOwnColumn = 'ColumnRef' in lexpr && namesOf(lexpr.ColumnRef.fields).at(-1) === name;
  return isOwnColumn && ('A_Const' in rexpr || 'ParamRef' in rexpr);
}
