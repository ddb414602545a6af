// Notices the writes that Orrery cannot compare, such as `ALTER TABLE` or `CREATE ROLE`. PostgreSQL keeps its schema, roles and
// settings in system catalogs, so every such write changes a catalog. The list of catalogs comes from the server, so it also
// covers later versions of PostgreSQL.
import { FORMATS } from './session.js';

/**
 * The catalogs that are not followed. `ANALYZE` writes the statistics, `pg_shdepend` is derived from other catalogs, and
 * `copies.ts` compares the large objects.
 */
const OTHER_CATALOGS = '^pg_(statistic|statistic_ext_data|shdepend|largeobject|largeobject_metadata)$';
/** These columns describe how rows are stored. `VACUUM`, `TRUNCATE`, `REINDEX` and `REFRESH` change them. */
const STORAGE_COLUMNS = `{relfilenode, relpages, reltuples, relallvisible, relallfrozen, relfrozenxid, relminmxid, reltoastrelid,
  relhasindex, relhasrules, relhastriggers, relhassubclass, relispopulated, indcheckxmin, atthasmissing, attmissingval,
  datfrozenxid, datminmxid}`;

/**
 * The server's state outside its catalogs. For a template database, only the writes are counted, because a session on it would
 * block `CREATE DATABASE`.
 */
const SERVER_STATE = `
  select 'pg_prepared_xacts' as name, gid as value from pg_prepared_xacts
  union all select 'pg_replication_slots', slot_name from pg_replication_slots
  union all select 'pg_file_settings', name || '=' || setting from pg_file_settings
  union all select datname, (pg_stat_get_db_tuples_inserted(oid) + pg_stat_get_db_tuples_updated(oid)
    + pg_stat_get_db_tuples_deleted(oid))::text from pg_database where datistemplate and datname <> current_database()`;

/**
 * Each catalog has two checksums. The `stamp` is cheap, and changes with every write. The `digest` changes only with the
 * contents, so replacing a function by the same one is no change. The rows from `initdb` are many, so both checksums only count
 * them. A row is from `initdb` if its transaction is older than `initdb_age()`. The digest also leaves out temporary schemas
 * and TOAST tables, which the server creates by itself. `compare_catalogs` updates the digest of each catalog whose stamp has changed.
 *
 * `orrery.marks` lists the relations that were written without any other sign, as by `ALTER TABLE … USING`.
 */
export const INSTALL_CATALOGS = `
  create unlogged table orrery.catalogs (rel regclass, name text, stamp text, digest text, first_digest text);
  create unlogged table orrery.marks (rel regclass);
  create view orrery.state as ${SERVER_STATE};
  create unlogged table orrery.first_state as table orrery.state;

  create function orrery.initdb_age() returns int language plpgsql stable as $$ begin
    return (select max(age(datfrozenxid)) from pg_database);
  end $$;

  create function orrery.stamp(rel regclass) returns text language plpgsql as $$
  declare result text; begin
    execute format('select concat(count(*), '' '', sum($1 - age(xmin)) filter (where age(xmin) <= $1)) from %s', rel)
      into result using orrery.initdb_age();
    return concat(pg_relation_filenode(rel), ' ', result);
  end $$;

  create function orrery.digest(rel regclass) returns text language plpgsql ${FORMATS} as $$
  declare result text; begin
    execute format($query$select concat((select count(*) from %1$s where age(xmin) > $1), ' ', sum(hashtextextended(fields::text, 0)))
      from (select to_jsonb(t.*) - $2 as fields from %1$s t where age(xmin) <= $1 offset 0) rows
      where coalesce(fields->>'nspname', '') !~ '^pg_(toast_)?temp_'
        and coalesce(fields->>'oid', fields->>'attrelid', fields->>'indrelid', fields->>'objid', '')
          not in (select oid::text from pg_class where relnamespace = 'pg_toast'::regnamespace and oid >= 16384)$query$, rel)
      into result using orrery.initdb_age(), '${STORAGE_COLUMNS}'::text[];
    return result;
  end $$;

  create function orrery.compare_catalogs() returns void language plpgsql as $$ begin
    with stamps as materialized (select rel, orrery.stamp(rel) as latest from orrery.catalogs)
    update orrery.catalogs c set stamp = latest, digest = orrery.digest(c.rel)
    from stamps where stamps.rel = c.rel and latest is distinct from stamp;
  end $$;

  create function orrery.note_rewrite() returns event_trigger language plpgsql security definer as $$ begin
    insert into orrery.marks select oid from pg_class where oid = pg_event_trigger_table_rewrite_oid() and relpersistence <> 't';
  end $$;
  create event trigger orrery_rewrite on table_rewrite execute function orrery.note_rewrite();`;

/**
 * Takes the first checksums, so it must run after all other installation.
 * @param includesShared Whether to follow the catalogs that all databases share, such as the roles. True for only one database.
 */
export function startCatalogs(includesShared: boolean): string {
  return `insert into orrery.catalogs select oid, case when relisshared then relname else 'pg_catalog' end from pg_class
      where relnamespace = 'pg_catalog'::regnamespace and relkind = 'r' and relname !~ '${OTHER_CATALOGS}'
        and (${includesShared} or not relisshared);
    select orrery.compare_catalogs();
    update orrery.catalogs set first_digest = digest;`;
}

export const COMPARE_CATALOGS = 'select orrery.compare_catalogs();';

/**
 * Returns the query that names the uncompared writes, as of the last `COMPARE_CATALOGS`. These include a temporary table that still has rows, because only its own
 * session can read it, and the next trial would inherit the rows.
 */
export function readUncompared(includesShared: boolean): string {
  return `select name from orrery.catalogs where digest <> first_digest
    union select rel::text from orrery.marks join pg_class on oid = rel and relkind <> 'S'
    union select 'pg_temp.' || relname from pg_class where relpersistence = 't' and relkind = 'r' and pg_relation_size(oid) > 0
    union select name from (table orrery.state union all table orrery.first_state) states
      where ${includesShared} group by name, value having count(*) = 1`;
}
