import type { Plain } from '../../../runtime/schema/data.js';
import { parseColumn, type Database } from './sql.js';

/** Raise this when the tables change in a way that older builds would misread. */
const FORMAT = 1;

const DIALECTS = {
  sqlite: { serial: 'INTEGER', name: 'TEXT', clustered: 'WITHOUT ROWID' },
  // Ids must sort as they do in the store.
  postgresql: { serial: 'BIGSERIAL', name: 'TEXT COLLATE "C"', clustered: '' },
};

const META = 'CREATE TABLE IF NOT EXISTS orrery_meta (name TEXT PRIMARY KEY, value TEXT NOT NULL)';
const DISOWN = `DELETE FROM orrery_meta WHERE name = 'owner'`;

/** docs/formats.md describes the tables. */
function statementsFor({ serial, name, clustered }: (typeof DIALECTS)[Database['dialect']]): readonly string[] {
  return [
    `CREATE TABLE orrery_runs (
      seq ${serial} PRIMARY KEY, id ${name} NOT NULL, created_ms BIGINT NOT NULL, ended_ms BIGINT NOT NULL,
      state TEXT NOT NULL, task ${name} NOT NULL, duration_ms BIGINT, kind TEXT NOT NULL, bytes BIGINT NOT NULL,
      error TEXT NOT NULL, record TEXT NOT NULL, journal TEXT)`,
    // An id can be used again after its dedupe key has been forgotten.
    'CREATE UNIQUE INDEX orrery_runs_by_id ON orrery_runs (id, created_ms)',
    'CREATE INDEX orrery_runs_by_state ON orrery_runs (state, ended_ms)',
    'CREATE INDEX orrery_runs_by_task ON orrery_runs (task, state, ended_ms)',
    `CREATE INDEX orrery_runs_kept ON orrery_runs (task) WHERE kind = 'kept'`,
    `CREATE TABLE orrery_tags (
      tag ${name} NOT NULL, state TEXT NOT NULL, ended_ms BIGINT NOT NULL, run BIGINT NOT NULL,
      PRIMARY KEY (tag, state, ended_ms, run)) ${clustered}`,
    'CREATE INDEX orrery_tags_by_run ON orrery_tags (run)',
    `CREATE TABLE orrery_rollups (
      size_ms BIGINT NOT NULL, at_ms BIGINT NOT NULL, scope ${name} NOT NULL, is_task INTEGER NOT NULL,
      succeeded BIGINT NOT NULL, failed BIGINT NOT NULL, cancelled BIGINT NOT NULL,
      log_sum DOUBLE PRECISION NOT NULL, histograms TEXT NOT NULL,
      PRIMARY KEY (size_ms, at_ms, scope)) ${clustered}`,
    'CREATE INDEX orrery_rollups_by_scope ON orrery_rollups (scope, size_ms, at_ms)',
    `CREATE TABLE orrery_logs (
      seq ${serial} PRIMARY KEY, execution_id ${name} NOT NULL, token BIGINT NOT NULL, sequence BIGINT NOT NULL,
      at_ms BIGINT NOT NULL, length BIGINT NOT NULL, bytes BIGINT NOT NULL, text TEXT NOT NULL)`,
    'CREATE UNIQUE INDEX orrery_logs_by_attempt ON orrery_logs (execution_id, token, sequence)',
    'CREATE INDEX orrery_logs_by_time ON orrery_logs (at_ms)',
    'CREATE TABLE orrery_totals (kind TEXT PRIMARY KEY, count BIGINT NOT NULL, bytes BIGINT NOT NULL)',
  ];
}

type Identity = { readonly format: number; readonly cluster: string };

/** Creates the tables if they are missing. Throws if they belong to another cluster or a newer build. */
export function prepareTables(db: Database, cluster: string): Promise<void> {
  return db.transaction(async () => {
    if (!(await hasMetaInPostgresql(db))) await db.query(META);
    const found = await readMeta<Identity>(db, 'identity');
    if (found === undefined) {
      for (const statement of statementsFor(DIALECTS[db.dialect])) await db.query(statement);
      return writeMeta(db, 'identity', { format: FORMAT, cluster });
    }
    if (found.format > FORMAT) {
      throw new Error(`the archive has format ${found.format}, and this build reads ${FORMAT}; upgrade this node`);
    }
    if (found.cluster !== cluster) {
      throw new Error(
        `the archive belongs to the cluster ${JSON.stringify(found.cluster)}; give each cluster its own database, schema or directory`,
      );
    }
  });
}

/** PostgreSQL refuses CREATE TABLE IF NOT EXISTS to a role that may not create tables, even if the table exists. */
async function hasMetaInPostgresql(db: Database): Promise<boolean> {
  const sql = `SELECT 1 FROM pg_tables WHERE schemaname = current_schema() AND tablename = 'orrery_meta'`;
  return db.dialect === 'postgresql' && (await db.query(sql)).length > 0;
}

/**
 * Throws if the archive belongs to another store, and adopts an archive without an owner. The cluster's name is not
 * enough, because all applications with a `folder` have the same one. `storeId` is '' if the store has no id yet.
 */
export function requireOwner(db: Database, storeId: string): Promise<void> {
  return db.transaction(async () => {
    const owner = await readMeta<string>(db, 'owner');
    if (owner === undefined && storeId !== '') return writeMeta(db, 'owner', storeId);
    if (owner === undefined || owner === storeId) return;
    throw new Error(
      `the archive belongs to another application or cluster; give each its own database, schema or directory. If this one replaces the other, run ${DISOWN}`,
    );
  });
}

/** Lets the next store that connects adopt the archive. */
export async function disown(db: Database): Promise<void> {
  await db.query(DISOWN);
}

export async function readMeta<Value>(db: Database, name: string): Promise<Value | undefined> {
  const [row] = await db.query<{ value: string }>('SELECT value FROM orrery_meta WHERE name = ?', [name]);
  return row && parseColumn<Value>(row.value);
}

export async function writeMeta(db: Database, name: string, value: Plain): Promise<void> {
  await db.query('INSERT INTO orrery_meta VALUES (?, ?) ON CONFLICT (name) DO UPDATE SET value = excluded.value', [
    name,
    JSON.stringify(value),
  ]);
}
