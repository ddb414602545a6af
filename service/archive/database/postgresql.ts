import type * as Pg from 'pg';
import { loadPeer } from '../../packaging/optional-peers.js';
import { inTransaction, RowRejected, withoutNul, type Database, type SqlValue } from './sql.js';

const CONNECT_TIMEOUT_MS = 5_000;
const STATEMENT_TIMEOUT_MS = 30_000;
/** The key of the advisory lock that orders the members' writes. */
const WRITE_LOCK = 0x6f_72_72_65_72_79;
/** The type ids of `bigint` and `numeric`, which `pg` returns as strings by default. */
const NUMBER_TYPES = new Set([20, 1700]);
/** The SQLSTATE codes of invalid data, a violated constraint, an exceeded limit and a trigger's exception. */
const ROW_ERRORS = /^(22|23|54|P0001)/;
/** The `application_name` of a member's session. The suffix tells apart the archives in the schemas of one database. */
const MEMBER_NAME = 'orrery archive';
const MEMBER_NAME_IN_SCHEMA = `'${MEMBER_NAME} ' || left(md5(coalesce(current_schema(), '')), 8)`;
/** Without the keep-alives, the session of a member whose machine has died would block a restore for two hours. */
const MARK_AS_MEMBER = `SELECT set_config('application_name', ${MEMBER_NAME_IN_SCHEMA}, false),
  set_config('tcp_keepalives_idle', '15', false), set_config('tcp_keepalives_interval', '5', false)`;
const MEMBER_SESSIONS = `SELECT pid FROM pg_stat_activity
  WHERE datname = current_database() AND application_name IN ('${MEMBER_NAME}', ${MEMBER_NAME_IN_SCHEMA})`;

export type PostgresqlLibrary = Pick<typeof Pg, 'Client' | 'types'>;

export function loadPostgresql(): PostgresqlLibrary {
  return loadPeer<PostgresqlLibrary>('pg', 'archive.url', ['Client', 'types']);
}

export async function connectPostgresql(
  { Client, types }: PostgresqlLibrary,
  url: string,
  isRestore = false,
): Promise<Database> {
  const client = new Client({
    connectionString: url,
    application_name: isRestore ? 'orrery restore' : MEMBER_NAME,
    connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
    query_timeout: STATEMENT_TIMEOUT_MS,
    keepAlive: true,
    types: { getTypeParser: (id: number) => (NUMBER_TYPES.has(id) ? Number : types.getTypeParser(id)) },
  });
  // If an idle connection breaks, the next statement reports it.
  client.on('error', () => undefined);
  await client.connect().catch(explain);
  const abandon = (error: Error): Promise<never> => client.end().then(() => explain(error));
  if (!isRestore) await client.query(MARK_AS_MEMBER).catch(abandon);
  const escape = await escapingFor(client).catch(abandon);
  const db: Database = {
    dialect: 'postgresql',
    async query<Row>(sql: string, parameters: readonly SqlValue[] = []) {
      let count = 0;
      const numbered = sql.replaceAll('?', () => `$${++count}`);
      return (await client.query(numbered, parameters.map(withoutNul).map(escape)).catch(explain)).rows as Row[];
    },
    // The timeout releases the lock of a member that has lost its connection.
    transaction: (work) =>
      inTransaction(
        db,
        `BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = ${STATEMENT_TIMEOUT_MS}; SELECT pg_advisory_xact_lock(${WRITE_LOCK})`,
        work,
      ),
    requireSpace: () => undefined,
    isInUse: async () => (await db.query(MEMBER_SESSIONS)).length > 0,
    close: () => client.end(),
  };
  return db;
}

/**
 * Writes the characters that the database's encoding may lack as JSON escapes. Users' text is either stored in JSON, or
 * only compared with parameters that are escaped in the same way, so reading needs no conversion.
 */
async function escapingFor(client: Pg.Client): Promise<(value: SqlValue) => SqlValue> {
  const { rows } = await client.query<{ server_encoding: string }>('SHOW server_encoding');
  const encoding = rows[0]!.server_encoding;
  if (encoding === 'UTF8' || encoding === 'SQL_ASCII') return (value) => value;
  const lacking = encoding === 'LATIN1' || encoding === 'WIN1252' ? /[\x80-\x9f\u0100-\uffff]/g : /[\x80-\uffff]/g;
  const escaped = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return (value) => (typeof value === 'string' ? value.replace(lacking, escaped) : value);
}

function explain({ message, code = '' }: NodeJS.ErrnoException): never {
  // When every address of a host refuses the connection, the error has only a code.
  throw new (ROW_ERRORS.test(code) ? RowRejected : Error)(`PostgreSQL (archive.url): ${message || code}`);
}
