// The change log of PostgreSQL. A trigger on every table copies each old row into `orrery.log` with the sign -1, and each new
// row with +1. Summing the signs gives a trial's changes. Undoing deletes the added rows, and inserts the removed ones again.
import { message, repliesIn, resultOf, startUp } from '../../database/engines/postgres-client.js';
import type { DatabaseParams } from '../../database/params.js';
import { parseJson, type Calls, type ChangeLog, type Row } from './change-log.js';

/** A row's text must not depend on the session that wrote it. */
const FORMATS = `set search_path = pg_catalog set timezone = 'UTC' set datestyle = 'ISO' set intervalstyle = 'postgres'
  set extra_float_digits = 1`;

/**
 * `note` is the trigger, and `watch` adds it to every table. The log is a table too, so a rollback takes its entries back.
 * `note_schema` marks a change of the schema by an entry without a table, after which `undo` refuses.
 * A row is logged twice: `data` is exact, for `undo`, and `shown` is JSON, for reports.
 */
const INSTALL = `
  create schema orrery;
  create unlogged table orrery.log (rel oid, place tid, sign int, data text, shown text, at timestamptz default clock_timestamp());

  create function orrery.note() returns trigger language plpgsql security definer ${FORMATS} as $$ begin
    if tg_op = 'TRUNCATE' then
      execute format('insert into orrery.log select tableoid, ctid, -1, (t.*)::text, to_json(t.*) from only %s t', tg_relid::regclass);
      return null;
    end if;
    if tg_op <> 'INSERT' then insert into orrery.log values (tg_relid, old.ctid, -1, old::text, to_json(old)); end if;
    if tg_op <> 'DELETE' then insert into orrery.log values (tg_relid, new.ctid, 1, new::text, to_json(new)); end if;
    return null;
  end $$;

  create function orrery.watch() returns void language plpgsql set session_replication_role = replica as $$
  declare name regclass; begin
    for name in select oid from pg_class c where relkind = 'r' and relpersistence <> 't'
      and relnamespace::regnamespace::text not in ('pg_catalog', 'information_schema', 'orrery')
      and not exists (select from pg_trigger where tgrelid = c.oid and tgname = 'orrery_rows')
    loop execute format('
      create trigger orrery_rows after insert or update or delete on %1$s for each row execute function orrery.note();
      create trigger orrery_truncate before truncate on %1$s execute function orrery.note();
      alter table %1$s enable always trigger orrery_rows, enable always trigger orrery_truncate', name);
    end loop;
  end $$;

  create function orrery.note_schema() returns event_trigger language plpgsql security definer as $$ begin
    if tg_event = 'sql_drop' then perform from pg_event_trigger_dropped_objects() where original and not is_temporary;
    else perform from pg_event_trigger_ddl_commands() where schema_name is distinct from 'pg_temp'; end if;
    if found then insert into orrery.log default values; perform orrery.watch(); end if;
  end $$;

  create function orrery.undo() returns void language plpgsql ${FORMATS} as $$
  declare name regclass; added tid[]; removed text[]; columns text; begin
    if exists (select from orrery.log where rel is null) then raise 'the schema has changed'; end if;
    for name, added, removed in
      select rel, array_agg(place) filter (where net > 0), array_agg(data order by place) filter (where net < 0)
      from (select rel, place, data, sum(sign) as net from orrery.log group by 1, 2, 3) versions group by 1
    loop
      if added is not null then execute format('delete from only %s where ctid = any($1)', name) using added; end if;
      continue when removed is null;
      select string_agg(quote_ident(attname), ',') into columns from pg_attribute
        where attrelid = name and attnum > 0 and not attisdropped and attgenerated = '';
      execute format('insert into %1$s (%2$s) overriding system value select %2$s from unnest($1::%1$s[])', name, columns)
        using removed;
    end loop;
    if pg_relation_size('orrery.log') > 500000 then truncate orrery.log; else delete from orrery.log; end if;
  end $$;

  select orrery.watch();
  create event trigger orrery_change on ddl_command_end execute function orrery.note_schema();
  create event trigger orrery_drop on sql_drop execute function orrery.note_schema();`;

/** The role `replica` keeps the application's triggers and foreign keys out of `undo`. */
const SESSION = `set session_replication_role = replica; set synchronous_commit = off; set lock_timeout = '1s';
  set statement_timeout = 0; set idle_session_timeout = 0; set default_transaction_isolation = 'read committed'`;

const READ = `select coalesce(pg_partition_root(rel), rel::regclass)::text as name, shown, sum(sign) as count,
    floor(extract(epoch from max(at)) * 1000) as "writtenMs"
  from orrery.log where rel is not null group by rel, shown having sum(sign) <> 0 order by 1, 2`;

/**
 * Advances the sequences, so that new ids can be recognised. Each skips `skippedIds` values, so that a varied boot gets
 * other ids. Each id column's sequence also moves to its own range: new users may start at 10,001, and new orders at
 * 20,001. Equal numbers in two tables are then the same id. A sequence with a low maximum gets no range.
 */
function spreadSequences(skippedIds: number): string {
  return `select setval(seqrelid, next::bigint) from (
    select seqrelid, seqmax, last, last + ${skippedIds} * seqincrement + case when seqmax > 1e9 and exists (
        select from pg_depend where classid = 'pg_class'::regclass and objid = seqrelid and deptype in ('a', 'i'))
      then 10000 * seqincrement * row_number() over (order by seqrelid) else 0 end as next
    from pg_sequence join pg_class on oid = seqrelid and relpersistence <> 't',
      lateral (select coalesce(pg_sequence_last_value(seqrelid), seqstart)::numeric as last) used
  ) sequences where next > last and next < seqmax`;
}

export class PostgresLog implements ChangeLog {
  private readonly databases: string[] = [];

  constructor(private readonly params: DatabaseParams) {}

  *start(skippedIds: number): Calls {
    const { database } = this.params;
    yield* this.watch(database, skippedIds);
    const others = `select datname from pg_database where datallowconn and not datistemplate
      and datname not in ('postgres', current_database()) order by 1`;
    for (const { datname } of yield* query(database, others)) yield* this.watch(datname as string, skippedIds);
  }

  *read(): Calls<readonly Row[]> {
    const rows: Row[] = [];
    for (const database of this.databases) {
      const prefix = database === this.params.database ? '' : `${database}.`;
      for (const { name, shown, ...rest } of yield* query<Row & { shown: string }>(database, READ))
        rows.push({ ...rest, kind: 'table', name: prefix + name.replaceAll('"', ''), value: parseJson(shown) });
    }
    return rows;
  }

  *undo(): Calls {
    for (const database of this.databases) yield* query(database, 'select orrery.undo()');
  }

  private *watch(database: string, skippedIds: number): Calls {
    yield { session: database, bytes: startUp(this.params.user, database), parse };
    yield* query(database, SESSION);
    yield* query(database, INSTALL + spreadSequences(skippedIds));
    this.databases.push(database);
  }
}

/** The log does no I/O itself. `yield* query(…)` passes a query to the caller, and resumes with the rows. */
function* query<T = Record<string, unknown>>(session: string, sql: string): Calls<readonly T[]> {
  return (yield { session, bytes: message('Q', sql), parse }) as T[];
}

function parse(received: Buffer): { readonly value: unknown } | undefined {
  const replies = repliesIn(received);
  return replies && { value: resultOf(replies) };
}
