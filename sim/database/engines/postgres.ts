import { Buffer } from 'node:buffer';
import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { types } from 'node:util';
import { serverUser } from '../server/folders.js';
import { LIBRARY } from '../server/native-build.js';
import { ServerUnavailable } from '../server/server.js';
import { DATA_PATH, type Engine, type SqlEngine, type Wire } from './engine.js';
import { backendPidIn, PostgresClient } from './postgres-client.js';

/** These make a server quick to start and quiet when idle. None changes what a transaction sees. */
const DEFAULTS = {
  shared_buffers: '8MB',
  max_files_per_process: 100,
  autovacuum: 'off',
  jit: 'off',
  huge_pages: 'off',
  max_logical_replication_workers: 0,
  bgwriter_delay: '10s',
  wal_recycle: 'off',
  temp_file_limit: '1GB',
  timezone: 'UTC',
  default_text_search_config: 'pg_catalog.english',
  log_line_prefix: '',
  log_min_messages: 'fatal',
};

const FIXED = {
  listen_addresses: '',
  unix_socket_directories: DATA_PATH,
  dynamic_shared_memory_type: 'mmap',
  wal_sync_method: 'fdatasync',
  recovery_init_sync_method: 'syncfs',
  // The library reads the title to see whether a backend waits for a lock.
  update_process_title: 'on',
};

const RESERVED = 'port|fsync|ssl|data_directory|\\w+_file|\\w+_command|logging_collector|shared_memory_type|io_method';

const SUPERUSER = 'postgres';
const SSL_REQUEST = '\0\0\0\x08\x04\xd2\x16\x2f';
/** The start of the message ReadyForQuery. An `I` follows if no transaction is open. */
const READY = 'Z\0\0\0\x05';
/** The CommandComplete message of a statement that may have changed the schema. */
const SCHEMA_CHANGE = /C\0{3}[^](CREATE|ALTER|DROP|DO\0)/;

class PostgresWire implements Wire {
  isIdle = false;
  private isFirst = true;

  fromClient(input: string): ReturnType<Wire['fromClient']> {
    const requestsTls = this.isFirst && input === SSL_REQUEST;
    this.isFirst = this.isIdle = false;
    return requestsTls ? { input: '', reply: 'S' } : { input };
  }

  toClient(bytes: string): string {
    const ready = bytes.lastIndexOf(READY);
    if (ready >= 0) this.isIdle = bytes[ready + READY.length] === 'I';
    return bytes;
  }
}

const sql: SqlEngine = {
  createDatabase(channel, { user, database }) {
    const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`;
    const admin = new PostgresClient(channel, SUPERUSER, SUPERUSER);
    if (user !== SUPERUSER) admin.query(`create role ${quoted(user)} superuser login`, []);
    if (database !== SUPERUSER) admin.query(`create database ${quoted(database)} owner ${quoted(user)}`, []);
  },
  commandVariables: ({ user, database }, host, port) => ({
    ...{ PGHOST: host, PGPORT: String(port), PGUSER: user, PGDATABASE: database },
    ...{ PGPASSWORD: 'unused', PGSSLMODE: 'disable' },
  }),
  sessionIdIn: backendPidIn,
  lockHoldersQuery: 'select pid, unnest(pg_blocking_pids(pid)) as holder from pg_locks where not granted order by 1, 2',
  endsReply: (bytes) => bytes.endsWith(READY, bytes.length - 1),
  mayChangeSchema: (bytes) => SCHEMA_CHANGE.test(bytes),
  wire: () => new PostgresWire(),
};

export const postgresEngine: Engine = {
  name: 'PostgreSQL',
  variable: 'ORRERY_POSTGRES',
  packageName: 'postgresql',
  programNames: ['postgres'],
  oldestMajor: 14,
  isInConda: true,
  library: LIBRARY,
  sql,
  usualFolders: () => [
    ...versionFolders('/usr/lib/postgresql', ''),
    ...versionFolders('/usr', 'pgsql-'),
    '/usr/local/pgsql/bin',
  ],
  reservedSettings: new RegExp(`^(${Object.keys(FIXED).join('|')}|${RESERVED})$`),
  keepAliveSetting: 'tcp_keepalives_idle',
  socket: '.s.PGSQL.5432',
  logPattern: '*/data/pg_wal/0*',
  exampleQuery: "query('db', 'select * from accounts where id = $1', [1])",
  createData,
  commandLine(settings, { major }) {
    const all = { ...DEFAULTS, ...settings, ...FIXED, ...(major >= 18 && { io_method: 'sync' }) };
    return ['-D', DATA_PATH, ...Object.entries(all).map(([name, value]) => `--${name}=${value}`)];
  },
  connect: (channel, { user, database }) => new PostgresClient(channel, user, database),
  // These are the codes for an unknown role and an unknown database.
  refusesLogin: (reply, statement) =>
    statement === undefined && ['28000', '3D000'].some((code) => reply.includes(`\0C${code}\0`)),
  loginAdvice: ({ user, database }) => `postgres() has user "${user}" and database "${database}"`,
  encodeParameter,
  probe(client) {
    client.query('select pg_sleep(10)', []);
    const query = 'select extract(epoch from clock_timestamp())::float8 as now, random(), gen_random_uuid()';
    const [{ now, ...randoms }] = client.query(query, []) as [{ now: number }];
    return { wallSeconds: now, randoms: Object.values(randoms) };
  },
  filterOutput: (bytes) => bytes,
  maySkipTimers: () => false,
  waitsForTimers: () => true,
};

/** The newest version comes first. */
function versionFolders(parent: string, prefix: string): readonly string[] {
  return (existsSync(parent) ? readdirSync(parent) : [])
    .filter((name) => name.startsWith(prefix))
    .sort((a, b) => parseFloat(b.slice(prefix.length)) - parseFloat(a.slice(prefix.length)))
    .map((name) => join(parent, name, 'bin'));
}

function createData(binary: string, folder: string): void {
  const initdb = join(dirname(realpathSync(binary)), 'initdb');
  const args = ['-D', '/proc/self/fd/3', '-U', 'postgres', '-A', 'trust', '-E', 'UTF8', '--no-sync', '--wal-segsize=1'];
  const fd = openSync(folder, 'r');
  // In a session of its own, Ctrl-C cannot stop it before it has released its shared memory.
  const options = { ...serverUser, cwd: '/', env: { TZ: 'UTC' }, detached: true };
  const { error, status, stderr } = spawnSync(initdb, [...args, '--locale=C', '--lc-ctype=C.UTF-8'], {
    ...options,
    stdio: ['ignore', 'ignore', 'pipe', fd],
  });
  closeSync(fd);
  if (status !== 0) throw new ServerUnavailable(`${initdb} failed: ${error?.message ?? String(stderr).trim()}`);
  // These three describe the real machine and the real time.
  writeFileSync(join(folder, 'postgresql.conf'), '');
  writeFileSync(join(folder, 'pg_hba.conf'), 'local all all trust\nlocal replication all trust\n');
  rmSync(join(folder, 'pg_stat/pgstat.stat'), { force: true });
}

function encodeParameter(value: unknown): string | null {
  if (value === null || value === undefined) return null;
  if (types.isDate(value)) return value.toISOString();
  if (types.isUint8Array(value)) return `\\x${Buffer.from(value).toString('hex')}`;
  if (!Array.isArray(value)) return typeof value === 'object' ? JSON.stringify(value) : String(value as string);
  const items = value
    .map(encodeParameter)
    .map((item) => (item === null ? 'NULL' : `"${item.replace(/["\\]/g, '\\$&')}"`));
  return `{${items.join()}}`;
}
