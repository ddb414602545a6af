import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Installation } from '../engines/engine.js';
import { PostgresClient } from '../engines/postgres-client.js';
import { COMMAND_EXAMPLE } from '../params.js';
import type { Lockstep } from '../server/lockstep.js';
import { ServerError } from '../server/server.js';
import { migrationsIn } from './migration-folder.js';
import { ScriptSession } from './script-session.js';
import { readScript, refuseArchive, type Script } from './sql-file.js';
import { splitStatements } from './sql-statements.js';

/** pg_dump 17 starts every dump with this default, which older servers do not know. */
const NEWER_DEFAULT = { statement: 'SET transaction_timeout = 0', major: 17 };
const USE_PSQL = "run the file with init: { command: 'psql -v ON_ERROR_STOP=1 -f schema.sql', inputs: ['schema.sql'] }";

/** Reads a file, or the SQL files in a folder and its subfolders. It adds what it has read to `inputs`. */
export function scriptsAt(location: string, inputs: Set<string>): readonly Script[] {
  const root = pathOf(location);
  if (!existsSync(root)) throw new ServerError(`init: ${root} does not exist; correct the path`);
  if (existsSync(join(root, 'toc.dat'))) refuseArchive(root, 'directory');
  const paths = statSync(root).isDirectory() ? migrationsIn(root, inputs) : [root];
  if (paths.length === 0 || /\.[cm]?[jt]s$/.test(root))
    throw new ServerError(`init: found no SQL at ${root}; run your migration tool with ${COMMAND_EXAMPLE}`);
  for (const path of paths) inputs.add(path);
  return paths.map(readScript);
}

function pathOf(location: string): string {
  return location.startsWith('file:') ? fileURLToPath(location) : location;
}

/** Runs a script statement by statement, in a session of its own. */
export function runScript(server: Lockstep, { name, sql }: Script): void {
  const { installation, params } = server;
  const client = new PostgresClient(server.connect(), params.user, params.database);
  const session = new ScriptSession(client);
  for (const statement of splitStatements(sql)) {
    const { text, offset, psqlCommand } = statement;
    const fail = (problem: string): never => {
      throw new ServerError(`init failed at line ${sql.slice(0, offset).split('\n').length} of ${name}: ${problem}`);
    };
    if (psqlCommand !== undefined) fail(`${psqlCommand} is a command of psql; remove it, or ${USE_PSQL}`);
    if (text === NEWER_DEFAULT.statement && installation.major < NEWER_DEFAULT.major) continue;
    try {
      session.run(statement);
    } catch (error) {
      if (!(error instanceof ServerError)) throw error;
      fail([error.message, ...likelyCauses(sql, text, installation)].join('; '));
    }
  }
  try {
    session.commit();
  } catch (error) {
    throw error instanceof ServerError ? new ServerError(`init failed at the end of ${name}: ${error.message}`) : error;
  }
  if (client.isInTransaction) throw new ServerError(`init: ${name} leaves a transaction open; end it with COMMIT`);
  server.disconnect();
}

function* likelyCauses(script: string, statement: string, { major, version, engine }: Installation): Generator<string> {
  const headers = script.slice(0, 2_000).matchAll(/^-- Dumped (?:from database|by pg_dump) version (\d+)/gm);
  const dumpMajor = Math.max(0, ...Array.from(headers, (match) => Number(match[1])));
  if (dumpMajor > major)
    yield `the dump comes from the newer PostgreSQL ${dumpMajor}, and this server is ${version}; install version ${dumpMajor}, and set ${engine.variable} to its path`;
  if (dumpMajor > 0 && /^(GRANT|REVOKE) | OWNER TO /.test(statement))
    yield 'a dump does not create roles, so run pg_dump with --no-owner --no-privileges';
  const variable = /[\s(=,](:(['"]?)[a-z_]\w*\2)/i.exec(statement)?.[1];
  if (variable !== undefined) yield `if ${variable} is a variable of psql, ${USE_PSQL}`;
}
