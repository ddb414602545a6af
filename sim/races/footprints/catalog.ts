// What a PostgreSQL server says about the application's schema. The text of a statement does not show the views, triggers,
// functions and constraints that it sets off, so `CATALOG_QUERY` reads them after the run.
import { append, firstOf } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';

export interface Catalog {
  readonly database: string;
  /** The default isolation level. */
  readonly isolation: string;
  readonly relations: readonly Relation[];
  readonly routines: readonly Routine[];
}

/** A table, a view or a partition. Ids are PostgreSQL's OIDs, and keys refer to columns by their `number`. */
export interface Relation {
  readonly id: string;
  readonly schema: string;
  readonly name: string;
  /** The ids of the tables that it is a partition of, or inherits from. */
  readonly parents: readonly string[];
  /** The numbers of the columns that choose a row's partition. 0 stands for an expression. */
  readonly partitionKey: readonly number[];
  /** The query of a view. */
  readonly query: string | null;
  /** Whether rules, or a foreign server, decide what a write does. */
  readonly isOpaque: boolean;
  readonly columns: readonly Column[];
  /**
   * The unique and exclusion constraints. Two rows clash only if they agree in the columns `equal`. `others` lists the further
   * expressions that a clash depends on, or is `*` for any column.
   */
  readonly keys: readonly {
    readonly equal: readonly number[];
    readonly others: string;
    readonly isDeferrable: boolean;
  }[];
  readonly foreignKeys: readonly ForeignKey[];
  /** `type` has the bits of `pg_trigger.tgtype`. */
  readonly triggers: readonly { readonly routine: string; readonly type: number; readonly isDeferrable: boolean }[];
  /** The expressions of the CHECK constraints. */
  readonly checks: readonly string[];
  /** The conditions of row-level security. */
  readonly policies: readonly string[];
}

export interface Column {
  readonly name: string;
  readonly number: number;
  /** Null if equal values can be written in ways that `canonical` in `sql-scope.ts` does not know. */
  readonly type: 'integer' | 'boolean' | 'string' | null;
  readonly default: string | null;
  readonly isGenerated: boolean;
}

export interface ForeignKey {
  readonly columns: readonly number[];
  /** The id of the table that it points to. */
  readonly target: string;
  readonly targetColumns: readonly number[];
  /** As in `pg_constraint.confdeltype`. */
  readonly onDelete: string;
  readonly onUpdate: string;
  readonly isDeferrable: boolean;
}

/** A function or a procedure. `definition` is its `CREATE` statement. */
export interface Routine {
  readonly id: string;
  readonly schema: string;
  readonly name: string;
  readonly language: string;
  readonly isVolatile: boolean;
  readonly definition: string;
}

/** Objects from this id on were created after `initdb`. */
const FIRST_OWN_ID = 16_384;

/**
 * Returns one row in the form of `Catalog`. It leaves out the schema `orrery`, which holds the simulator's own triggers, and the
 * compiled functions of extensions, which count as built in.
 */
