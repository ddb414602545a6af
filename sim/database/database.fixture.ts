// Runs small programs against real servers, for tests.
import { join } from 'node:path';
import type { ActorSpec } from '../../runtime/actor/actor.js';
import { scenario, type NodeDefinition, type ScenarioDefinition } from '../define-scenario.js';
import { nodeProcess } from '../process/node-process.js';
import { simulate, writeProject } from '../process/simulate.fixture.js';
import type { DatabaseKind } from '../process-nodes.js';
import type { DatabaseQuery } from '../properties/property.js';
import type { Scenario } from '../scenario.js';
import { mysql, postgres, redis } from './databases.js';
import { installationOf } from './engines/installation.js';
import { ServerUnavailable } from './server/server.js';

function isInstalled(kind: DatabaseKind): boolean {
  try {
    return Boolean(installationOf({ kind, binary: '', settings: {} }));
  } catch (error) {
    if (!(error instanceof ServerUnavailable) || error.cause !== undefined) throw error;
    console.warn(`skipped: ${error.message}`);
    return false;
  }
}

export const hasDatabases = isInstalled('postgres') && isInstalled('redis');
export const hasMysql = (): boolean => isInstalled('mysql');

/** What each test program can use. */
export const PRELUDE = `
  import assert from 'node:assert/strict';
  import { createRequire } from 'node:module';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { observe } from 'orrery/process';
  const load = createRequire(import.meta.url);
  async function connect(options) {
    const client = new (load('pg').Client)({ host: 'db', user: 'postgres', ...options }).on('error', () => {});
    await client.connect();
    client.value = async (sql, values) => Object.values([await client.query(sql, values)].flat().at(-1).rows[0])[0];
    client.outcome = (sql) => client.query(sql).then(() => 'ok', (error) => error.code ?? 'lost');
    return client;
  }
  const MYSQL = { host: 'db', user: 'root', database: 'test' };
  async function connectMysql(options) {
    const client = (await load('mysql2/promise').createConnection({ ...MYSQL, ...options })).on('error', () => {});
    client.value = async (sql, values) => Object.values((await client[values ? 'execute' : 'query'](sql, values))[0][0])[0];
    client.outcome = (sql) => client.query(sql).then(() => 'ok', (error) => error.code ?? 'lost');
    return client;
  }
  /** A pool of mysql2 with the interface of pg's. A statement with values is prepared. */
  function mysqlPool(options) {
    const pool = load('mysql2/promise').createPool({ ...MYSQL, ...options });
    const queryOn = (on) => async (sql, values = []) => ({
      rows: (await (values.length > 0 ? on.execute(sql.replace(/[$]\\d/g, '?'), values) : on.query(sql)))[0],
    });
    const wrap = (session) => ({ query: queryOn(session), release: () => session.release() });
    return { query: queryOn(pool), connect: async () => wrap(await pool.getConnection()) };
  }
  const connectRedis = (options) => new (load('ioredis'))({ host: 'db', ...options }).on('error', () => {});
  async function seconds(work) {
    const start = performance.now();
    await work();
    return Math.round((performance.now() - start) / 1000);
  }
`;

/** A database called `db`, and clients that each run a source and exit. By default there are no faults. */
export function databaseScenario(
  database: ActorSpec,
  clients: Readonly<Record<string, string>>,
  options: Partial<ScenarioDefinition> = {},
): Scenario {
  const ids = Object.keys(clients);
  const folder = writeProject(
    Object.fromEntries(ids.map((id) => [`${id}.mjs`, `${PRELUDE}${clients[id]}\nprocess.exit(0);`])),
  );
  const programs = Object.fromEntries(ids.map((id) => [id, () => [nodeProcess(join(folder, `${id}.mjs`))]]));
  return scenario({
    name: 'database',
    programs: { db: () => [database], ...programs },
    setup: () => ({ nodes: [{ id: 'db' }, ...ids.map((id) => ({ id, role: 'client' as const }))] }),
    faults: 'none',
    ...options,
  });
}

