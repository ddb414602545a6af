import { spawnSync } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import type { DatabaseKind } from '../../process-nodes.js';
import type { DatabaseParams } from '../params.js';
import { serverUser } from '../server/folders.js';
import { nativeFolder, requireSupportedSystem } from '../server/native-build.js';
import { ServerError, ServerUnavailable } from '../server/server.js';
import type { Engine, Installation } from './engine.js';
import { mysqlEngine } from './mysql.js';
import { postgresEngine } from './postgres.js';
import { redisEngine } from './redis.js';

export const ENGINES: Readonly<Record<DatabaseKind, Engine>> = {
  postgres: postgresEngine,
  mysql: mysqlEngine,
  redis: redisEngine,
};

const known = new Map<string, Installation>();

/** Finds the server program, and checks that it can run here with these settings. */
export function installationOf({
  kind,
  binary,
  settings,
}: Pick<DatabaseParams, 'kind' | 'binary' | 'settings'>): Installation {
  const engine = ENGINES[kind];
  const reserved = Object.keys(settings).find((name) => engine.reservedSettings.test(name));
  if (reserved !== undefined) throw new ServerError(`the simulator controls ${reserved}; remove it from settings`);
  const given = binary || process.env[engine.variable] || undefined;
  const key = `${kind} ${given}`;
  if (!known.has(key)) {
    requireSupportedSystem();
    const installation = inspect(engine, find(engine, given));
    nativeFolder();
    known.set(key, installation);
  }
  return known.get(key)!;
}

function remedy({ packageName, isInConda, variable, programNames }: Engine): string {
  const conda = isInConda ? ` or \`conda install -c conda-forge ${packageName}\`` : '';
  return `run \`sudo apt-get install ${packageName}\`${conda}, or set ${variable} or the option binary to the path of ${programNames[0]}`;
}

/** @param given A program, or its folder. */
function find(engine: Engine, given: string | undefined): string {
  const path = (process.env['PATH'] ?? '').split(delimiter).filter(Boolean);
  const within = (folders: readonly string[], names = engine.programNames): string[] =>
    folders.flatMap((folder) => names.map((name) => resolve(folder, name)));
  const candidates =
    given === undefined
      ? within([...path, ...engine.usualFolders()])
      : [resolve(given), ...within([given]), ...within(path, [given])];
  const found = candidates.find((file) => existsSync(file) && statSync(file).isFile());
  if (found !== undefined) return found;
  throw new ServerUnavailable(`${engine.name} was not found${given ? ` at ${given}` : ''}; ${remedy(engine)}`);
}

function inspect(engine: Engine, binary: string): Installation {
  const options = { ...serverUser, cwd: '/', env: {}, encoding: 'utf8', timeout: 60_000 } as const;
  const { error, stdout, stderr } = spawnSync(binary, ['--version'], options);
  if (error !== undefined && serverUser !== undefined)
    throw new ServerUnavailable(
      `the user nobody, who runs servers for root, cannot start ${binary} (${(error as NodeJS.ErrnoException).code}); install it where all users can read it, such as /opt, or run as an ordinary user`,
    );
  const { name, number } = versionIn(stdout ?? '') ?? {};
  const major = parseInt(number ?? '0', 10);
  if (name?.replace('Valkey', 'Redis') === engine.name && major >= engine.oldestMajor)
    return { engine, binary, version: `${name} ${number}`, major };
  if (name === 'MySQL')
    throw new ServerUnavailable(
      `${binary} is Oracle's MySQL ${number}, which cannot be simulated; MariaDB stands in for it, so ${remedy(engine)}`,
    );
  const output = (error?.message ?? stdout + stderr).trim().split('\n', 1)[0]!.slice(0, 200);
  throw new ServerUnavailable(
    `${binary} is not ${engine.name} ${engine.oldestMajor} or newer (${JSON.stringify(output)}); ${remedy(engine)}`,
  );
}

/** Reads the output of `--version`. Valkey 7 calls itself only "Server". */
export function versionIn(output: string): { readonly name: string; readonly number: string } | undefined {
  const [, mysqlNumber, fork] = /\bVer (\d[\d.]*)(-MariaDB)?/.exec(output) ?? [];
  if (mysqlNumber !== undefined) return { name: fork === undefined ? 'MySQL' : 'MariaDB', number: mysqlNumber };
  const [, name = 'Valkey', number] =
    /(?:(PostgreSQL|Redis|Valkey)(?:\) | server v=)|^Server v=)(\d[\w.]*)/.exec(output) ?? [];
  return number === undefined ? undefined : { name, number };
}
