// Each kind of write that PostgreSQL documents. `@` stands for a name of the kind's own, which is a table unless `setup` says otherwise.

export interface PostgresWrite {
  readonly write: string;
  readonly setup?: string;
  /** Set if the write is not compared. */
  readonly uncompared?: string;
  /** Takes back a write that the change log cannot undo. */
  readonly revert?: string;
}

export const TABLE = 'CREATE TABLE @ (n int); INSERT INTO @ VALUES (1)';
const VIEW =
  'CREATE TABLE source_@ AS SELECT 1 n; CREATE MATERIALIZED VIEW @ AS TABLE source_@; CREATE UNIQUE INDEX ON @ (n)';
const refresh = (how: string): string =>
  `UPDATE source_@ SET n = 2; REFRESH MATERIALIZED VIEW ${how}; UPDATE source_@ SET n = 1`;
const OBJECT = "CREATE TABLE @ AS SELECT lo_from_bytea(0, 'start') AS body";
const onObject = (call: string): PostgresWrite => ({ setup: OBJECT, write: `SELECT ${call} FROM @` });
const SEQUENCE = 'CREATE SEQUENCE @';
const SERIAL = 'CREATE TABLE @ (id serial)';
const schema = (write: string, revert: string, uncompared = 'pg_catalog'): PostgresWrite => ({
  write,
  revert,
  uncompared,
});
const create = (object: string, rest = '', uncompared?: string): PostgresWrite =>
  schema(`CREATE ${object} ${rest}`, `DROP ${object}`, uncompared);

