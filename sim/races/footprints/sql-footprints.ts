// Finds what an SQL statement reads and writes. For example, `UPDATE items SET n = 0 WHERE id = 7` writes the column `n` in
// the rows of `items` whose `id` is 7. `SqlAnalysis` works that out. This file adds what depends on the session.
// A statement that cannot be analysed may write anything.
import type { Node } from 'libpg-query';
import type { SessionChange, Touch } from '../access/access.js';
import type { Call } from '../access/call.js';
import { distinct, type Footprint } from '../access/transactions.js';
import type { SqlCommand } from '../access/wire/exchange.js';
import { Schema, type Catalog } from './catalog.js';
import { SqlAnalysis, type Result } from './sql-analysis.js';
import { AMBIENT_SETTINGS, setting } from './sql-built-ins.js';
import { anything } from './sql-changes.js';
import { parseSql, walk } from './sql-parser.js';
import { fromWire, Scope } from './sql-scope.js';
import { unknownChanges } from './sql-session.js';

const CONTROLS = new Map<string | undefined, Footprint['control']>([
  ['TRANS_STMT_BEGIN', 'begin'],
  ['TRANS_STMT_START', 'begin'],
  ['TRANS_STMT_COMMIT', 'commit'],
  ['TRANS_STMT_ROLLBACK', 'rollback'],
]);
/** These functions use a generator that each session seeds once, when it starts. */
const RANDOM_FUNCTIONS = ['random', 'random_normal', 'array_shuffle', 'array_sample'];
const EMPTY_CATALOG: Catalog = { database: '', isolation: '', relations: [], routines: [] };
/** At these isolation levels, a whole transaction reads from one snapshot. */
const SNAPSHOT_ISOLATION = /serializable|repeatable/i;

export class SqlFootprints {
  private readonly schemas = new WeakMap<Catalog, Schema>();
  /** The isolation levels that sessions have made their default. */
  private readonly defaultIsolations = new WeakMap<Call['connection'], string>();
  /** The `AMBIENT_SETTINGS` that any session has changed. From then on, each statement on a table reads them. */
  private readonly usedSettings = new Set<string>();

  /** Call this in the order of sending. `catalog` is undefined if the server's schema could not be read. */
  of(command: SqlCommand, call: Call, catalog = EMPTY_CATALOG): Footprint {
    const statements = parseSql(command.sql);
    if (statements === undefined) return { touches: [anything('write')], sessionChanges: unknownChanges([]) };
    const scope = new Scope(new Map(command.parameters.map((value, index) => [`$${index + 1}`, fromWire(value)])));
    const analysis = this.analyse(statements, command, call, catalog, scope);
    const last = statements.at(-1);
    const control = last && 'TransactionStmt' in last ? CONTROLS.get(last.TransactionStmt.kind) : undefined;
    // Unless a statement has chosen a level, it comes from the server's settings or the options of the login.
    const isolation = this.trackIsolation(statements, call) ?? [catalog.isolation, ...command.login.values()].join();
    for (const { kind, name } of analysis.touches)
      if (kind === 'setting' && AMBIENT_SETTINGS.includes(name)) this.usedSettings.add(name);
    return {
      touches: distinct(this.withSettings(analysis.touches)),
      ...(control && { control }),
      ...(analysis.queue !== undefined && { queue: analysis.queue }),
      ...(RANDOM_FUNCTIONS.some((name) => analysis.calls.has(name)) && { isRandom: true }),
      ...(analysis.writingFunction !== undefined && { writingFunction: analysis.writingFunction }),
      sessionChanges: sessionChangesOf(analysis, command),
      lacksLock: lacksAdvisoryLock([...analysis.calls], command),
      hasSnapshot: SNAPSHOT_ISOLATION.test(isolation),
      isCheckedAtCommit: analysis.isCheckedAtCommit || /serializable/i.test(isolation),
    };
  }

  /** A statement for another database than the catalog's, or one that is nested too deeply, may write anything. */
  private analyse(
    statements: readonly Node[],
    command: SqlCommand,
    call: Call,
    catalog: Catalog,
    scope: Scope,
  ): SqlAnalysis {
    const schema = this.schemas.get(catalog) ?? new Schema(catalog);
    this.schemas.set(catalog, schema);
    const analysis = new SqlAnalysis(schema, resultOf(statements, command, call));
    const { login } = command;
    // The catalog describes only one database of the server.
    const isSchemaKnown = (login.get('database') ?? login.get('user')) === catalog.database;
    if (!isSchemaKnown && !statements.every(isAboutSession)) {
      analysis.add(anything('write'));
      return analysis;
    }
    try {
      analysis.visit(statements, scope);
    } catch (error) {
      // The tree is too deep for the stack.
      if (!(error instanceof RangeError)) throw error;
      analysis.add(anything('write'));
    }
    return analysis;
  }

  /** Adds a read of each of the `usedSettings`, if the statement uses a table. */
  private withSettings(touches: readonly Touch[]): readonly Touch[] {
    const usesTable = touches.some(({ kind }) => kind === 'table');
    return usesTable ? [...touches, ...setting('read', [...this.usedSettings])] : touches;
  }

  /** Returns the snapshot isolation level that these statements choose, or else their session's default. Records a new default. */
  private trackIsolation(statements: readonly Node[], { connection }: Call): string | undefined {
    let level = this.defaultIsolations.get(connection);
    let setsDefault = false;
    walk(statements.filter(isAboutSession), (_name, value) => {
      setsDefault ||= value === 'SESSION CHARACTERISTICS' || value === 'default_transaction_isolation';
      if (typeof value === 'string' && SNAPSHOT_ISOLATION.test(value)) level = value;
    });
    if (setsDefault && level !== undefined) this.defaultIsolations.set(connection, level);
    return level;
  }
}

function sessionChangesOf(
  { touches, sessionChanges }: SqlAnalysis,
  { sql, parameters }: SqlCommand,
): readonly SessionChange[] {
  if (!touches.some(({ kind, mode }) => kind === 'anything' && mode === 'write')) return sessionChanges;
  const names = parameters.flatMap((value) => fromWire(value) ?? []).filter((value) => /^[\w.]+$/.test(value));
  return [...sessionChanges, ...unknownChanges([sql, ...names])];
}

/** Whether it is `BEGIN`, `COMMIT`, `SET` or the like, which name no table. */
function isAboutSession(statement: Node): boolean {
  return 'TransactionStmt' in statement || 'VariableSetStmt' in statement;
}

/** The result of the last statement. Undefined if it failed or got no reply. */
function resultOf(statements: readonly Node[], { returned }: SqlCommand, { exchange, wait }: Call): Result | undefined {
  const { reply } = exchange;
  if (reply === undefined || reply.errorCode) return undefined;
  // After a wait, a statement has also locked rows that no longer matched.
  const isEmpty = wait === undefined && reply.isEmpty === true;
  return { statement: Object.values(statements.at(-1) ?? {})[0], isEmpty, returned };
}

/** Whether the statement released an advisory lock, or tried to take one and got false. */
function lacksAdvisoryLock(functions: readonly string[], { returned }: SqlCommand): boolean {
  // A computed column has the number 0.
  const wasRefused = functions.some((name) => name.startsWith('pg_try_')) && returned?.get(0)?.join() === 'f';
  return wasRefused || functions.some((name) => name.startsWith('pg_advisory_unlock'));
}
