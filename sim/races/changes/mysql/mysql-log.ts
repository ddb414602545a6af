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
  'select|insert|update|delete|replace|load|show|stmt|set_option|begin|commit|rollback|savepoint|release|lock|unlock|call|do|change_db|admin|signal|resignal|get_diag|compound|empty|prepare|execute|dealloc|xa_recover';
const COUNTERS = `select lower(variable_name) as name, variable_value as value from information_schema.global_status
    where variable_name regexp '^(COM_(?!${PLAIN_KINDS})|ORRERY_)' and variable_value <> '0'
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
/** The optimizer's statistics, which `DROP TABLE` and `ANALYZE TABLE` write. */
const STATISTICS = /^mysql\.(table|column|index)_stats$/;
/** Only these columns have room for ids in a range of their own. */
const WIDE_INTEGER = /^(big)?int$/;

type Table = { db: string; name: string; nextId: number | string | null };
type Trigger = Record<'db' | 'name' | 'event' | 'table' | 'body' | 'mode', string>;

export class MysqlLog implements ChangeLog {
  private readonly copies = new Map<string, TableCopy>();
  /** By table: where its range of new ids starts. */
  private readonly firstIds = new Map<string, bigint>();
  private mayHaveRestartedIds = false;
  private counters = new Map<string, string>();
  private schema = '';
  /** The names of the writes that could not be compared. None of them can be restored. */
  private readonly irreversible = new Set<string>();

  constructor(
    private readonly params: DatabaseParams,
    private readonly written: WrittenTables,
    private readonly wallMs: () => number,
  ) {}

  *start(skippedIds: number): Calls {
    yield* connect(this.params.database);
    const columns = yield* query<Column & { db: string; table: string }>(COLUMNS);
    const byTable = Map.groupBy(columns, ({ db, table }) => sqlNameOf(db, table));
    for (const [index, { db, name, nextId }] of (yield* query<Table>(TABLES)).entries()) {
      const own = byTable.get(sqlNameOf(db, name)) ?? [];
      const copy = new TableCopy(sqlNameOf(db, name), own, this.wallMs);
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
    for (const name of this.written.times.keys()) if (!this.copies.has(name)) this.written.times.delete(name);
    this.counters = yield* readCounters();
    this.schema = JSON.stringify(yield* query(SCHEMA));
  }

  *read(): Calls<readonly Row[]> {
    const { copies, irreversible, written } = this;
    const [before, counters] = [this.counters, yield* readCounters()];
    const moved = [...counters.keys()].filter((name) => counters.get(name) !== before.get(name));
    this.counters = counters;
    this.mayHaveRestartedIds ||= moved.length > 0;
    if (moved.includes('SET GLOBAL')) irreversible.add('SET GLOBAL');
    if (counters.has('orrery_temporary_sessions')) irreversible.add('CREATE TEMPORARY TABLE');
    if (moved.includes('com_xa_prepare') && (yield* query('xa recover')).length > 0) irreversible.add('XA PREPARE');
    if (moved.length > 0 && JSON.stringify(yield* query(SCHEMA)) !== this.schema)
      irreversible.add('information_schema');
    // A statement of a rare kind, such as DROP DATABASE, may change rows without opening their table.
    if (moved.length > 0) for (const name of copies.keys()) written.add(name);
    const restarted = new Set(yield* this.restartedTables());
    let rows: readonly Row[] = [];
    for (const [name, times] of written.times) {
      if (STATISTICS.test(name)) continue;
      const copy = copies.get(name);
      // There is no copy of a sequence, a system table, a table with history or a new table.
      if (copy === undefined || !(yield* copy.tryToRead(times))) irreversible.add(name);
      else rows = rows.concat(copy.changes(name, restarted.has(copy.sqlName)));
    }
    return [...rows, ...[...irreversible].map(uncompared)];
  }

  /** A row has no time of its own. It gets the time of its table's last write before the sample that first sees it. */
  *sample(): Calls {
    yield* query('set lock_wait_timeout = 0');
    for (const [name, times] of this.written.times) {
      const copy = this.copies.get(name);
      if (!copy?.isBehind(times)) continue;
      // A large or locked table is left for the next sample.
      if (!(copy.isSampleDue && (yield* copy.tryToRead(times)))) this.written.onWrite?.();
    }
    yield* query('set lock_wait_timeout = 1');
  }

  *undo(): Calls {
    const [name] = this.irreversible;
    if (name !== undefined) throw new ServerError(`the change of ${name} cannot be undone`);
    yield* query('begin');
    try {
      for (const table of this.written.times.keys()) yield* this.copies.get(table)?.undo() ?? [];
    } finally {
      yield* query('commit');
    }
    if (!this.mayHaveRestartedIds) return;
    // Otherwise later trials would not get the ids that a fresh boot has.
    for (const table of yield* this.restartedTables()) yield* this.setFirstId(table, this.firstIds.get(table) ?? 0n);
    this.mayHaveRestartedIds = false;
    this.counters = yield* readCounters();
  }

  /** The tables whose new ids have left their range, because `TRUNCATE` or `ALTER TABLE` has restarted them. */
  private *restartedTables(): Calls<readonly string[]> {
    return (this.mayHaveRestartedIds ? yield* query<Table>(TABLES) : []).flatMap(({ db, name, nextId }) => {
      const table = sqlNameOf(db, name);
      return nextId !== null && BigInt(nextId) < (this.firstIds.get(table) ?? 0n) ? table : [];
    });
  }

  private *setFirstId(table: string, id: bigint): Calls {
    this.firstIds.set(table, id);
    yield* query(`alter table ${table} auto_increment = ${id}`);
  }
}

function* readCounters(): Calls<Map<string, string>> {
  return new Map((yield* query<{ name: string; value: string }>(COUNTERS)).map(({ name, value }) => [name, value]));
}

function sqlNameOf(database: string, table: string): string {
  return `${quotedName(database)}.${quotedName(table)}`;
}
