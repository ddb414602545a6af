import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { PostgresClient } from '../engines/postgres-client.js';
import type { Lockstep } from '../server/lockstep.js';
import { ServerError } from '../server/server.js';
import { splitStatements } from './sql-statements.js';

const FILE_BYTES_MAX = 256 * 1024 * 1024;
/** Migration tools keep the way back in such files, or after such a comment. */
const DOWN_FILE = /(^|[._-])down\.sql$|\.undo\.|^U[\d._]+__/;
const DOWN_SECTION = /^--\s*(migrate:down|down migration|\+(goose|migrate) down)\b[^]*/im;

interface Script {
  readonly name: string;
  readonly sql: string;
}

/** Reads a file, or the SQL files in a folder and its subfolders. It adds what it has read to `inputs`. */
export function scriptsAt(location: string, inputs: Set<string>): readonly Script[] {
  const root = location.startsWith('file:') ? fileURLToPath(location) : location;
  if (!existsSync(root)) throw new ServerError(`init: ${root} does not exist; correct the path`);
  const { compare } = new Intl.Collator('en', { numeric: true });
  const read = (path: string): Script[] => {
    inputs.add(path);
    const status = statSync(path);
    if (status.isDirectory())
      return readdirSync(path, { withFileTypes: true })
        .filter((entry) => entry.isDirectory() || (entry.name.endsWith('.sql') && !DOWN_FILE.test(entry.name)))
        .sort((a, b) => compare(a.name, b.name))
        .flatMap(({ name }) => read(join(path, name)));
    if (!status.isFile() || status.size > FILE_BYTES_MAX)
      throw new ServerError(`init: ${path} must be a file of at most 256 MiB`);
    return [{ name: path, sql: readFileSync(path, 'utf8').replace(DOWN_SECTION, '') }];
  };
  const scripts = /\.[cm]?[jt]s$/.test(root) ? [] : read(root);
  if (scripts.length > 0) return scripts;
  throw new ServerError(`init: found no SQL at ${root}; to run a migration program, pass nodeProcess(url, { env })`);
}

/** Runs a script as `psql` does: statement by statement, in a session of its own. */
export function runScript(server: Lockstep, { name, sql }: Script): void {
  const client = new PostgresClient(server.connect(), server.params.user, server.params.database);
  for (const { text, offset, copyData } of splitStatements(sql)) {
    try {
      if (text.startsWith('\\')) throw new ServerError(`${text.split(/\s/, 1)[0]} is a command of psql; remove it`);
      if (copyData === undefined) client.query(text, []);
      else client.copy(text, copyData);
    } catch (error) {
      if (!(error instanceof ServerError)) throw error;
      throw new ServerError(
        `init failed at line ${sql.slice(0, offset).split('\n').length} of ${name}: ${error.message}`,
      );
    }
  }
  if (client.isInTransaction) throw new ServerError(`init: ${name} leaves a transaction open; end it with COMMIT`);
  server.disconnect();
}
