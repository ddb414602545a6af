// The entry point, which a database loads when a run first asks for its accesses.
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { AccessLog } from '../access/access.js';
import type { Call } from '../access/connection.js';
import { AccessRecorder } from '../access/recorder.js';
import { distinct, type Footprint } from '../access/transactions.js';
import type { SqlCommand } from '../access/wire/exchange.js';
import type { DatabaseFacts } from '../../world/host/machine.js';
import { CATALOG_QUERY, Schema, type Catalog } from './catalog.js';
import { RedisFootprints } from './redis-footprints.js';
import { SqlAnalysis } from './sql-analysis.js';
import { AMBIENT_SETTINGS, setting } from './sql-built-ins.js';
import { anything } from './sql-changes.js';
import { parseSql, walk } from './sql-parser.js';
import { fromWire, Scope } from './sql-scope.js';

const CONTROLS: Readonly<Record<string, Footprint['control']>> = {
  TRANS_STMT_BEGIN: 'begin',
  TRANS_STMT_START: 'begin',
  TRANS_STMT_COMMIT: 'commit',
  TRANS_STMT_ROLLBACK: 'rollback',
};
const NO_CATALOG: Catalog = { database: '', isolation: '', relations: [], routines: [] };
const STRICT_ISOLATION = /serializable|repeatable/i;

/** Builds the accesses to all databases of one run, with what each of them reads and writes. */
export class AccessLogs {
  static readonly catalogQuery = CATALOG_QUERY;
  private recorder: AccessRecorder | undefined;
  private readonly redis = new RedisFootprints();
  private readonly schemas = new WeakMap<Catalog, Schema>();
  /** The isolation levels that sessions have made their default. */
  private readonly isolations = new WeakMap<Call['connection'], string>();
  /** The ambient settings that any session has changed. */
  private readonly ambient = new Set<string>();

  take(records: readonly ObservedRecord[], databases: ReadonlyMap<string, DatabaseFacts>): AccessLog {
    this.recorder ??= new AccessRecorder(new Set(databases.keys()));
    const unread = new Set<string>();
    const log = this.recorder.take(records, (call) => {
      const { command, reply } = call.exchange;
      const { catalog = NO_CATALOG, wallAheadUs } = databases.get(call.connection.database)!;
      if ('sql' in command! && catalog === NO_CATALOG) unread.add(call.connection.database);
      if ('sql' in command!) return this.sqlFootprint(command, call, catalog as Catalog);
      return this.redis.of(command!.words, reply, ((call.started ?? call.sent).atUs + wallAheadUs) / 1000);
    });
    return unread.size === 0 ? log : { ...log, unreadSchemas: [...unread] };
  }

  private sqlFootprint({ sql, parameters, login, returned }: SqlCommand, call: Call, catalog: Catalog): Footprint {
    const statements = parseSql(sql);
    if (statements === undefined) return { touches: [anything('write')] };
    if (!this.schemas.has(catalog)) this.schemas.set(catalog, new Schema(catalog));
    const isKnown = (login.get('database') ?? login.get('user')) === catalog.database;
    const last = statements.at(-1);
    // After a wait, a statement has also locked rows that no longer matched.
    const result = {
      statement: Object.values(last ?? {})[0],
      isEmpty: !call.wait && call.exchange.reply?.isEmpty === true,
      returned,
    };
    const analysis = new SqlAnalysis(
      this.schemas.get(catalog)!,
      call.exchange.reply && !call.exchange.reply.errorCode ? result : undefined,
    );
    const settings = statements.filter((node) => 'TransactionStmt' in node || 'VariableSetStmt' in node);
    try {
      if (!isKnown && settings.length < statements.length) analysis.add(anything('write'));
      else
        analysis.visit(
          statements,
          new Scope(new Map(parameters.map((value, index) => [`$${index + 1}`, fromWire(value)]))),
        );
    } catch (error) {
      // The tree is too deep for the stack.
      if (!(error instanceof RangeError)) throw error;
      analysis.add(anything('write'));
    }
    const control = last && 'TransactionStmt' in last ? CONTROLS[last.TransactionStmt.kind!] : undefined;
    const isolation = this.isolationOf(settings, call) ?? [catalog.isolation, ...login.values()].join();
    const { touches, queue, isCheckedAtCommit, calls } = analysis;
    for (const { kind, name } of touches)
      if (kind === 'setting' && AMBIENT_SETTINGS.includes(name)) this.ambient.add(name);
    if (touches.some(({ kind }) => kind === 'table')) touches.push(...setting('read', [...this.ambient]));
    const isRefused = [...calls].some((name) => name.startsWith('pg_try_')) && returned?.get(0)?.join() === 'f';
    return {
      touches: distinct(touches),
      ...(control && { control }),
      ...(queue !== undefined && { queue }),
      lacksLock: isRefused || [...calls].some((name) => name.startsWith('pg_advisory_unlock')),
      hasSnapshot: STRICT_ISOLATION.test(isolation),
      isCheckedAtCommit: isCheckedAtCommit || /serializable/i.test(isolation),
    };
  }

  private isolationOf(settings: unknown, { connection }: Call): string | undefined {
    let [level, isDefault] = [this.isolations.get(connection), false];
    walk(settings, (_name, value) => {
      isDefault ||= value === 'SESSION CHARACTERISTICS' || value === 'default_transaction_isolation';
      if (typeof value === 'string' && STRICT_ISOLATION.test(value)) level = value;
    });
    if (isDefault && level !== undefined) this.isolations.set(connection, level);
    return level;
  }
}