export const CATALOG_QUERY = `set local lock_timeout = 1;
  select current_database() as database, current_setting('default_transaction_isolation') as isolation,
  to_json(array(select json_build_object(
    'id', c.oid, 'schema', nspname, 'name', relname,
    'parents', array(select inhparent from pg_inherits where inhrelid = c.oid),
    'partitionKey', array(select unnest(partattrs::int2[]) from pg_partitioned_table where partrelid = c.oid),
    'query', case when relkind = 'v' then pg_get_viewdef(c.oid) end,
    'isOpaque', relhasrules or relkind = 'f',
    'columns', array(select json_build_object('name', attname, 'number', attnum, 'isGenerated', attgenerated <> '',
      'type', case when typname in ('int2', 'int4', 'int8') then 'integer' when typname = 'bool' then 'boolean'
        when attcollation < ${FIRST_OWN_ID} and (typtype = 'e' or typname in ('text', 'varchar', 'bpchar', 'citext', 'uuid')) then 'string' end,
      'default', case when attidentity <> '' then 'nextval()'
        when atthasdef then (select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = c.oid and adnum = attnum) end)
      from pg_attribute join pg_type t on t.oid = atttypid where attrelid = c.oid and attnum > 0 order by attnum),
    'keys', array(select json_build_object('isDeferrable', not indimmediate,
      'equal', case when indisunique then (indkey::int2[])[0:indnkeyatts - 1] else '{}' end,
      'others', case when indisunique then concat_ws(',', pg_get_expr(indexprs, c.oid), pg_get_expr(indpred, c.oid)) else '*' end)
      from pg_index where indrelid = c.oid and (indisunique or indisexclusion)),
    'foreignKeys', array(select json_build_object('columns', conkey, 'target', confrelid, 'targetColumns', confkey,
      'onDelete', confdeltype, 'onUpdate', confupdtype, 'isDeferrable', condeferrable)
      from pg_constraint where conrelid = c.oid and contype = 'f'),
    'triggers', array(select json_build_object('routine', tgfoid, 'type', tgtype, 'isDeferrable', tgdeferrable)
      from pg_trigger where tgrelid = c.oid and not tgisinternal and tgfoid::regproc::text not like 'orrery.%'),
    'checks', array(select pg_get_expr(conbin, c.oid) from pg_constraint where conrelid = c.oid and contype = 'c'),
    'policies', array(select concat_ws(',', pg_get_expr(polqual, c.oid), pg_get_expr(polwithcheck, c.oid))
      from pg_policy where polrelid = c.oid))
    from pg_class c join pg_namespace n on n.oid = relnamespace
    where c.oid >= ${FIRST_OWN_ID} and relkind in ('r', 'p', 'v', 'm', 'f') and nspname <> 'orrery' order by c.oid)) as relations,
  to_json(array(select json_build_object('id', p.oid, 'schema', nspname, 'name', proname, 'language', lanname,
    'isVolatile', provolatile = 'v', 'definition', pg_get_functiondef(p.oid))
    from pg_proc p join pg_namespace n on n.oid = pronamespace join pg_language l on l.oid = prolang
    where p.oid >= ${FIRST_OWN_ID} and lanname not in ('c', 'internal') and nspname <> 'orrery' order by p.oid)) as routines`;

/** A table together with its partitions, parents and children, because a statement on one can reach the others. */
export interface Table {
  /** As in `Touch.name`. */
  readonly name: string;
  readonly relation: Relation;
  /** All relations that partitioning or inheritance connects with `relation`, and `relation` itself. They share one `name`. */
  readonly family: readonly Relation[];
}

/** Looks up tables and functions. A name without a schema matches in all schemas, because a session can change its search path. */
export class Schema {
  private readonly tables = new Map<string, Table>();
  private readonly byName = new Map<string, Table[]>();

  constructor(readonly catalog: Catalog) {
    const families = new Map(catalog.relations.map((relation) => [relation.id, [relation]]));
    const familyOf = (id: string): Relation[] => required(families.get(id), 'the family of a relation');
    // Each relation starts alone, and then its family joins that of each parent.
    for (const { id, parents } of catalog.relations) {
      for (const parentFamily of parents.map((parent) => families.get(parent))) {
        const joining = familyOf(id);
        if (parentFamily === undefined || parentFamily === joining) continue;
        for (const member of joining) families.set(member.id, parentFamily);
        parentFamily.push(...joining);
      }
    }
    for (const relation of catalog.relations) {
      const family = familyOf(relation.id);
      const { schema, name } = firstOf(family);
      const table = { name: schema === 'public' ? name : `${schema}.${name}`, relation, family };
      this.tables.set(relation.id, table);
      append(this.byName, relation.name, table);
    }
  }

  tableWithId(id: string): Table {
    return required(this.tables.get(id), 'a table that the catalog refers to');
  }

  tablesNamed(name: string, schema: string | undefined): readonly Table[] {
    return (this.byName.get(name) ?? []).filter(({ relation }) => relation.schema === (schema ?? relation.schema));
  }

  routinesNamed(name: string, schema: string | undefined): readonly Routine[] {
    return this.catalog.routines.filter((each) => each.name === name && each.schema === (schema ?? each.schema));
  }

  /** The foreign keys that point to any relation of the table's family, each with the table that has the key. */
  referencesTo({ relation }: Table): readonly { readonly child: Table; readonly key: ForeignKey }[] {
    const { family } = this.tableWithId(relation.id);
    return [...this.tables.values()].flatMap((child) =>
      child.relation.foreignKeys
        .filter(({ target }) => this.tables.get(target)?.family === family)
        .map((key) => ({ child, key })),
    );
  }
}

export function columnNames({ columns }: Relation, numbers: readonly number[]): string[] {
  return numbers.flatMap((wanted) => columns.find(({ number }) => number === wanted)?.name ?? []);
}
