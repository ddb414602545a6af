// Gives short names to the statements that a client sends, such as `UPDATE accounts`, so that faults can be aimed at them.
import { withoutIds } from './activity.js';
import type { DatabaseKind } from '../../process-nodes.js';

/** A name is taken from this much of a message. */
const HEAD_BYTES = 16_384;
const NAME_LENGTH_MAX = 60;
const PREPARED_MAX = 10_000;

/** Follows the client's half of one connection. Bytes are given as Latin-1 strings. */
export abstract class StatementNames {
  private unread = '';
  private bytesToSkip = 0;

  /** Returns the names of the statements that these bytes start. */
  read(bytes: string): readonly string[] {
    const names: string[] = [];
    const text = this.unread + bytes;
    let offset = this.bytesToSkip;
    while (offset < text.length) {
      const length = this.readMessage(text.slice(offset, offset + HEAD_BYTES), names);
      if (length === undefined) break;
      offset += length;
    }
    this.unread = text.slice(offset);
    this.bytesToSkip = Math.max(0, offset - text.length);
    return names.map((name) => name.replace(/[^ -~]+/g, '?').slice(0, NAME_LENGTH_MAX));
  }

  /** Returns the length of the message that starts `head`, or undefined if more of it must arrive first. */
  protected abstract readMessage(head: string, names: string[]): number | undefined;
}

class PostgresNames extends StatementNames {
  private readonly prepared = new Map<string, string>();

  protected readMessage(head: string, names: string[]): number | undefined {
    if (head.length < 5) return undefined;
    // The messages that open a session have no type, and start with the high byte of their length.
    const start = head[0] === '\0' ? 0 : 1;
    const size = [0, 1, 2, 3].reduce((sum, index) => sum * 256 + head.charCodeAt(start + index), 0);
    const length = start + Math.max(4, size);
    if (head.length < Math.min(length, HEAD_BYTES)) return undefined;
    const [first = '', second = ''] = head.slice(5, length).split('\0', 2);
    if (head[0] === 'Q') names.push(sqlName(first));
    if (head[0] === 'P') {
      if (this.prepared.size === PREPARED_MAX) this.prepared.clear();
      this.prepared.set(first, sqlName(second));
    }
    const name = head[0] === 'P' || head[0] === 'B' ? this.prepared.get(head[0] === 'P' ? first : second) : undefined;
    if (name !== undefined && name !== names.at(-1)) names.push(name);
    return length;
  }
}

const PREPARE = 'PREPARE';
const MYSQL_COMMANDS = Object.freeze({ query: 3, prepare: 22, execute: 23, bulk: 250 });
/** The id with which a client executes the statement that it has just prepared, without waiting for the reply. */
const LAST_PREPARED = 0xff_ff_ff_ff;

/** MariaDB numbers the prepared statements of a new session from 1, so the client's bytes are enough to follow them. */
class MysqlNames extends StatementNames {
  private readonly prepared = new Map<number, string>();
  private lastId = 0;

  protected readMessage(head: string, names: string[]): number | undefined {
    if (head.length < 4) return undefined;
    const integer = (start: number, size: number): number =>
      [...head.slice(start, start + size)].reduceRight((sum, byte) => sum * 256 + byte.charCodeAt(0), 0);
    const length = 4 + integer(0, 3);
    if (head.length < Math.min(length, HEAD_BYTES)) return undefined;
    // Only the first packet of a command has the sequence number 0.
    const command = head[3] === '\0' ? integer(4, 1) : undefined;
    const name = (): string => sqlName(head.slice(5, length).replace(/\\[^]|`/g, ''));
    if (command === MYSQL_COMMANDS.query) names.push(name());
    if (command === MYSQL_COMMANDS.prepare) {
      if (this.prepared.size === PREPARED_MAX) this.prepared.clear();
      this.prepared.set(++this.lastId, name());
      names.push(PREPARE);
    }
    if (command === MYSQL_COMMANDS.execute || command === MYSQL_COMMANDS.bulk) {
      if (names.at(-1) === PREPARE) names.pop();
      names.push(this.prepared.get(integer(5, 4) === LAST_PREPARED ? this.lastId : integer(5, 4)) ?? 'EXECUTE');
    }
    return length;
  }
}

function sqlName(sql: string): string {
  const code = sql.replace(/--.*|\/\*[^]*?(?:\*\/|$)|'[^']*'?/g, ' ').replaceAll('"', '');
  const verb = /[a-z]+/i.exec(code)?.[0].toUpperCase() ?? 'EMPTY';
  const table = /\b(?:from|into|update|table(?: if(?: not)? exists)?)\s+(?:only\s+)?(?:\w+\.)?(\w+)/i.exec(code)?.[1];
  return table === undefined ? verb : `${verb} ${withoutIds(table)}`;
}

/** The first argument of these commands is a secret or a script. */
const KEYLESS = /^(AUTH|HELLO|EVAL(_RO)?)$/;

class RedisNames extends StatementNames {
  private words: string[] = [];
  /** How many words make up the name of the current command. */
  private wordCount = 0;

  protected readMessage(head: string, names: string[]): number | undefined {
    const start = head.indexOf('\n') + 1;
    if (start === 0) return head.length === HEAD_BYTES ? HEAD_BYTES : undefined;
    const count = Number(/^[*$](\d+)/.exec(head)?.[1] ?? 0);
    if (head[0] !== '$') {
      this.words = [];
      this.wordCount = Math.min(2, count);
      return start;
    }
    if (this.words.length < this.wordCount) {
      if (head.length < Math.min(start + count, HEAD_BYTES)) return undefined;
      if (this.words.push(head.slice(start, start + count)) === this.wordCount) names.push(commandName(this.words));
    }
    return start + count + 2;
  }
}

function commandName([first = '', key]: readonly string[]): string {
  const command = first.toUpperCase();
  if (key === undefined || KEYLESS.test(command)) return command;
  return `${command} ${command.startsWith('EVALSHA') ? key.slice(0, 8) : withoutIds(key.replace(/:[^]*/, ':*'))}`;
}

export function statementNames(kind: DatabaseKind): StatementNames {
  return new { postgres: PostgresNames, mysql: MysqlNames, redis: RedisNames }[kind]();
}
