import { execFileSync, spawn, spawnSync, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';

/** A private server that listens only on a Unix socket in its own folder. */
export interface OwnServer {
  readonly folder: string;
  /** Ends PostgreSQL without any cleanup, so that it has to recover from its log, and starts it again. */
  crash(): Promise<void>;
  close(): Promise<void>;
}

/** Debian installs the server outside PATH, in one folder per version. */
const POSTGRESQL = '/usr/lib/postgresql';
const NOBODY = 65_534;

export function findPostgresql(): string | undefined {
  const folders = (existsSync(POSTGRESQL) ? readdirSync(POSTGRESQL) : []).map((version) =>
    join(POSTGRESQL, version, 'bin'),
  );
  return folders.find((folder) => existsSync(join(folder, 'initdb')));
}

/** Whether the server is installed. If not, prints to stderr which tests are skipped. */
export function hasServer(name: 'postgresql' | 'redis-server'): boolean {
  const isThere = name === 'postgresql' ? findPostgresql() !== undefined : spawnSync('which', [name]).status === 0;
  if (!isThere) console.warn(`skipped: tests on a real server; on Debian: apt-get install ${name}`);
  return isThere;
}

/** The options for running PostgreSQL's programs in `folder`. They refuse to run as root. */
export function postgresqlOptions(folder: string): SpawnOptions & { readonly cwd: string } {
  const isRoot = process.getuid?.() === 0;
  if (isRoot) chownSync(folder, NOBODY, NOBODY);
  return { cwd: folder, env: { LC_ALL: 'C' }, ...(isRoot ? { uid: NOBODY, gid: NOBODY } : {}) };
}

export function startPostgresql(): Promise<OwnServer> {
  const program = (name: string): string => join(findPostgresql()!, name);
  const folder = mkdtempSync(join(tmpdir(), 'orrery-sql-'));
  const options = postgresqlOptions(folder);
  execFileSync(program('initdb'), ['--no-sync', '--auth=trust', '--username=postgres', 'data'], options);
  const isReady = (): boolean => spawnSync(program('pg_isready'), ['-h', folder], options).status === 0;
  return start(program('postgres'), ['-D', 'data', '-F', '-h', '', '-k', folder], options, isReady);
}

export function startRedis(): Promise<OwnServer> {
  const cwd = mkdtempSync(join(tmpdir(), 'orrery-redis-'));
  const isReady = (): boolean => spawnSync('redis-cli', ['-s', 'socket', 'PING'], { cwd }).status === 0;
  return start('redis-server', ['--port', '0', '--unixsocket', 'socket', '--save', ''], { cwd }, isReady);
}

async function start(
  program: string,
  flags: readonly string[],
  options: SpawnOptions & { readonly cwd: string },
  isReady: () => boolean,
): Promise<OwnServer> {
  let stop: (signal: NodeJS.Signals) => Promise<unknown>;
  const close = async (): Promise<void> => {
    await stop('SIGINT');
    rmSync(options.cwd, { recursive: true });
  };
  const launch = async (): Promise<void> => {
    const server = spawn(program, flags, { ...options, stdio: 'ignore' });
    const ended = once(server, 'exit');
    stop = (signal) => (server.kill(signal), ended);
    for (let polls = 0; polls < 600; polls++) {
      if (isReady()) return;
      await wait(100);
    }
    await close();
    throw new Error(`${program} has not started`);
  };
  await launch();
  return { folder: options.cwd, close, crash: () => stop('SIGQUIT').then(launch) };
}
