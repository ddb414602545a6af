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

/** PostgreSQL's `RawParseMode`. The modes after these are assignments. */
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
  let datums: readonly Datum[] = [];
  const nameOf = (number = 0): string => {
    const { refname = '', fieldname, recparentno } = datums[number] ?? {};
    return fieldname === undefined ? refname : `${nameOf(recparentno)}.${fieldname}`;
  };
  walk(tree, (name, value) => {
    const fields = value as {
      varno?: number;
      query: string;
      parseMode?: number;
      expr?: { PLpgSQL_expr: { query: string } };
    };
    if (name === 'datums') datums = (value as Record<string, Datum>[]).flatMap(Object.values);
    if (DYNAMIC.test(name)) hasUnknownStatement = true;
    if (name === 'PLpgSQL_expr') {
      const parsed = parseSql(asStatement(fields.query, fields.parseMode));
      if (parsed === undefined) hasUnknownStatement = true;
      else statements.push(...parsed);
    }
    // A variable is assigned by `:=`, by `SELECT … INTO`, or by a loop.
    if (name === 'PLpgSQL_stmt_assign' || name === 'PLpgSQL_stmt_foreach_a') assigned.add(nameOf(fields.varno));
    if (name === 'fields') for (const { varno } of value as (typeof fields)[]) assigned.add(nameOf(varno));
    if (name === 'target' && typeof value === 'number') assigned.add(nameOf(value));
    else if (name === 'target' || name === 'var')
      for (const { refname = '' } of Object.values(value as Datum[])) assigned.add(refname);
    // A procedure can assign its arguments.
    if (name === 'PLpgSQL_stmt_call') for (const number of datums.keys()) assigned.add(nameOf(number));
    if (name === 'PLpgSQL_stmt_return' && !/^(new|null)$/i.test(fields.expr?.PLpgSQL_expr.query ?? 'new'))
      returnsOther = true;
  });
  // Local variables have a line number, and parameters have none.
  for (const { refname, lineno } of datums) if (refname !== undefined && lineno !== undefined) assigned.add(refname);
  return hasUnknownStatement ? undefined : { statements, parameters, assigned, returnsOther };
}

/** Makes an expression parsable: `a + 1` becomes `SELECT a + 1`, and `a := b` becomes `SELECT a , b`. */
function asStatement(query: string, mode = STATEMENT): string {
  if (mode === STATEMENT) return query;
  return `SELECT ${mode === EXPRESSION ? query : query.replace(/:?=/, ',')}`;
}
