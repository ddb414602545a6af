// Follows the tables. A trigger on every table copies each old row into `orrery.log` with the sign -1, and each new row with
// +1. Summing the signs gives a trial's changes. Undoing deletes the added rows, and inserts the removed ones again.
import { FORMATS } from './session.js';

/**
 * `orrery.log` has one entry for each old or new version of a row. `rel` is its table, and `place` is its `ctid`. The entry has
 * the row in two forms: `data` is exact, for `undo_tables`, and `shown` is JSON, for reports. The log is a table too, so a
 * rollback takes its entries back. `orrery.entries` is the log without the entries of dropped tables.
 *
 * `note` is the trigger. `watch` adds it to every table, and sets it to fire always (`tgenabled` is `A`). `watch` runs again
 * after each change of the schema, which may have added a table or disabled the triggers.
 *
 * `undo_tables` sums the signs of each version. It deletes the versions with a positive sum, inserts those with a negative one,
 * and empties the log. Deleted entries still take space, so it truncates a log that has grown large.
 */
export const INSTALL_TABLES = `
  create unlogged table orrery.log (rel oid, place tid, sign int, data text, shown text, at timestamptz default clock_timestamp());
  create view orrery.entries as select * from orrery.log where exists (select from pg_class where oid = rel);

  create function orrery.note() returns trigger language plpgsql security definer set search_path = pg_catalog ${FORMATS} as $$ begin
    if tg_op = 'TRUNCATE' then
      execute format('insert into orrery.log select tableoid, ctid, -1, (t.*)::text, to_json(t.*) from only %s t', tg_relid::regclass);
      return null;
    end if;
    if tg_op <> 'INSERT' then insert into orrery.log values (tg_relid, old.ctid, -1, old::text, to_json(old)); end if;
    if tg_op <> 'DELETE' then insert into orrery.log values (tg_relid, new.ctid, 1, new::text, to_json(new)); end if;
    return null;
  end $$;

  create function orrery.watch() returns void language plpgsql set session_replication_role = replica as $$
  declare name regclass; is_new bool; begin
    for name, is_new in select c.oid, t.oid is null
      from pg_class c left join pg_trigger t on tgrelid = c.oid and tgname = 'orrery_rows'
      where relkind = 'r' and relpersistence <> 't' and tgenabled is distinct from 'A'
        and relnamespace::regnamespace::text not in ('pg_catalog', 'information_schema', 'orrery')
    loop
      if is_new then execute format('
        create trigger orrery_rows after insert or update or delete on %1$s for each row execute function orrery.note();
        create or replace trigger orrery_truncate before truncate on %1$s execute function orrery.note()', name);
      end if;
      execute format('alter table %s enable always trigger orrery_rows, enable always trigger orrery_truncate', name);
    end loop;
  end $$;

  create function orrery.watch_again() returns event_trigger language plpgsql security definer as $$ begin
    perform orrery.watch();
  end $$;

  create function orrery.undo_tables() returns void language plpgsql ${FORMATS} as $$
  declare name regclass; added tid[]; removed text[]; columns text; begin
    for name, added, removed in
      select rel, array_agg(place) filter (where net > 0), array_agg(data order by place) filter (where net < 0)
      from (select rel, place, data, sum(sign) as net from orrery.entries group by 1, 2, 3) versions group by 1
    loop
      if added is not null then execute format('delete from only %s where ctid = any($1)', name) using added; end if;
      continue when removed is null;
      select string_agg(quote_ident(attname), ',') into columns from pg_attribute
        where attrelid = name and attnum > 0 and not attisdropped and attgenerated = '';
      execute format('insert into %1$s (%2$s) overriding system value select %2$s from unnest($1::%1$s[])', name, columns)
        using removed;
    end loop;
    -- These writes were logged too. A sum remains if CLUSTER has moved the rows, or a trigger fires even for a replica.
    select rel into name from orrery.entries group by rel, data having sum(sign) <> 0;
    if found then raise 'the rows of % cannot be restored', name; end if;
    if pg_relation_size('orrery.log') > 500000 then truncate orrery.log; else delete from orrery.log; end if;
  end $$;

  select orrery.watch();
  create event trigger orrery_change on ddl_command_end execute function orrery.watch_again();`;

/** The rows that were added (`count > 0`) or removed. A row of a partition is named after the partitioned table. */
export const READ_TABLES = `select coalesce(pg_partition_root(rel), rel::regclass)::text as name, shown, sum(sign) as count,
    floor(extract(epoch from max(at)) * 1000) as "writtenMs"
  from orrery.entries group by rel, shown having sum(sign) <> 0`;

/**
 * The restore searches all schemas, because a constraint may call a function that relies on the application's search path.
 * It fails if a periodic job commits to one of its rows meanwhile, so it gets a second attempt, which sees that write too.
 */
export const UNDO_TABLES = `select set_config('search_path', array_to_string(array(
    select quote_ident(nspname) from pg_namespace where nspname !~ '^(pg_|orrery$|information_schema$)'
    order by array_position(current_schemas(false), nspname), oid), ','), true);
  do $$ begin perform orrery.undo_tables(); exception when others then perform orrery.undo_tables(); end $$;`;
