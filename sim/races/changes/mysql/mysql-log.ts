// The change log of MariaDB. It compares each table that a statement has opened for writing with its copy. The server counts its
// statements by kind, so any kind that can write something else leads to a comparison of the schema and the settings.
import { quotedName, SYSTEM_DATABASES } from '../../../database/engines/mysql-client.js';
import type { DatabaseParams } from '../../../database/params.js';
import { ServerError } from '../../../database/server/server.js';
import { uncompared, type Calls, type ChangeLog, type Row } from '../change-log.js';
import { connect, query, RESTORING, SQL_MODE } from './session.js';
import { TableCopy, type Column } from './table-copy.js';
import type { WrittenTables } from './written-tables.js';

const TABLES = `select table_schema as db, table_name as name, auto_increment as nextId from information_schema.tables
  where table_type = 'BASE TABLE' and table_schema not in (${SYSTEM_DATABASES}) order by 1, 2`;
const COLUMNS = `select table_schema as db, table_name as \`table\`, column_name as name, data_type as type, column_key = 'PRI' as isKey,
    is_generated <> 'NEVER' as isGenerated, extra like '%auto_increment%' as isSerial
  from information_schema.columns where table_schema not in (${SYSTEM_DATABASES}) order by ordinal_position`;
const TRIGGERS = `select trigger_schema as db, trigger_name as name, concat(action_timing, ' ', event_manipulation) as event,
    event_object_table as \`table\`, action_statement as body, sql_mode as mode from information_schema.triggers order by action_order`;
/** The kinds of statement that write only through the tables that they open, if at all. `SET GLOBAL` is checked by itself. */
const PLAIN_KINDS =
  'select|insert|update|delete|replace|load|show|stmt|set_option|begin|commit|rollback|savepoint|release|lock|unlock|call|do|change_db|admin|signal|resignal|get_diag|compound|empty|prepare|execute|dealloc';
const COUNTERS = `select lower(variable_name) as name, variable_value as value from information_schema.global_status
    where variable_name like 'COM\\_%' and variable_name not regexp '^COM_(${PLAIN_KINDS})' and variable_value <> '0'
  union all select 'SET GLOBAL', sum(crc32(concat(variable_name, variable_value))) from information_schema.global_variables
    where variable_name not like 'GTID%'`;
/** The parts of the schema: a view of `information_schema`, its column with the database, and the columns that count. */
const SCHEMA = [
  ['schemata', 'schema_name', 'default_collation_name'],
  ['tables', 'table_schema', 'table_name, table_type, engine, table_comment'],
  [
    'columns',
    'table_schema',
    'table_name, column_name, column_type, column_default, is_nullable, extra, collation_name, column_comment',
  ],
  ['statistics', 'table_schema', 'table_name, index_name, column_name, seq_in_index, non_unique'],
  ['table_constraints', 'table_schema', 'table_name, constraint_name'],
  ['partitions', 'table_schema', 'table_name, partition_name, partition_description'],
  ['views', 'table_schema', 'table_name, view_definition'],
  ['triggers', 'trigger_schema', 'trigger_name, action_statement'],
]
  .map(
    ([view, database, columns]) => `select sum(crc32(concat_ws(',', ${database}, ${columns}))) as digest
      from information_schema.${view} where ${database} not in (${SYSTEM_DATABASES})`,
  )
  .join(' union all ');
/** Only these columns have room for ids in a range of their own. */
const WIDE_INTEGER = /^(big)?int$/;

type Table = { db: string; name: string; nextId: number | string | null };
type Trigger = Record<'db' | 'name' | 'event' | 'table' | 'body' | 'mode', string>;

export class MysqlLog implements ChangeLog {
  private readonly copies = new Map<string, TableCopy>();
  /** By table: where its range of new ids starts. */
  private readonly firstIds = new Map<string, bigint>();
  private hasTruncated = false;
  private counters = new Map<string, string>();
  private schema = '';
  /** The names of the writes that could not be compared. None of them can be restored. */
  private readonly irreversible = new Set<string>();

  constructor(
    private readonly params: DatabaseParams,
    private readonly written: WrittenTables,
  ) {}