export const POSTGRES_WRITES: Readonly<Record<string, PostgresWrite>> = {
  insert: { write: 'INSERT INTO @ VALUES (2)' },
  update: { write: 'UPDATE @ SET n = 2' },
  delete: { write: 'DELETE FROM @' },
  upsert: {
    setup: `${TABLE}; ALTER TABLE @ ADD UNIQUE (n)`,
    write: 'INSERT INTO @ VALUES (1) ON CONFLICT (n) DO UPDATE SET n = 2',
  },
  merge: { write: 'MERGE INTO @ USING (SELECT) s ON true WHEN MATCHED THEN UPDATE SET n = 2' },
  copy: { write: "COPY @ FROM 'PG_VERSION'" },
  truncate: { setup: 'CREATE TABLE @ AS SELECT text $$a$$', write: 'TRUNCATE @' },
  cursor: { write: 'DECLARE c CURSOR FOR TABLE @ FOR UPDATE; FETCH c; DELETE FROM @ WHERE CURRENT OF c' },
  prepared: { write: 'PREPARE p AS DELETE FROM @; EXECUTE p; DEALLOCATE p' },
  explain: { write: 'EXPLAIN ANALYZE DELETE FROM @' },
  block: { write: "DO 'BEGIN DELETE FROM @; END'" },
  call: { setup: `${TABLE}; CREATE PROCEDURE @() LANGUAGE sql AS 'DELETE FROM @'`, write: 'CALL @()' },
  view: { setup: `${TABLE}; CREATE VIEW view_@ AS TABLE @`, write: 'DELETE FROM view_@' },
  rule: { setup: `${TABLE}; CREATE RULE r AS ON UPDATE TO @ DO INSTEAD DELETE FROM @`, write: 'UPDATE @ SET n = 1' },
  unlogged: { setup: 'CREATE UNLOGGED TABLE @ AS SELECT 1', write: 'DELETE FROM @' },
  partition: {
    setup: 'CREATE TABLE @ (n int) PARTITION BY LIST (n); CREATE TABLE part_@ PARTITION OF @ DEFAULT',
    write: 'INSERT INTO @ VALUES (1)',
  },
  replica: { write: 'SET LOCAL session_replication_role = replica; DELETE FROM @' },
  disabled: { write: 'ALTER TABLE @ DISABLE TRIGGER ALL; DELETE FROM @; ALTER TABLE @ ENABLE TRIGGER ALL' },
  checked: {
    setup: `CREATE SCHEMA @; CREATE FUNCTION @.inner_@() RETURNS bool RETURN true; SET search_path = @, public;
      CREATE FUNCTION @() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN inner_@(); END';
      CREATE TABLE public.@ (n int CHECK (@())); INSERT INTO @ VALUES (1); RESET search_path`,
    write: 'DELETE FROM @',
  },
  refresh: { setup: VIEW, write: refresh('@') },
  refresh_concurrently: { setup: VIEW, write: refresh('CONCURRENTLY @') },
  refresh_without_data: { setup: VIEW, write: refresh('@ WITH NO DATA') },
  first_refresh: {
    setup: 'CREATE MATERIALIZED VIEW @ AS SELECT text $$a$$ WITH NO DATA',
    write: 'REFRESH MATERIALIZED VIEW @',
  },
  lo_create: { write: "SELECT lo_from_bytea(0, '\\x00ff5c')" },
  lo_put: onObject("lo_put(body, 3000, 'more')"),
  lo_write: onObject("lowrite(lo_open(body, 131072), 'new')"),
  lo_truncate: onObject('lo_truncate(lo_open(body, 131072), 1)'),
  lo_unlink: onObject('lo_unlink(body)'),
  notify: { write: "NOTIFY @, 'text'" },
  pg_notify: { write: "SELECT pg_notify('@', repeat('é', 3500) || n) FROM generate_series(1, 50) n" },
  counter: { setup: SEQUENCE, write: "SELECT nextval('@')" },
  gap: {
    setup: `${SEQUENCE} START 700; CREATE TABLE rows_@ (n int)`,
    write: "INSERT INTO rows_@ VALUES (nextval('@')); SELECT nextval('@')",
    uncompared: '@',
  },
  setval: { setup: SEQUENCE, write: "SELECT setval('@', 5, false)", uncompared: '@' },
  setval_of_ids: { setup: SERIAL, write: "SELECT setval('@_id_seq', nextval('@_id_seq') + 1)", uncompared: '@_id_seq' },
  restart: { setup: SEQUENCE, write: 'ALTER SEQUENCE @ RESTART 9', uncompared: '@' },
  restart_identity: { setup: SERIAL, write: 'TRUNCATE @ RESTART IDENTITY', uncompared: '@_id_seq' },
  create_table: create('TABLE new_@', '(n int)'),
  select_into: schema('SELECT 1 INTO new_@', 'DROP TABLE new_@'),
  rename: schema('ALTER TABLE @ RENAME TO new_@', 'ALTER TABLE new_@ RENAME TO @'),
  set_default: schema('ALTER TABLE @ ALTER n SET DEFAULT 1', 'ALTER TABLE @ ALTER n DROP DEFAULT'),
  attach: {
    setup: 'CREATE TABLE @ (n int) PARTITION BY LIST (n)',
    ...create('TABLE part_@', 'PARTITION OF @ FOR VALUES IN (1)'),
  },
  temporary: schema('CREATE TEMP TABLE new_@ AS SELECT 1', 'DROP TABLE new_@', 'pg_temp.new_@'),
  index: create('INDEX new_@', 'ON @ (n)'),
  create_view: create('VIEW new_@', 'AS SELECT 1'),
  create_sequence: create('SEQUENCE new_@'),
  create_schema: create('SCHEMA @'),
  function: create('FUNCTION @()', 'RETURNS int RETURN 1'),
  type: create('TYPE new_@', "AS ENUM ('a')"),
  policy: create('POLICY p ON @', 'USING (true)'),
  publication: create('PUBLICATION @'),
  comment: schema("COMMENT ON TABLE @ IS 'text'", 'COMMENT ON TABLE @ IS NULL'),
  grant: schema('GRANT SELECT (n) ON @ TO PUBLIC', 'REVOKE SELECT (n) ON @ FROM PUBLIC'),
  default_rights: schema(
    'ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO PUBLIC',
    'ALTER DEFAULT PRIVILEGES REVOKE SELECT ON TABLES FROM PUBLIC',
  ),
  role: create('ROLE @', '', 'pg_authid'),
  role_setting: schema("ALTER ROLE postgres SET app.x = '1'", 'ALTER ROLE postgres RESET ALL', 'pg_db_role_setting'),
  database: schema(
    'ALTER DATABASE postgres CONNECTION LIMIT 90',
    'ALTER DATABASE postgres CONNECTION LIMIT -1',
    'pg_database',
  ),
  system: schema("ALTER SYSTEM SET work_mem = '5MB'", 'ALTER SYSTEM RESET ALL', 'pg_file_settings'),
  slot: schema(
    "SELECT pg_create_physical_replication_slot('@')",
    "SELECT pg_drop_replication_slot('@')",
    'pg_replication_slots',
  ),
  two_phase: schema("BEGIN; DELETE FROM @; PREPARE TRANSACTION '@'", "ROLLBACK PREPARED '@'", 'pg_prepared_xacts'),
  // Its mark stays, so it comes last.
  rewrite: schema('ALTER TABLE @ ALTER n TYPE int USING n + 1', 'SELECT', '@'),
};

/** These leave nothing that a later request could see. */
export const POSTGRES_NON_WRITES: Readonly<Record<string, PostgresWrite>> = {
  rollback: { write: 'BEGIN; DELETE FROM @; NOTIFY @; CREATE ROLE @; ROLLBACK' },
  vacuum: { write: 'VACUUM (FULL, ANALYZE) @' },
  reindex: { setup: 'CREATE TABLE @ (name text PRIMARY KEY)', write: 'REINDEX TABLE @' },
  scratch: { write: 'CREATE TEMP TABLE temp_@ ON COMMIT DROP AS SELECT text $$a$$' },
  staging: { write: 'CREATE TABLE new_@ (name text); INSERT INTO new_@ VALUES (1); DROP TABLE new_@' },
  same_function: {
    setup: 'CREATE FUNCTION @() RETURNS int LANGUAGE sql AS $$SELECT 1$$',
    write: 'CREATE OR REPLACE FUNCTION @() RETURNS int LANGUAGE sql AS $$SELECT 1$$',
  },
  same_refresh: { setup: 'CREATE MATERIALIZED VIEW @ AS SELECT text $$a$$', write: 'REFRESH MATERIALIZED VIEW @' },
  unused_id: { setup: SERIAL, write: 'BEGIN; INSERT INTO @ DEFAULT VALUES; ROLLBACK' },
};
