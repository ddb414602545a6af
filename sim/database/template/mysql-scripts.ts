import { Buffer } from 'node:buffer';
import { MYSQL_COMMENT, MYSQL_QUOTED } from '../../races/access/wire/sql-text.js';
import { MysqlClient, MysqlStatementError } from '../engines/mysql-client.js';
import type { Lockstep } from '../server/lockstep.js';
import { ServerError } from '../server/server.js';
import type { Script } from './sql-file.js';

/** The one command of the `mysql` program that dumps use. */
const DELIMITER = /delimiter[ \t]+(['"`]?)(\S+)\1.*/iy;
/** The statements that can return several result sets, and then end with a result that has no columns. */
const RUNS_PROGRAM = /^(?:(?:call|begin|if|case|loop|while|repeat|for)\b|\w+\s*:)/i;
/** Only these can have a semicolon in their body. */
const MAY_HAVE_BODY = new RegExp(String.raw`^(?:create|alter|/\*)|${RUNS_PROGRAM.source}`, 'i');
/** A syntax error at the end of the text. */
const INCOMPLETE = /near '' at line \d+$/;
const HINTS = [
  [/collation: 'utf8mb4_0900/, "this MariaDB lacks MySQL's collation, so use utf8mb4_unicode_ci"],
  [/skip-grant-tables/, 'the server accepts any login, so remove the statements about users and privileges'],
] as const;

/** Runs a script in a session of its own. The server splits it, so the body of a trigger needs no `DELIMITER`. */
export function runMysqlScript(server: Lockstep, { name, sql }: Script): void {
  // A script may be larger than any statement of the application. The setting ends when the server restarts.
  new MysqlClient(server.connect(), '').query('set global max_allowed_packet = 1073741824');
  server.disconnect();
  const client = new MysqlClient(server.connect(), server.params.database);
  for (const { text, offset } of partsOf(sql)) {
    try {
      client.query(text);
    } catch (error) {
      if (!(error instanceof ServerError)) throw error;
      const start = error instanceof MysqlStatementError ? startOfFailed(client, text, error) : 0;
      const line = sql.slice(0, offset + start).split('\n').length;
      const hints = HINTS.filter(([pattern]) => pattern.test(error.message)).map(([, hint]) => hint);
      throw new ServerError(`init failed at line ${line} of ${name}: ${[error.message, ...hints].join('; ')}`);
    }
  }
  if (client.isInTransaction) throw new ServerError(`init: ${name} leaves a transaction open; end it with COMMIT`);
  server.disconnect();
}

/** The server does not say where the failed statement starts. So this passes over one statement for each result that came before. */
function startOfFailed(client: MysqlClient, text: string, { results }: MysqlStatementError): number {
  let start: number | undefined;
  let next = 0;
  for (const { 1: semicolon, 2: comment, index } of text.matchAll(tokensFor(';'))) {
    if (comment !== undefined) continue;
    start ??= index;
    if (semicolon === undefined) continue;
    const statement = text.slice(start, index);
    if (RUNS_PROGRAM.test(statement)) while (results[next]?.columns.length) next++;
    if (next >= results.length) break;
    if (MAY_HAVE_BODY.test(statement) && isIncomplete(client, statement)) continue;
    start = undefined;
    next++;
  }
  return start ?? 0;
}

/** Lets the server parse a statement without running it. */
function isIncomplete(client: MysqlClient, statement: string): boolean {
  try {
    client.query(`prepare orrery_init from x'${Buffer.from(statement).toString('hex')}'`);
    return false;
  } catch (error) {
    if (!(error instanceof MysqlStatementError)) throw error;
    return INCOMPLETE.test(error.message);
  }
}

/**
 * Splits a script at each `DELIMITER` command, and at each delimiter other than the semicolon. Neither counts in a string or a
 * comment, and the command only counts where a statement can start.
 */
function* partsOf(sql: string): Generator<{ readonly text: string; readonly offset: number }> {
  let tokens = tokensFor(';');
  let offset: number | undefined;
  /** Where the last token ends that is no comment. */
  let end = 0;
  for (let match; (match = tokens.exec(sql));) {
    const [, delimiter, comment] = match;
    if (comment !== undefined) continue;
    DELIMITER.lastIndex = match.index;
    const next = offset === undefined || sql[end - 1] === ';' ? DELIMITER.exec(sql)?.[2] : undefined;
    if (next !== undefined) {
      tokens = tokensFor(next);
      tokens.lastIndex = DELIMITER.lastIndex;
    } else if (delimiter === undefined || delimiter === ';') {
      offset ??= match.index;
      end = tokens.lastIndex;
      continue;
    }
    if (offset !== undefined) yield { text: sql.slice(offset, end), offset };
    offset = undefined;
  }
  if (offset !== undefined) yield { text: sql.slice(offset, end), offset };
}

function tokensFor(delimiter: string): RegExp {
  return new RegExp(`(${RegExp.escape(delimiter)})|(${MYSQL_COMMENT.source})|${MYSQL_QUOTED.source}|\\S`, 'g');
}
