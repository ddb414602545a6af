// Turns a migration or a dump into the SQL that should run.
import { readFileSync, statSync } from 'node:fs';
import { readText } from '../../../runtime/node/read-text.js';
import { ServerError } from '../server/server.js';

const FILE_BYTES_MAX = 256 * 1024 * 1024;
/** The comments with which migration tools start the two sections of a file. */
const UP_MARKER = /^--[ \t]*((migrate:up|\+(goose|migrate) up|up migration)\b|up[ \t\r]*$)/im;
const DOWN_MARKER = /^--\s*((migrate:down|\+(goose|migrate) down)\b|down migration\W*$|-- create above \/ drop below)/i;
/** These are ordinary comments, unless the file has marked its up section. */
const PAIRED_DOWN_MARKER = /^--\s*down( migration\b|\s*$)/i;

export interface Script {
  readonly name: string;
  readonly sql: string;
}

export function readScript(path: string): Script {
  const status = statSync(path, { throwIfNoEntry: false });
  if (status?.isFile() !== true || status.size > FILE_BYTES_MAX)
    throw new ServerError(`init: ${path} must be a file of at most 256 MiB`);
  const bytes = readFileSync(path);
  const start = bytes.toString('latin1', 0, 8);
  if (start.startsWith('PGDMP')) refuseArchive(path, 'custom');
  if (start === 'toc.dat\0') refuseArchive(path, 'tar');
  if (start.startsWith('\x1f\x8b')) throw new ServerError(`init: ${path} is compressed with gzip; unpack it`);
  // Converting such a dump to UTF-8 would change its binary values.
  const isMysqlDump = /^-- (MySQL|MariaDB) dump /m.test(bytes.toString('latin1', 0, 200));
  const sql = readText(bytes, (problem) => {
    const reason = isMysqlDump ? 'not UTF-8; dump the database again with --hex-blob' : problem;
    return new ServerError(`init: ${path} is ${reason}`);
  });
  // PostgreSQL's protocol ends a statement at this character.
  if (sql.includes('\0'))
    throw new ServerError(`init: ${path} has a NUL character, so it is not SQL; save it as UTF-8`);
  return { name: path, sql: withoutDownSections(sql) };
}

export function refuseArchive(path: string, format: string): never {
  throw new ServerError(
    `init: ${path} is a ${format}-format dump, not SQL; convert it with pg_restore --no-owner --no-privileges -f schema.sql`,
  );
}

/** The other lines keep their numbers. */
function withoutDownSections(sql: string): string {
  const hasUpMarker = UP_MARKER.test(sql);
  let isDown = false;
  const sections = sql.split(/^(?=--)/m).map((section) => {
    const comment = section.split('\n', 1)[0]!;
    if (UP_MARKER.test(comment)) isDown = false;
    else isDown ||= DOWN_MARKER.test(comment) || (hasUpMarker && PAIRED_DOWN_MARKER.test(comment));
    return isDown ? section.replace(/.+/g, '') : section;
  });
  return sections.join('');
}
