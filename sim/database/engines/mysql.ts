import { Buffer } from 'node:buffer';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { types } from 'node:util';
import { packetAt, ReplyReader } from '../../races/access/wire/mysql-packets.js';
import { MARIADB_LIBRARY } from '../server/native-build.js';
import { ServerUnavailable } from '../server/server.js';
import { DATA_PATH, type Channel, type Engine, type SqlEngine } from './engine.js';
import { MysqlClient, quotedName } from './mysql-client.js';
import { GREETING, MysqlWire, withStableHandshake } from './mysql-wire.js';

/** With the prefix `loose`, a version that lacks a setting ignores it. */
const DEFAULTS = {
  // Since 11.6, MariaDB would refuse a lost update that Oracle's MySQL allows.
  loose_innodb_snapshot_isolation: 'OFF',
  character_set_server: 'utf8mb4',
  // These make a server quick to start and quiet when idle. None changes what a transaction sees.
  innodb_buffer_pool_size: '16M',
  innodb_log_buffer_size: '2M',
  innodb_buffer_pool_load_at_startup: 'OFF',
  innodb_buffer_pool_dump_at_shutdown: 'OFF',
  innodb_doublewrite: 'OFF',
  innodb_flush_neighbors: 0,
  innodb_purge_threads: 1,
  innodb_read_io_threads: 1,
  innodb_write_io_threads: 2,
  key_buffer_size: '64K',
  aria_pagecache_buffer_size: '1M',
  table_open_cache: 300,
  table_open_cache_instances: 1,
  log_warnings: 0,
};

const FIXED = {
  datadir: DATA_PATH,
  tmpdir: DATA_PATH,
  socket: `${DATA_PATH}/socket`,
  // No file is within this folder.
  secure_file_priv: '/dev/null',
  skip_networking: 'ON',
  skip_grant_tables: 'ON',
  stack_trace: 'OFF',
  open_files_limit: 1024,
  // The supervisor relies on a new thread for each connection.
  thread_cache_size: 0,
  thread_handling: 'one-thread-per-connection',
  // A cached result opens no table.
  query_cache_type: 'OFF',
  query_cache_size: 0,
  // INSERT DELAYED would write from a thread that belongs to no session.
  max_delayed_threads: 0,
  plugin_load: 'orrery;metadata_lock_info',
  orrery: 'FORCE',
  innodb_use_native_aio: 'OFF',
  innodb_flush_method: 'fsync',
  innodb_log_file_size: '4M',
  innodb_data_file_path: 'ibdata1:4M:autoextend',
  innodb_temp_data_file_path: 'ibtmp1:3M:autoextend',
  innodb_autoextend_increment: 1,
  innodb_undo_tablespaces: 0,
  loose_innodb_log_file_buffering: 'ON',
  loose_innodb_log_file_mmap: 'OFF',
  loose_ssl: 'OFF',
};

const RESERVED = String.raw`port|user|chroot|bind_address|event_scheduler|log_bin\w*(?<!creators)|log_error|(ssl|plugin|wsrep|relay|thread_pool)\w*|\w+(dir|_file|_path)`;
const UNKNOWN_DATABASE = 1049;
const SYSTEM_TABLES = ['mysql/mysql', 'mariadb/mysql', 'mariadb/mariadb', 'mysql/mariadb', 'mysql', 'mariadb'];

