// Finds the connection pools of a process, so that a test with `operations` can see a connection that is never released.
// The traffic does not show that, because such a connection looks like an idle one.
import type { PoolTracker } from '../process.js';
import { onFirstAssignment } from './on-assignment.js';

type Pool = Record<string, { readonly length: number }>;

interface Library {
  readonly file: RegExp;
  /** The export that is the pool's class, unless the module itself is. */
  readonly className?: string;
  /** The pool's list of connections. The constructor assigns it. */
  readonly list: string;
  /** The list of those among them that are not in use. */
  readonly idleList?: string;
}

/** Knex uses tarn. TypeORM, Kysely, Drizzle and Prisma's adapter for PostgreSQL use the pool of their driver. */
const LIBRARIES: readonly Library[] = [
  { file: /[\\/]pg-pool[\\/]index\.js$/, list: '_clients', idleList: '_idle' },
  { file: /[\\/]mysql2[\\/]lib[\\/](base[\\/])?pool\.js$/, list: '_allConnections', idleList: '_freeConnections' },
  { file: /[\\/]tarn[\\/]dist[\\/]Pool\.js$/, className: 'Pool', list: 'used' },
  { file: /[\\/]sequelize-pool[\\/]lib[\\/]Pool\.js$/, className: 'Pool', list: '_inUseObjects' },
];

export class ConnectionPools implements PoolTracker {
  private readonly pools = new Map<Pool, Library>();

  /** Called for each CommonJS module. */
  loaded(file: string, module: { readonly exports: unknown }): void {
    const library = LIBRARIES.find((each) => each.file.test(file));
    if (library === undefined) return;
    const { className, list } = library;
    const type: unknown = className === undefined ? module.exports : Object(module.exports)[className];
    if (typeof type !== 'function') return;
    onFirstAssignment(type.prototype, list, (pool: Pool, value) => (this.pools.set(pool, library), value));
  }

  /** How many connections the application has taken and not released. */
  countInUse(): number {
    let count = 0;
    for (const [pool, { list, idleList }] of this.pools)
      count += (pool[list]?.length ?? 0) - (idleList === undefined ? 0 : (pool[idleList]?.length ?? 0));
    return count;
  }
}