  *start(skippedIds: number): Calls {
    yield* connect(this.params.database);
    const columns = yield* query<Column & { db: string; table: string; isSerial: number }>(COLUMNS);
    const byTable = Map.groupBy(columns, ({ db, table }) => sqlNameOf(db, table));
    for (const [index, { db, name, nextId }] of (yield* query<Table>(TABLES)).entries()) {
      const own = byTable.get(sqlNameOf(db, name)) ?? [];
      const copy = new TableCopy(sqlNameOf(db, name), own);
      this.copies.set(db === this.params.database ? name : `${db}.${name}`, copy);
      yield* copy.start();
      // As in PostgreSQL, new ids move to a range of their own, so that equal numbers in two tables are the same id.
      const isWide = own.some(({ isSerial, type }) => isSerial && WIDE_INTEGER.test(type));
      const skipped = skippedIds + (isWide ? 10_000 * (index + 1) : 0);
      if (nextId !== null && skipped > 0) yield* this.setFirstId(sqlNameOf(db, name), BigInt(nextId) + BigInt(skipped));
    }
    // MariaDB cannot switch triggers off for a restore. A trigger that is created again goes last, so their order remains.
    for (const { db, name, event, table, body, mode } of yield* query<Trigger>(TRIGGERS))
      yield* query(`use ${quotedName(db)}; set sql_mode = '${mode}';
        create or replace trigger ${quotedName(name)} ${event} on ${quotedName(table)} for each row
        if ${RESTORING} is null then ${body.replace(/;\s*$/, '')}\n; end if; set ${SQL_MODE}`);
    // A transaction that is still open may commit later, so the tables that have a copy stay in the list.
    for (const name of this.written.writtenMs.keys()) if (!this.copies.has(name)) this.written.writtenMs.delete(name);
    this.counters = yield* readCounters();
    this.schema = JSON.stringify(yield* query(SCHEMA));
  }

  *read(): Calls<readonly Row[]> {
    const { copies, irreversible, written } = this;
    const [before, counters] = [this.counters, yield* readCounters()];
    const moved = [...counters.keys()].filter((name) => counters.get(name) !== before.get(name));
    this.counters = counters;
    const growth = (name: string): number => Number(counters.get(name) ?? 0) - Number(before.get(name) ?? 0);
    this.hasTruncated ||= moved.includes('com_truncate');
    if (moved.includes('SET GLOBAL')) irreversible.add('SET GLOBAL');
    if (growth('com_create_temporary_table') > growth('com_drop_temporary_table') + growth('com_drop_table'))
      irreversible.add('CREATE TEMPORARY TABLE');
    if (growth('com_xa_prepare') > growth('com_xa_commit') + growth('com_xa_rollback')) irreversible.add('XA PREPARE');
    if (moved.length > 0 && JSON.stringify(yield* query(SCHEMA)) !== this.schema)
      irreversible.add('information_schema');
    // A statement of a rare kind, such as DROP DATABASE, may change rows without opening their table.
    if (moved.length > 0) for (const name of copies.keys()) written.add(name);
    let rows: readonly Row[] = [];
    for (const [name, writtenMs] of written.writtenMs) {
      const changes = yield* this.changesOf(name);
      if (changes === undefined) irreversible.add(name);
      else
        rows = rows.concat(
          changes.map((row) => ({ kind: 'table', name, ...row, ...(writtenMs !== undefined && { writtenMs }) })),
        );
    }
    return [...rows, ...[...irreversible].map(uncompared)];
  }

  *undo(): Calls {
    const [name] = this.irreversible;
    if (name !== undefined) throw new ServerError(`the change of ${name} cannot be undone`);
    yield* query('begin');
    try {
      for (const table of this.written.writtenMs.keys()) yield* this.copies.get(table)?.undo() ?? [];
    } finally {
      yield* query('commit');
    }
    if (this.hasTruncated) yield* this.restoreIdRanges();
  }

  /** `TRUNCATE` restarts a table's ids at 1. Later trials would then not get the ids that a fresh boot has. */
  private *restoreIdRanges(): Calls {
    for (const { db, name, nextId } of yield* query<Table>(TABLES)) {
      const firstId = this.firstIds.get(sqlNameOf(db, name)) ?? 0n;
      if (nextId !== null && BigInt(nextId) < firstId) yield* this.setFirstId(sqlNameOf(db, name), firstId);
    }
    this.hasTruncated = false;
    this.counters = yield* readCounters();
  }

  private *setFirstId(table: string, id: bigint): Calls {
    this.firstIds.set(table, id);
    yield* query(`alter table ${table} auto_increment = ${id}`);
  }

  /** Returns undefined for a sequence, a system table, a table with history, and a table that is new, altered or locked. */
  private *changesOf(name: string): Calls<readonly Pick<Row, 'value' | 'count'>[] | undefined> {
    const copy = this.copies.get(name);
    try {
      return copy && (yield* copy.read());
    } catch (error) {
      if (!(error instanceof ServerError)) throw error;
      return undefined;
    }
  }
}

function* readCounters(): Calls<Map<string, string>> {
  return new Map((yield* query<{ name: string; value: string }>(COUNTERS)).map(({ name, value }) => [name, value]));
}

function sqlNameOf(database: string, table: string): string {
  return `${quotedName(database)}.${quotedName(table)}`;
}
