// Finds what a MySQL statement reads and writes, by table. The server itself has reported the tables that it opened, including
// those of views, triggers and routines. The statement's words only refine how it used them, and add its named locks.
import { groupBy } from '../../../runtime/collections/lists.js';
import { isDeadlock, type SessionChange, type Touch } from '../access/access.js';
import type { Call } from '../access/call.js';
import type { TableUse } from '../access/records.js';
import { distinct, type Footprint } from '../access/transactions.js';
import { utf8, type MysqlCommand } from '../access/wire/exchange.js';
import { MYSQL_STRING, MYSQL_TEXT } from '../access/wire/sql-text.js';
import { anything } from './sql-changes.js';

const nameOf = (database: string, table: string): string =>
  `if(${database} = database(), ${table}, concat(${database}, '.', ${table}))`;

export const MYSQL_CATALOG_QUERY = `select 'parent' as kind, ${nameOf('constraint_schema', 'table_name')} as name,
    ${nameOf('unique_constraint_schema', 'referenced_table_name')} as text from information_schema.referential_constraints
  union all select 'trigger', ${nameOf('event_object_schema', 'event_object_table')}, action_statement from information_schema.triggers
  union all select 'routine', lower(routine_name), routine_definition from information_schema.routines`;

/** A table's `parent` is the table that one of its foreign keys refers to. For the other kinds, `text` is the body. */
export type MysqlCatalog = readonly {
  readonly kind: 'parent' | 'trigger' | 'routine';
  readonly name: string;
  readonly text: string;
}[];

