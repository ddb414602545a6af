import { MysqlClient, MysqlStatementError } from '../engines/mysql-client.js';
import type { Lockstep } from '../server/lockstep.js';
import { ServerError } from '../server/server.js';
import type { Script } from './sql-file.js';

/** The one command of the `mysql` program that dumps use. */
const DELIMITER = /^[ \t]*delimiter[ \t]+(\S+).*$/im;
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
      const line = sql.slice(0, offset).split('\n').length;
      const statement = error instanceof MysqlStatementError ? `statement ${error.index + 1} from ` : '';
      const hints = HINTS.filter(([pattern]) => pattern.test(error.message)).map(([, hint]) => hint);
      throw new ServerError(
        `init failed at ${statement}line ${line} of ${name}: ${[error.message, ...hints].join('; ')}`,
      );
    }
  }
  if (client.isInTransaction) throw new ServerError(`init: ${name} leaves a transaction open; end it with COMMIT`);
  server.disconnect();
}

/** Splits a script at each `DELIMITER`, and wherever a line ends with a delimiter other than the semicolon. */
function* partsOf(sql: string): Generator<{ readonly text: string; readonly offset: number }> {
  const pieces = [';', ...sql.split(DELIMITER)];
  let offset = 0;
  for (let index = 0; index < pieces.length; index += 2) {
    const [delimiter = ';', section = ''] = pieces.slice(index, index + 2);
    for (const part of delimiter === ';'
      ? [section]
      : section.split(new RegExp(`${RegExp.escape(delimiter)}\\s*?$`, 'm'))) {
      const text = part.trim();
      offset = sql.indexOf(text, offset);
      if (text !== '') yield { text, offset };
      offset += text.length;
    }
  }
}
