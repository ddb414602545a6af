// Finds the statements inside functions, procedures and `DO` blocks. All branches count.
import type { CreateFunctionStmt, DefElem, FunctionParameter, Node } from 'libpg-query';
import { required } from '../../../runtime/assert.js';
import { firstOf } from '../../../runtime/collections/lists.js';
import type { Routine } from './catalog.js';
import { parsePlpgsql, parseSql, walk } from './sql-parser.js';
import type { Bindings } from './sql-scope.js';

export interface Body {
  readonly statements: readonly Node[];
  readonly parameters: readonly FunctionParameter[];
  /** The local variables, and the parameters and fields that do not keep their value. */
  readonly assigned: ReadonlySet<string>;
  /** Whether a trigger may return another row in the place of `NEW`. */
  readonly returnsOther?: boolean;
}

/** A variable of PL/pgSQL, or a field of one. Statements refer to it by its index. */
interface Datum {
  readonly refname?: string;
  readonly fieldname?: string;
  readonly recparentno?: number;
  readonly lineno?: number;
}

/** Two values of PostgreSQL's `RawParseMode`. Any higher mode is an assignment. */
const STATEMENT = 0;
const EXPRESSION = 2;
/** The nodes of `EXECUTE`, whose statement is only known at run time. */
const DYNAMIC = /^(PLpgSQL_stmt_dyn|dynquery$)/;

/** Returns undefined if the statements cannot be known. */
export function bodyOf({ language, definition }: Pick<Routine, 'language' | 'definition'>): Body | undefined {
  const [node] = parseSql(definition) ?? [];
  const header: CreateFunctionStmt = node && 'CreateFunctionStmt' in node ? node.CreateFunctionStmt : {};
  const parameters = (header.parameters ?? []).flatMap((each) =>
    'FunctionParameter' in each ? each.FunctionParameter : [],
  );
  if (language === 'plpgsql') return plpgsqlBody(definition, parameters);
  if (language !== 'sql' || node === undefined) return undefined;
  const statements = header.sql_body
    ? [header.sql_body]
    : parseSql(required(optionOf(header.options, 'as'), 'the body of a function'));
  return statements && { statements, parameters, assigned: new Set() };
}

/** The known values of a body's variables. `given` has those of the call's arguments, such as `$1`, or a trigger's `new.id`. */
export function variablesIn({ parameters, assigned }: Body, given: Bindings): Bindings {
  // A variable keeps its given value only if the body never assigns to it. Assigning to `new` also voids `new.id`.
  const variables = new Map([...given].filter(([name]) => !assigned.has(firstOf(name.split('.')))));
  // A parameter is known by name and as `$n`. From the first OUT or VARIADIC one on, positions may not match the call's.
  let isPositional = true;
  for (const [index, { name = '', mode }] of parameters.entries()) {
    isPositional &&= mode === 'FUNC_PARAM_DEFAULT' || mode === 'FUNC_PARAM_IN';
    const values = isPositional && !assigned.has(name) ? variables.get(`$${index + 1}`) : undefined;
    variables.set(name, values).set(`$${index + 1}`, values);
  }
  for (const name of assigned) variables.set(name, undefined);
  return variables;
}

/** The string that an option of a statement is set to. */
export function optionOf(options: readonly Node[] | undefined, wanted: string): string | undefined {
  let found: string | undefined;
  walk(options, (name, value) => {
    if (name === 'sval' && typeof value === 'string') found = value;
    return name === 'DefElem' && (value as DefElem).defname !== wanted;
  });
  return found;
}

/** The parser's tree has no types. Each node is a field whose name gives its kind, as in `{ PLpgSQL_expr: { query } }`. */
function plpgsqlBody(definition: string, parameters: Body['parameters']): Body | undefined {
  const tree = parsePlpgsql(definition);
  if (tree === undefined) return undefined;
  const statements: Node[] = [];
  let hasUnknownStatement = false;
  const assigned = new Set<string>();
  let returnsOther = false;
  // A function's variables come before its statements in the tree.
  let datums: readonly Datum[] = [];
  walk(tree, (kind, node) => {
    if (kind === 'datums') datums = (node as Record<string, Datum>[]).flatMap(Object.values);
    if (DYNAMIC.test(kind)) hasUnknownStatement = true;
    if (kind === 'PLpgSQL_expr') {
      const { query, parseMode } = node as { query: string; parseMode?: number };
      const parsed = parseSql(asStatement(query, parseMode));
      if (parsed === undefined) hasUnknownStatement = true;
      else statements.push(...parsed);
    }
    for (const name of variablesAssignedBy(kind, node, datums)) assigned.add(name);
    if (kind === 'PLpgSQL_stmt_return' && !/^(new|null)$/i.test(returnedText(node, datums))) returnsOther = true;
  });
  // Local variables have a line number, and parameters have none.
  for (const { refname, lineno } of datums) if (refname !== undefined && lineno !== undefined) assigned.add(refname);
  return hasUnknownStatement ? undefined : { statements, parameters, assigned, returnsOther };
}

/** A node names a variable by its index in `datums`, or contains the variable's own node. */
function variablesAssignedBy(kind: string, node: unknown, datums: readonly Datum[]): readonly string[] {
  type Reference = { readonly varno?: number };
  const contained = (): readonly string[] =>
    Object.values(node as Record<string, Datum>).map(({ refname = '' }) => refname);
  switch (kind) {
    // `a := 1`, and `FOREACH a IN ARRAY …`
    case 'PLpgSQL_stmt_assign':
    case 'PLpgSQL_stmt_foreach_a':
      return [variableName(datums, (node as Reference).varno)];
    // The list in `SELECT … INTO a, b`
    case 'fields':
      return (node as readonly Reference[]).map(({ varno }) => variableName(datums, varno));
    // `GET DIAGNOSTICS a = ROW_COUNT` has an index, and `SELECT … INTO record` has a node.
    case 'target':
      return typeof node === 'number' ? [variableName(datums, node)] : contained();
    // `FOR a IN …`
    case 'var':
      return contained();
    // A procedure can assign any of its arguments.
    case 'PLpgSQL_stmt_call':
      return datums.map((_, index) => variableName(datums, index));
    default:
      return [];
  }
}

/** `RETURN a + 1` has an expression, and `RETURN old` has the index of a variable. */
function returnedText(node: unknown, datums: readonly Datum[]): string {
  const { expr, retvarno } = node as { expr?: { PLpgSQL_expr: { query: string } }; retvarno?: number };
  return expr?.PLpgSQL_expr.query ?? variableName(datums, retvarno);
}

/** A name such as `total`, or `new.total` for a record's field. The parser omits an index that is 0. */
function variableName(datums: readonly Datum[], index = 0): string {
  const { refname = '', fieldname, recparentno } = datums[index] ?? {};
  return fieldname === undefined ? refname : `${variableName(datums, recparentno)}.${fieldname}`;
}

/** Makes an expression parsable: `a + 1` becomes `SELECT a + 1`, and `a := b` becomes `SELECT a , b`. */
function asStatement(query: string, mode = STATEMENT): string {
  if (mode === STATEMENT) return query;
  return `SELECT ${mode === EXPRESSION ? query : query.replace(/:?=/, ',')}`;
}
