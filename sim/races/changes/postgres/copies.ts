// Follows materialised views and large objects. They cannot have triggers, so they are compared with a copy from the start.
// That happens only if their `stamp` (see catalogs.ts) has changed.
import { FORMATS } from './session.js';

/**
 * `orrery.sources` lists the views and the two catalogs of large objects, each with a `query` that returns its rows as JSON.
 * `orrery.copies` has those rows as of the start. `compare_copies` puts the rows that were added (`count > 0`) or removed since
 * then into `orrery.differences`.
 *
 * `undo_copies` refreshes the changed views, which gives their old rows once the tables are restored. It restores the large
 * objects row by row.
 *
 * The last three statements take the copy. Compared with an empty copy, every row is a difference.
 */
export const INSTALL_COPIES = `
  create unlogged table orrery.sources as
    select oid::regclass as rel, oid::regclass::text as name, relispopulated as was_populated, '' as stamp,
      format('select to_json(t.*)::text from %s.%I t', relnamespace::regnamespace, relname) as query
    from pg_class where relkind = 'm'
    union all values
      ('pg_largeobject'::regclass, 'pg_largeobject', true, '', $$select json_build_object(
        'id', loid::bigint, 'page', pageno, 'data', encode(data, 'escape'))::text from pg_largeobject$$),
      ('pg_largeobject_metadata', 'pg_largeobject', true, '', $$select json_build_object(
        'id', oid::bigint, 'owner', lomowner::regrole, 'rights', lomacl::text)::text from pg_largeobject_metadata$$);
  create unlogged table orrery.copies (rel regclass, shown text);
  create unlogged table orrery.differences (rel regclass, shown text, count bigint);

  create function orrery.compare_copies() returns void language plpgsql set search_path = pg_catalog ${FORMATS} as $$
  declare source record; begin
    for source in select * from (
      select s.*, relispopulated, case when relispopulated then orrery.stamp(rel) end as latest
      from orrery.sources s join pg_class on oid = rel) sources where latest is distinct from stamp
    loop
      delete from orrery.differences where rel = source.rel;
      execute format('insert into orrery.differences select $1, shown, sum(sign) from (
          select shown, -1 as sign from orrery.copies where rel = $1 union all select *, 1 from (%s) rows
        ) versions group by 2 having sum(sign) <> 0',
        case when source.relispopulated then source.query else 'select text ''null'' where false' end) using source.rel;
      update orrery.sources set stamp = source.latest where rel = source.rel;
    end loop;
  end $$;

  create function orrery.undo_copies() returns void language plpgsql as $$
  declare source record; begin
    if not exists (select from orrery.differences) then return; end if;
    -- A view can be built on an earlier one.
    for source in select * from orrery.sources where name <> 'pg_largeobject' and rel in (select rel from orrery.differences) order by rel
    loop execute format('refresh materialized view %s with %s data', source.rel, case when source.was_populated then '' else 'no' end);
    end loop;
    for source in select rel = 'pg_largeobject'::regclass as is_page, count, r.*
      from orrery.differences, json_to_record(shown::json) r(id oid, page int, data text, owner regrole, rights text)
      where rel in ('pg_largeobject'::regclass, 'pg_largeobject_metadata'::regclass) order by count desc
    loop case
      when source.is_page and source.count > 0 then delete from pg_largeobject where (loid, pageno) = (source.id, source.page);
      when source.is_page then insert into pg_largeobject values (source.id, source.page, decode(source.data, 'escape'));
      when source.count > 0 then delete from pg_largeobject_metadata where oid = source.id;
      else insert into pg_largeobject_metadata values (source.id, source.owner, source.rights::aclitem[]);
    end case; end loop;
    perform orrery.compare_copies();
    select rel into source from orrery.differences;
    if found then raise 'refreshing % does not restore its rows', source.rel; end if;
  end $$;

  select orrery.compare_copies();
  insert into orrery.copies select rel, shown from orrery.differences, generate_series(1, count);
  delete from orrery.differences;`;

export const COMPARE_COPIES = 'select orrery.compare_copies();';

export const READ_COPIES = 'select name, shown, count, null from orrery.differences join orrery.sources using (rel)';

export const UNDO_COPIES = 'select orrery.undo_copies();';
