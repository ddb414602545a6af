import type * as Pg from 'pg';
import { loadPeer } from '../../packaging/optional-peers.js';
import { inTransaction, withoutNul, type Database, type SqlValue } from './sql.js';

const CONNECT_TIMEOUT_MS = 5_000;
const STATEMENT_TIMEOUT_MS = 30_000;
/** The key of the advisory lock that orders the members' writes. */
const WRITE_LOCK = 0x6f_72_72_65_72_79;
/** The type ids of `bigint` and `numeric`, which `pg` returns as strings by default. */
const NUMBER_TYPES = new Set([20, 1700]);

export type PostgresqlLibrary = Pick<typeof Pg, 'Client' | 'types'>;

export function loadPostgresql(): PostgresqlLibrary {
  return loadPeer<PostgresqlLibrary>('pg', 'archive.url', ['Client', 'types']);
}

export async function connectPostgresql({ Client, types }: PostgresqlLibrary, url: string): Promise<Database> {
  const client = new Client({
    connectionString: url,
    application_name: 'orrery archive',
    connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
    query_timeout: STATEMENT_TIMEOUT_MS,
    keepAlive: true,
    types: { getTypeParser: (id: number) => (NUMBER_TYPES.has(id) ? Number : types.getTypeParser(id)) },
  });
  // If an idle connection breaks, the next statement reports it.
  client.on('error', () => undefined);
  await client.connect().catch(explain);
  const db: Database = {
    dialect: 'postgresql',
    async query<Row>(sql: string, parameters: readonly SqlValue[] = []) {
      let count = 0;
      const numbered = sql.replaceAll('?', () => `$${++count}`);
      return (await client.query(numbered, parameters.map(withoutNul)).catch(explain)).rows as Row[];
    },
    // The timeout releases the lock of a member that has lost its connection.
    transaction: (work) =>
      inTransaction(
        db,
        `BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = ${STATEMENT_TIMEOUT_MS}; SELECT pg_advisory_xact_lock(${WRITE_LOCK})`,
        work,
      ),
    requireSpace: () => undefined,
    close: () => client.end(),
  };
  return db;
}

function explain({ message, code }: NodeJS.ErrnoException): never {
  // When every address of a host refuses the connection, the error has only a code.
  throw new Error(`PostgreSQL (archive.url): ${message || code}`);
}