const [REPEATABLE_READ, SERIALIZABLE] = [2, 3];
const SQL_LENGTH_MAX = 1_000_000;
const STRINGS = new RegExp(MYSQL_STRING, 'g');
/** These use only the tables that the server reports. Any other statement, such as `ALTER TABLE`, may write anything. */
const KNOWN =
  /^[( ]*(select|with|values|insert|replace|update|delete|load|call|do|set(?! global| @@global)|show|use|begin|start|commit|rollback|savepoint|release|lock|unlock|explain|desc)/;
const USES_NO_TABLE = /^(begin$|start|commit|rollback|savepoint|release|unlock|use|set(?! global| @@global|.*\())/;
const ASSIGNED = /(?:\bset|\bupdate|,) ?(?:[\p{L}\w$]+\.)*([\p{L}\w$]+) ?:?=/giu;
const LOCK_CALL = new RegExp(
  String.raw`${MYSQL_STRING.source}|\b(get_lock|release_lock|release_all_locks|is_free_lock|is_used_lock) ?\( ?(?:('[^'\\]*'|\?) ?[,)])?|\?`,
  'gi',
);

export class MysqlFootprints {
  private readonly catalogs = new WeakMap<MysqlCatalog, ReadonlyMap<string, MysqlCatalog>>();
  /** The tables of each shape, for a statement that the server never ran. */
  private readonly lastTables = new Map<string, readonly TableUse[]>();
  /** After `LOCK TABLES`, the server reports nothing more about these. */
  private readonly lockedTables = new WeakMap<Call['connection'], readonly TableUse[]>();

  /** Call this in the order of sending. `catalog` is undefined if the server's schema could not be read. */
  of(command: MysqlCommand, call: Call, catalog: MysqlCatalog | undefined): Footprint {
    const { reply, isInTransaction } = call.exchange;
    const sql = MYSQL_TEXT.compact(command.sql.replace(/\/\*M?!\d*([^]*?)\*\//g, '$1'), SQL_LENGTH_MAX);
    const words = wordsOf(sql).toLowerCase();
    const tables = this.tablesOf(words, command, call);
    const common = { ...controlOf(words, call), ...(call.wait === undefined && { commitsAtStart: true as const }) };
    const parts = words.split(/; ?/).filter((one) => one !== '');
    const isKnown = parts.every((one) => KNOWN.test(one));
    if (tables === undefined || catalog === undefined || !isKnown || sql.length === SQL_LENGTH_MAX)
      return {
        ...common,
        touches: parts.length > 0 && parts.every((one) => USES_NO_TABLE.test(one)) ? [] : [anything('write')],
        sessionChanges: [{ kind: 'unknown' }],
      };
    const entries = this.catalogs.get(catalog) ?? groupBy(catalog, ({ kind, name }) => `${kind} ${name}`);
    this.catalogs.set(catalog, entries);
    const textsOf = (kind: string, name: string): string[] =>
      entries.get(`${kind} ${name}`)?.map(({ text }) => text) ?? [];

    // The bodies of the triggers and routines that it may run. The set grows while it is read.
    const written = tables.filter(({ mode }) => mode !== 'read');
    const routinesIn = (text: string): string[] =>
      (text.toLowerCase().match(/[\p{L}\w$]+/gu) ?? []).flatMap((word) => textsOf('routine', word));
    const isQuery = /^[( ]*(select|with)\b/.test(words) && !/; ?\S/.test(words) && routinesIn(words).length === 0;
    const bodies = new Set([
      ...routinesIn(words),
      ...(isQuery ? [] : written.flatMap(({ name }) => textsOf('trigger', name))),
    ]);
    for (const body of bodies) for (const inner of routinesIn(body)) bodies.add(inner);
    const code = [sql, ...[...bodies].map((body) => MYSQL_TEXT.compact(body, SQL_LENGTH_MAX))].join('; ');

    const isLocking = !isQuery || / (lock in share mode|for share|for update)\b/.test(words);
    const touches = tables.flatMap(({ name, mode, isolation }): readonly Touch[] => {
      const touch = (how: Touch['mode'], table = name): Touch => ({ kind: 'table', name: table, mode: how });
      if (mode === 'define') return [anything('write')];
      if (mode === 'read')
        return [
          touch('read'),
          ...(isLocking || (isolation === SERIALIZABLE && isInTransaction) ? [touch('share')] : []),
        ];
      if (isQuery && isLocking) return [touch('read'), touch('lock')];
      // InnoDB checks a foreign key with a shared lock on the parent's row.
      const parents = textsOf('parent', name).map((parent) => touch('share', parent));
      return [...writesOf(touch, bodies.size > 0 || /; ?\S/.test(words) ? '' : words, wordsOf(code)), ...parents];
    });
    const locks = locksIn(code, command);
    const usesSnapshot = !isLocking && tables.some(({ isolation }) => isolation === REPEATABLE_READ);
    return {
      ...common,
      touches: distinct([...touches, ...locks.map(({ touch }) => touch)]),
      ...(((usesSnapshot && isInTransaction) || words.includes('consistent snapshot')) && { readsSnapshot: true }),
      ...(/\brand ?\(/i.test(code) && { isRandom: true }),
      ...(words.includes(' skip locked') && written[0] && { queue: written[0].name }),
      sessionChanges: [...locks.flatMap(({ change }) => change ?? []), ...settingsIn(words, bodies)],
      lacksLock:
        locks.some(({ change }) => change?.kind === 'unlock') ||
        (locks.length > 0 && (command.firstValue === '0' || !reply)),
    };
  }

  /** Returns undefined if they are unknown, because the server has not run a statement of this shape. */
  private tablesOf(
    words: string,
    { shape }: MysqlCommand,
    { tables, exchange, connection }: Call,
  ): readonly TableUse[] | undefined {
    if (/\bunlock tables?\b|^(begin|start)\b/.test(words)) {
      const released = this.lockedTables.get(connection) ?? [];
      this.lockedTables.delete(connection);
      return [...tables, ...released];
    }
    if (/\block tables?\b/.test(words)) this.lockedTables.set(connection, tables);
    if (USES_NO_TABLE.test(words) && !words.includes(';')) return tables;
    if (exchange.reply === undefined && tables.length === 0) return this.lastTables.get(shape);
    this.lastTables.set(shape, tables);
    return [...tables, ...(this.lockedTables.get(connection) ?? [])];
  }
}

/** The statement without its strings, and without the quotes of its names. */
function wordsOf(sql: string): string {
  return sql.replaceAll(STRINGS, "''").replaceAll('`', '').replace(/ ?;$/, '');
}

function controlOf(words: string, { exchange }: Call): Pick<Footprint, 'control'> {
  if (isDeadlock(exchange.reply) || /^rollback\b(?!.* to )/.test(words)) return { control: 'rollback' };
  if (/^(begin( work)?$|start transaction)/.test(words)) return { control: 'begin' };
  return words.startsWith('commit') ? { control: 'commit' } : {};
}

/**
 * @param words The statement, or nothing if other statements run with it.
 * @param code All statements that may run.
 */
function writesOf(touch: (mode: Touch['mode']) => Touch, words: string, code: string): readonly Touch[] {
  // A new row may meet another one in a unique key.
  if (/^insert\b(?!.* on duplicate key )/.test(words)) return [touch('insert'), touch('share')];
  const removes = [touch('read'), touch('write')];
  if (words.startsWith('delete')) return removes;
  const update = {
    ...touch('write'),
    columns: [...new Set(Array.from(code.matchAll(ASSIGNED), ([, name = '']) => name))],
  };
  return words.startsWith('update') ? [touch('read'), update] : [...removes, update, touch('insert')];
}

/** The calls of `GET_LOCK` and its relatives. A name that is neither a literal nor a parameter stands for all names. */
function locksIn(code: string, { parameters }: MysqlCommand): readonly { touch: Touch; change?: SessionChange }[] {
  let index = 0;
  return [...code.matchAll(LOCK_CALL)].flatMap(([token, call, argument]) => {
    const parameter = token === '?' || argument === '?' ? parameters[index++] : undefined;
    if (call === undefined) return [];
    const name = argument === '?' ? parameter && utf8(parameter) : argument?.slice(1, -1);
    const touch: Touch = { kind: 'lock', mode: 'lock', ...(name ? { name } : { name: '', isPrefix: true }) };
    return /^is/i.test(call) ? { touch } : { touch, change: { kind: /^get/i.test(call) ? 'lock' : 'unlock' } };
  });
}

/** What a statement may leave in its session. The server is asked for the values later. */
function settingsIn(words: string, bodies: ReadonlySet<string>): readonly SessionChange[] {
  const names = words.split(/; ?/).flatMap((one) => {
    if (one.startsWith('use ')) return ['USE'];
    if (/^lock tables?\b/.test(one)) return ['LOCK TABLES'];
    if (/^set (session|local) transaction\b/.test(one)) return ['SET tx_isolation', 'SET tx_read_only'];
    const assigned = one.startsWith('set ') ? one.matchAll(/(@?\w+) ?:?=/g) : [];
    return Array.from(
      assigned,
      ([whole, name = '']) =>
        `SET ${(one.includes(`@${whole}`) ? name.replace('@', '') : name).replace(/^transaction_/, 'tx_')}`,
    );
  });
  const isHidden = [...bodies].some((body) => /\bset\s+(@|session\b)/i.test(body));
  return [
    ...names.map((name) => ({ kind: 'set', name }) as const),
    ...(isHidden ? [{ kind: 'unknown' } as const] : []),
  ];
}
