import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { findPostgresql, postgresqlOptions } from '../../service/guards/servers.fixture.js';
import { freePort } from '../../testing/cluster/free-port.js';
import type { Place } from './place.js';

const HOST = '127.0.0.1';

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

/** Writes the configuration files of a Raft cluster, with `more` in each, and returns their paths. */
export async function writeCluster(place: Place, size: number, more: object = {}): Promise<readonly string[]> {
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
