import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { generateToken, hashOf, writeTokenList } from '../../service/http/access/token-list.js';
import { findPostgresql, postgresqlOptions } from '../../tasks/guards/servers.fixture.js';
import { freePort } from '../../test-support/free-port.js';
import { singleEtcdArguments } from '../../props/trials/cluster/checked-cluster.js';
import type { Place } from './place.js';

const HOST = '127.0.0.1';
const ROLES = ['producer', 'worker', 'worker+producer'] as const;
const ORRERY = fileURLToPath(new URL('../../cli/main.js', import.meta.url));

/** Starts a Redis server that syncs every write to disk before it responds. Resolves to its port. */
export async function startRedis(place: Place): Promise<number> {
  const port = await freePort();
  const durable = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
  place.run('redis-server', ['--bind', HOST, '--port', String(port), ...durable]);
  await place.until('Redis listens', () => isListening(port));
  return port;
}

/** Starts a PostgreSQL server with its default settings, which sync every commit to disk. Resolves to its port. */
export async function startPostgresql(place: Place): Promise<number> {
  const program = (name: string): string => join(findPostgresql() ?? '', name);
  const port = await freePort();
  const address = ['-h', HOST, '-p', String(port)];
  const options = postgresqlOptions(place.folder);
  execFileSync(program('initdb'), ['--no-sync', '--auth=trust', '--username=postgres', 'data'], options);
  place.run(program('postgres'), ['-D', 'data', '-k', '', ...address], options);
  await place.until('PostgreSQL is ready', async () => spawnSync(program('pg_isready'), address).status === 0);
  return port;
}

/** Starts an etcd server that compacts its history every minute, with its data in `etcd/`. Resolves to its address. */
export async function startEtcd(place: Place): Promise<string> {
  const [port, peerUrl] = [await freePort(), `http://${HOST}:${await freePort()}`];
  const url = `http://${HOST}:${port}`;
  // etcd keeps its log in memory and on disk until a snapshot, which by default comes after 100,000 writes.
  const flags = ['--auto-compaction-retention=1m', '--snapshot-count=5000'];
  place.run('etcd', [...singleEtcdArguments('etcd', url, peerUrl), ...flags]);
  await place.until('etcd listens', () => isListening(port));
  return `${HOST}:${port}`;
}

/** Starts `orrery node` as a cluster of one, with a token for each role that an application can have. */
export async function startOrreryServer(
  place: Place,
  program = ORRERY,
): Promise<{ readonly url: string; readonly tokens: Readonly<Record<(typeof ROLES)[number], string>> }> {
  const tokens = { producer: generateToken(), worker: generateToken(), 'worker+producer': generateToken() };
  const created = new Date().toISOString();
  const listed = ROLES.map((role) => ({
    name: role.replace('+', '-'),
    role,
    sha256: hashOf(tokens[role]),
    created,
  }));
  writeTokenList(join(place.folder, 'tokens.json'), listed);
  const listen = `${HOST}:${await freePort()}`;
  const [config = ''] = await writeCluster(place, 1, { http: { listen, tokens: 'tokens.json' } });
  place.run(process.execPath, [...process.execArgv, program, 'node', '--config', config]);
  const url = `http://${listen}`;
  await place.until(
    'the node is ready',
    async () => (await fetch(`${url}/health/ready`).catch(() => undefined))?.ok === true,
  );
  return { url, tokens };
}

/** Writes the configuration files of a Raft cluster, with `more` in each, and returns their paths. */
export async function writeCluster(
  place: Pick<Place, 'folder'>,
  size: number,
  more: object = {},
): Promise<readonly string[]> {
  const addresses: [node: string, address: string][] = [];
  for (let n = 1; n <= size; n++) addresses.push([`n${n}`, `${HOST}:${await freePort()}`]);
  return addresses.map(([node, listen]) => {
    const file = join(place.folder, `${node}.json`);
    const peers = Object.fromEntries(addresses.filter(([other]) => other !== node));
    const config = { node, cluster: 'bench', listen, peers, coordinator: 'raft', dataDirectory: node, ...more };
    writeFileSync(file, JSON.stringify(config));
    return file;
  });
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, HOST, () => resolve(socket.destroy().destroyed)).on('error', () => resolve(false));
  });
}
