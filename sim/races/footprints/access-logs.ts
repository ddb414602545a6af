// The entry point of this folder. A database node loads it when a run first asks for its accesses, because the parsers are large.
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { DatabaseFacts } from '../../world/host/machine.js';
import type { AccessLog } from '../access/access.js';
import { AccessRecorder } from '../access/recorder.js';
import { required } from '../../../runtime/assert.js';
import { CATALOG_QUERY, type Catalog } from './catalog.js';
import { MYSQL_CATALOG_QUERY, MysqlFootprints, type MysqlCatalog } from './mysql-footprints.js';
import { RedisFootprints } from './redis-footprints.js';
import { SqlFootprints } from './sql-footprints.js';

/** `AccessRecorder` finds the statements of a run and who sent them. This class adds what each reads and writes. */
export class AccessLogs {
  /** An SQL node runs its query, and passes the rows as `DatabaseFacts.catalog`. */
  static readonly catalogQueries = { postgres: CATALOG_QUERY, mysql: MYSQL_CATALOG_QUERY };
  private recorder: AccessRecorder | undefined;
  private readonly redis = new RedisFootprints();
  private readonly mysql = new MysqlFootprints();
  private readonly sql = new SqlFootprints();

  /** Takes the narration records since the last call, and the facts of each database node. */
  take(records: readonly ObservedRecord[], databases: ReadonlyMap<string, DatabaseFacts>): AccessLog {
    this.recorder ??= new AccessRecorder(new Set(databases.keys()));
    const unreadSchemas = new Set<string>();
    const log = this.recorder.take(records, (call, command) => {
      const { database } = call.connection;
      const { catalog, wallAheadUs } = required(databases.get(database), 'the database of a statement');
      if ('words' in command) {
        const serverClockMs = ((call.started ?? call.sent).atUs + wallAheadUs) / 1000;
        return this.redis.of(command.words, call, serverClockMs);
      }
      if (catalog === undefined) unreadSchemas.add(database);
      if ('firstValue' in command) return this.mysql.of(command, call, catalog as MysqlCatalog | undefined);
      return this.sql.of(command, call, (catalog as Catalog[] | undefined)?.[0]);
    });
    return unreadSchemas.size === 0 ? log : { ...log, unreadSchemas: [...unreadSchemas] };
  }
}
