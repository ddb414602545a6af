import { isPool } from './listener.js';

type Rows = readonly unknown[] | { readonly rows: readonly unknown[] };
type Query = (text: string, values: (string | number)[]) => Rows | PromiseLike<Rows>;

/**
 * Access to PostgreSQL: a function that runs one statement with the parameters `$1`, `$2` and so on, or an object with
 * such a `query` method, like a `pg` client. It returns an array of rows, or an object with `rows`.
 */
export type Queryable = Query | { readonly query: Query };

/** A `Queryable`, or a transaction or database object of postgres.js, Knex, Kysely, Drizzle or Prisma. */
export type DatabaseClient =
  | Queryable
  | { unsafe(...args: never[]): unknown }
  | { raw(...args: never[]): unknown }
  | { executeQuery(...args: never[]): unknown }
  | { execute(...args: never[]): unknown }
  | { $queryRawUnsafe(...args: never[]): unknown };

/** Runs the outbox's SQL through the database library that the application uses. */
export interface Driver {
  /** Runs a statement that has at most one parameter, and uses it once. */
  run(text: string, values: string[]): unknown;
  /** Whether the application's object is an open transaction. Undefined if its library does not say. */
  readonly isTransaction?: boolean;
}

/** Recognises a library by its methods, so that Orrery need not import it. Undefined for any other value. */
export function driverOf(client: unknown): Driver | undefined {
  const members = Object(client) as Readonly<Record<string, unknown>>;
  const has = (...names: readonly string[]): boolean => names.every((name) => typeof members[name] === 'function');
  const call = (name: string, ...args: unknown[]): unknown =>
    (members[name] as (...args: unknown[]) => unknown)(...args);
  const isTransaction = members['isTransaction'] === true;
  // pg, TypeORM and pg-promise
  if (has('query'))
    return { run: (text, values) => call('query', text, values), ...(isPool(members) && { isTransaction: false }) };
  // postgres.js. A transaction has `savepoint` and a pool has `listen`. A reserved connection, which may have run
  // BEGIN, has neither.
  if (has('unsafe')) {
    const isPoolOrTransaction = has('savepoint') || has('listen');
    return {
      run: (text, values) => call('unsafe', text, values),
      ...(isPoolOrTransaction && { isTransaction: has('savepoint') }),
    };
  }
  // Knex
  if (has('raw', 'queryBuilder'))
    return { run: (text, values) => call('raw', text.replace('$1', '?'), values), isTransaction };
  // Kysely
  if (has('executeQuery', 'withoutPlugins'))
    return { run: (text, values) => call('executeQuery', compiledQuery(text, values)), isTransaction };
  // Drizzle
  if (has('execute', 'selectDistinctOn'))
    return { run: (text, values) => call('execute', inlined(text, values)), isTransaction: has('rollback') };
  // Prisma
  if (has('$queryRawUnsafe'))
    return { run: (text, values) => call('$queryRawUnsafe', text, ...values), isTransaction: !has('$connect') };
  return typeof client === 'function' ? { run: (text, values) => (client as Query)(text, values) } : undefined;
}

/** The result of Kysely's `CompiledQuery.raw()`. */
function compiledQuery(sql: string, parameters: readonly string[]): object {
  const query = { kind: 'RawNode', sqlFragments: [sql], parameters: [] };
  return { sql, parameters, query, queryId: { queryId: 'orrery' } };
}

/** Drizzle takes parameters only through its own `sql` tag. Base64 has no character that could end the literal. */
function inlined(text: string, [value = '']: readonly string[]): string {
  return text.replace('$1', `convert_from(decode('${Buffer.from(value).toString('base64')}', 'base64'), 'UTF8')`);
}
