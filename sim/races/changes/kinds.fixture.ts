// Turns the lists of writes into statements that can all run on one server.
import { queryFresh } from '../../database/database.fixture.js';
import { postgres, redis } from '../../database/databases.js';
import { TABLE, type PostgresWrite } from './postgres/writes.fixture.js';
import { KEYS, REDIS_UNCOMPARED } from './redis/writes.fixture.js';

export interface Kind extends PostgresWrite {
  /** Part of the name of all data that it writes. */
  readonly name: string;
  readonly setup: string;
}

export const SETTINGS = { max_prepared_transactions: 2 };

/** Defines `run(commands)` in a program that has a client called `redis`. Three words stand for binary arguments. */
export const REDIS_RUNNER = `
  const payloads = {
    LIBRARY: async () => "#!lua name=library\\nredis.register_function('f', function() end)",
    FUNCTIONS: () => redis.callBuffer('FUNCTION', 'DUMP'),
    DUMP: () => redis.callBuffer('EVAL', "redis.call('SET', 'd', 1) return ({ redis.call('DUMP', 'd'), redis.call('DEL', 'd') })[1]", 0),
  };
  async function run(commands) {
    for (const [name, ...args] of commands.split(';').map((line) => line.trim().split(' ')))
      if (name) await redis.call(name, await Promise.all(args.map((arg) => payloads[arg]?.() ?? Buffer.from(arg, 'latin1'))));
  }`;

export async function postgresKinds(writes: Readonly<Record<string, PostgresWrite>>): Promise<readonly Kind[]> {
  const hasMerge = await queryFresh(postgres(), (query) =>
    query('db', "select from pg_get_keywords() where word = 'merge'"),
  );
  return Object.entries(writes)
    .filter(([key]) => key !== 'merge' || hasMerge.length > 0)
    .map(([key, write]) => {
      const name = `the_${key}`;
      return JSON.parse(JSON.stringify({ name, setup: TABLE, ...write }).replaceAll('@', name));
    });
}

/** As `COMMAND` returns it. */
type Command = readonly [name: string, ...rest: unknown[]];

export function redisCommands(): Promise<readonly Command[]> {
  return queryFresh(redis(), (query) => query('db', 'COMMAND') as Command[]);
}

export function commandsOf(line: string): readonly string[] {
  return line.split(';').flatMap((command) => command.trim() || []);
}

/** Leaves out the lines with a command that the server does not know. */
export function redisKinds(lines: readonly string[], commands: readonly Command[], prefix: string): readonly Kind[] {
  const known = new Set(commands.map(([name]) => name));
  return lines.flatMap((line, index) => {
    const name = `${prefix}-${index}-`.replace(/\d/g, (digit) => 'abcdefghij'.charAt(Number(digit)));
    const setup = [...new Set(line.match(/(?<=@)\w+/g))].map((key) => KEYS[key] ?? '').join(';');
    if (commandsOf(`${setup};${line}`).some((command) => !known.has(command.replace(/ .*/, '').toLowerCase())))
      return [];
    const lasting = REDIS_UNCOMPARED.includes(line) && {
      uncompared: line.split(' ').slice(0, 2).join(' '),
      revert: '',
    };
    const unknownType = line.includes('@array') && { uncompared: `${name}array` };
    return { name, ...unknownType, setup: setup.replaceAll('@', name), write: line.replaceAll('@', name), ...lasting };
  });
}