const sql: SqlEngine = {
  createDatabase: (channel, { database }) =>
    void new MysqlClient(channel, '').query(`create database if not exists ${quotedName(database)}`),
  commandVariables: ({ user, database }, host, port) => ({
    ...{ MYSQL_HOST: host, MYSQL_TCP_PORT: String(port), MYSQL_PORT: String(port) },
    ...{ MYSQL_USER: user, MYSQL_DATABASE: database },
  }),
  sessionIdIn(bytes) {
    const id = GREETING.exec(bytes)?.[2];
    return id === undefined ? undefined : Buffer.from(id, 'latin1').readUInt32LE();
  },
  lockHoldersQuery: `select waiter.trx_mysql_thread_id as pid, holder.trx_mysql_thread_id as holder
      from information_schema.innodb_lock_waits
      join information_schema.innodb_trx waiter on waiter.trx_id = requesting_trx_id
      join information_schema.innodb_trx holder on holder.trx_id = blocking_trx_id
    union select id, thread_id from information_schema.processlist join information_schema.metadata_lock_info on thread_id <> id
      where state = 'User lock' and lock_type = 'User lock' or state like '%metadata lock' and table_name <> '' and instr(info, table_name)
    order by 1, 2`,
  endsReply: (bytes) =>
    !GREETING.test(bytes) && !(bytes.charCodeAt(4) === 0 && new ReplyReader(bytes, 0).readResults().isCutOff),
  mayChangeSchema: (_bytes, statement = '') => /^(CREATE|ALTER|DROP)/.test(statement),
  wire: () => new MysqlWire(),
};

export const mysqlEngine: Engine = {
  name: 'MariaDB',
  variable: 'ORRERY_MYSQL',
  packageName: 'mariadb-server',
  isInConda: false,
  programNames: ['mariadbd', 'mysqld'],
  oldestMajor: 10,
  library: MARIADB_LIBRARY,
  sql,
  usualFolders: () => ['/usr/sbin', '/usr/libexec'],
  reservedSettings: new RegExp(
    `^(loose_|skip_|disable_|enable_)*(${Object.keys(FIXED)
      .join('|')
      .replace(/loose_|skip_/g, '')}|${RESERVED})$`,
  ),
  keepAliveSetting: 'tcp_keepalive_time',
  socket: 'socket',
  logPattern: '*/data/ib_logfile0',
  exampleQuery: "query('db', 'select * from accounts where id = ?', [1])",
  bootstrap,
  commandLine: (settings, { binary }) => [
    '--no-defaults',
    `--basedir=${baseOf(binary)}`,
    ...Object.entries({ ...DEFAULTS, ...settings, ...FIXED }).map(([name, value]) => `--${name}=${value}`),
  ],
  connect: (channel, { database }) => new MysqlClient(channel, database),
  refusesLogin: (reply, statement) =>
    statement === undefined && packetAt(reply, 0)?.seek(1).integer(2) === UNKNOWN_DATABASE,
  loginAdvice: ({ database }) => `mysql() has the database "${database}"`,
  encodeParameter,
  probedTable: 'func',
  probe(client) {
    client.query('do sleep(10); delete from func', []);
    const query = 'select unix_timestamp(now(6)) as now, rand(), uuid(), uuid_short()';
    const [{ now, ...randoms }] = client.query(query, []) as [{ now: number | string }];
    return { wallSeconds: Number(now), randoms: Object.values(randoms) };
  },
  filterOutput: withStableHandshake,
  maySkipTimers: () => false,
  waitsForTimers: () => true,
};

function baseOf(binary: string): string {
  return dirname(dirname(realpathSync(binary)));
}

/** Does the work of `mariadb-install-db`, but in lockstep, so that every machine gets the same files. */
function bootstrap(channel: Channel, binary: string): void {
  const share = join(baseOf(binary), 'share');
  const script = SYSTEM_TABLES.map((name) => join(share, `${name}_system_tables.sql`)).find(existsSync);
  if (script === undefined)
    throw new ServerUnavailable(`${share} lacks MariaDB's mysql_system_tables.sql; install the whole package`);
  new MysqlClient(channel, '').query(`create database mysql; use mysql; ${readFileSync(script, 'utf8')}`);
}

/** Returns an SQL literal. */
function encodeParameter(value: unknown): string {
  if (value === null || value === undefined) return 'NULL';
  if (['number', 'bigint', 'boolean'].includes(typeof value)) return String(value as number);
  if (types.isUint8Array(value)) return `x'${Buffer.from(value).toString('hex')}'`;
  if (Array.isArray(value)) return value.map(encodeParameter).join();
  if (types.isDate(value)) return `'${value.toISOString().slice(0, -1)}'`;
  return `_utf8mb4 x'${Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)).toString('hex')}'`;
}
