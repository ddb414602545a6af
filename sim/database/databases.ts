import type { ActorSpec } from '../../runtime/actor/actor.js';
import { validateOptionNames } from '../../runtime/parsing/did-you-mean.js';
import { ProcessMessages } from '../process/messages.js';
import { PROCESS_ACTOR, type DatabaseKind } from '../process-nodes.js';
import type { MachineActorDefinition, MachineHost } from '../world/host/machine.js';
import type { Searcher } from '../world/inputs/searched-run.js';
import { initStep, isRecord, type InitCommand } from './init-steps.js';
import type { DatabaseParams } from './params.js';

/** The options of `redis`. */
export interface RedisOptions {
  /** The server's settings, by the names in its configuration file. Default: none. */
  readonly settings?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** The port on the simulated network. Default: 5432 for PostgreSQL, 3306 for MySQL and 6379 for Redis. */
  readonly port?: number | undefined;
  /** The path of the server program. Default: `$ORRERY_POSTGRES`, `$ORRERY_MYSQL` or `$ORRERY_REDIS`, or else the installed one. */
  readonly binary?: string | undefined;
  /** The run fails if a statement computes for longer than this, in real milliseconds of CPU time. Default 5,000. */
  readonly cpuLimitMs?: number | undefined;
}

/** The options of `postgres`. */
export interface PostgresOptions extends RedisOptions {
  /** A superuser to create. Any password is accepted. Default `postgres`. */
  readonly user?: string | undefined;
  /** A database to create. Default `postgres`. */
  readonly database?: string | undefined;
  /**
   * Creates the state from which every seed starts: the project's migration command, SQL, the URL of an SQL file or of a
   * folder of them, a `nodeProcess` that migrates and exits, or a list of these. The result is cached. Default: none.
   */
  readonly init?:
    | string
    | URL
    | ActorSpec
    | InitCommand
    | readonly (string | URL | ActorSpec | InitCommand)[]
    | undefined;
}

/** The options of `mysql`. */
export interface MysqlOptions extends RedisOptions, Pick<PostgresOptions, 'init'> {
  /** The user in the `DATABASE_URL` of an init command. The server accepts any user and any password. Default `root`. */
  readonly user?: string | undefined;
  /** A database to create. Default `test`. */
  readonly database?: string | undefined;
}

const COMMON_OPTIONS = ['settings', 'port', 'binary', 'cpuLimitMs'];
const SQL_OPTIONS = ['user', 'database', 'init', ...COMMON_OPTIONS];

/**
 * Runs a real PostgreSQL server as a simulated node. Return it from one of a scenario's `programs`. The node's id is its
 * host name. It needs Linux and an installed server, and never touches that server's own data.
 *
 * @throws TypeError if an option is invalid.
 */
export function postgres(options: PostgresOptions = {}): ActorSpec {
  return databaseSpec('postgres', options, SQL_OPTIONS, 5432);
}

/**
 * Runs a real MariaDB server as a simulated node, like `postgres`. It stands in for Oracle's MySQL, which cannot be simulated.
 *
 * @throws TypeError if an option is invalid.
 */
export function mysql(options: MysqlOptions = {}): ActorSpec {
  return databaseSpec('mysql', options, SQL_OPTIONS, 3306);
}

/**
 * Runs a real Redis or Valkey server as a simulated node, like `postgres`. As with Redis's defaults, a crash loses its
 * keys. If your server syncs each write, pass `settings: { appendfsync: 'always' }`.
 *
 * @throws TypeError if an option is invalid.
 */
export function redis(options: RedisOptions = {}): ActorSpec {
  return databaseSpec('redis', options, COMMON_OPTIONS, 6379);
}

function databaseSpec(kind: DatabaseKind, options: PostgresOptions, names: string[], usualPort: number): ActorSpec {
  const expect = (isValid: boolean, option: string, expected: string, value: unknown): void => {
    if (!isValid) throw new TypeError(`${kind}() needs ${expected} for ${option}, got ${JSON.stringify(value)}`);
  };
  expect(isRecord(options), 'its options', 'an object', typeof options);
  const problem = validateOptionNames(options, names);
  if (problem !== undefined) throw new TypeError(`${kind}(): ${problem}`);
  const usual = kind === 'mysql' ? { user: 'root', database: 'test' } : { user: 'postgres', database: 'postgres' };
  const { user = usual.user, database = usual.database, init = [], settings = {} } = options;
  const { port = usualPort, binary = '', cpuLimitMs = 5_000 } = options;
  for (const [option, name] of Object.entries({ user, database }))
    expect(typeof name === 'string' && /^\P{Cc}{1,63}$/u.test(name), option, 'a name of 1 to 63 characters', name);
  expect(Number.isInteger(port) && port > 0 && port < 65_536, 'port', 'an integer from 1 to 65535', port);
  expect(typeof binary === 'string', 'binary', 'a path', binary);
  expect(Number.isFinite(cpuLimitMs) && cpuLimitMs > 0, 'cpuLimitMs', 'a positive number', cpuLimitMs);
  expect(isRecord(settings), 'settings', 'an object', settings);
  const entries = Object.entries(settings).map(([name, value]) => {
    const isScalar = ['string', 'number', 'boolean'].includes(typeof value);
    expect(/^[a-z][\w.-]*$/i.test(name), 'settings', "the server's own names", name);
    // Redis would take a value that starts with two dashes for another setting.
    expect(isScalar && /^(?!--)\P{Cc}*$/u.test(String(value)), `settings.${name}`, 'a single value', value);
    const canonical = kind === 'redis' ? name : name.replaceAll('-', '_');
    const [yes, no] = kind === 'mysql' ? ['ON', 'OFF'] : ['yes', 'no'];
    return [canonical.toLowerCase(), typeof value === 'boolean' ? (value ? yes : no) : String(value)] as const;
  });
  const params: DatabaseParams = {
    ...{ kind, user, database, port, binary, cpuLimitMs },
    settings: Object.fromEntries(entries),
    init: [init].flat().map((step) => initStep(kind, step)),
  };
  return { name: PROCESS_ACTOR, definition: definitionOf(params), params: null };
}

function definitionOf(params: DatabaseParams): MachineActorDefinition & Searcher {
  const load = (file: string): unknown => process.getBuiltinModule('node:module').createRequire(import.meta.url)(file);
  return {
    database: params.kind,
    messages: ProcessMessages,
    init: () => null,
    on: {},
    start() {
      throw new Error(`${params.kind}() runs only in the simulator`);
    },
    search: (...args) => (load('../process/search-cache.js') as Searcher).search(...args),
    bindTo(host) {
      type Entry = { bindDatabase(host: MachineHost, params: DatabaseParams): ActorSpec['definition'] };
      return (load('./machine.js') as Entry).bindDatabase(host, params);
    },
  };
}