export interface Service {
  readonly init?: string;
  readonly isMysql?: boolean;
  /** The members of an object of functions. They can use `query`, `transaction` and, with `hasRedis`, `redis`. */
  readonly routes: string;
  /** Runs in the server once it listens. */
  readonly background?: string;
  /** It can use `call(route, argument)`. */
  readonly client: string;
  readonly poolSize?: number;
  readonly hasRedis?: boolean;
  readonly redisSettings?: Readonly<Record<string, string>>;
  readonly hasTwoReplicas?: boolean;
  /** Leaves out the database. */
  readonly hasNoDatabase?: boolean;
  /** The routes of a sink called `outside`. The server's routes can then use `call` too. */
  readonly outside?: string;
}

const SERVE = `
  load('http').createServer(async ({ url }, response) => {
    const [name, argument] = url.slice(1).split('?');
    try {
      response.end(JSON.stringify((await routes[name](argument)) ?? null));
    } catch (error) {
      response.writeHead(500).end(error.message);
    }
  }).listen(80);`;

const callTo = (host: string): string => `
  async function call(name, argument = '') {
    const response = await new Promise((done, fail) => load('http').get('http://${host}/' + name + '?' + argument, done).on('error', fail));
    const body = await load('stream/consumers').text(response);
    if (response.statusCode !== 200) throw new Error(body);
    return JSON.parse(body);
  }`;

/** An HTTP server called `api` with its databases, and one client. It has the default faults. */
export function serviceScenario(service: Service, options: Partial<ScenarioDefinition> = {}): Scenario {
  const { init, routes, background = '', client, poolSize = 5, hasRedis = false, redisSettings = {} } = service;
  const { isMysql = false } = service;
  const folder = writeProject({
    'api.mjs': `${PRELUDE}
      const pool = ${isMysql} ? mysqlPool({ connectionLimit: ${poolSize} }) : new (load('pg').Pool)({ host: 'db', user: 'postgres', max: ${poolSize} });
      pool.on?.('error', () => {}).on('connect', (session) => session.on('error', () => {}));
      const redis = ${hasRedis} && connectRedis({ host: 'cache' });
      const queryOn = (session) => async (sql, ...values) => (await session.query(sql, values)).rows;
      const query = queryOn(pool);
      async function transaction(work) {
        const session = await pool.connect();
        try {
          await session.query('begin');
          return await work(queryOn(session));
        } finally {
          await session.query('commit').finally(() => session.release());
        }
      }
      const routes = { ${routes} };
      ${SERVE}
      ${service.outside === undefined ? '' : callTo('outside')}
      ${background}`,
    'outside.mjs': `${PRELUDE} const state = {}, routes = { ${service.outside} }; ${SERVE}`,
    'client.mjs': `${PRELUDE}
      ${callTo('api')}
      ${client}
      process.exit(0);`,
  });
  const programs = {
    ...(!service.hasNoDatabase && { db: () => [(isMysql ? mysql : postgres)({ init })] }),
    ...(service.outside !== undefined && { outside: () => [nodeProcess(join(folder, 'outside.mjs'))] }),
    ...(hasRedis && { cache: () => [redis({ settings: redisSettings })] }),
    api: () => [nodeProcess(join(folder, 'api.mjs'))],
    client: () => [nodeProcess(join(folder, 'client.mjs'))],
  };
  const nodes = Object.keys(programs).flatMap((id): NodeDefinition[] => {
    if (id === 'api' && service.hasTwoReplicas)
      return [1, 2].map((n) => ({ id: `api-${n}`, program: id, hostName: id }));
    if (id === 'outside') return [{ id, role: 'sink' }];
    return [id === 'client' ? { id, role: 'client' } : { id }];
  });
  return scenario({ name: 'service', programs, setup: () => ({ nodes }), ...options });
}

/** Queries a database that has no clients. */
export async function queryFresh<T>(database: ActorSpec, read: (query: DatabaseQuery) => T): Promise<T> {
  let result: T | undefined;
  const idle = databaseScenario(database, {}, { faultMs: 1, healMs: 1 });
  await simulate(idle, { seed: 1 }, { onEnd: ({ query }) => void (result = read(query!)) });
  return result!;
}
