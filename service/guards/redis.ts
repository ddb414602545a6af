import { keyOf, tokenOf, type GuardedAttempt } from './attempt.js';

/** Sends one command, such as `['GET', 'a']`, and answers its reply. */
export type RedisCommand = (words: string[]) => Promise<unknown>;

/** A command that writes to one key, which is its first argument: `['INCRBY', 'balance', '5']`. */
export type RedisWrite = readonly [command: string, key: string, ...values: string[]];

// A script is not rolled back, so the mark is set after the write, which may be refused.
const WRITE = 'redis.call(ARGV[2], KEYS[1], unpack(ARGV, 3))';
const IF_FIRST = `if redis.call('EXISTS', KEYS[2]) == 1 then return 0 end
${WRITE}
redis.call('SET', KEYS[2], 1, 'PX', ARGV[1])
return 1`;
const IF_NEWEST = `if tonumber(redis.call('GET', KEYS[2]) or 0) > tonumber(ARGV[1]) then return 0 end
${WRITE}
redis.call('SET', KEYS[2], ARGV[1])
return 1`;

const MONTH_MS = 30 * 86_400_000;

/**
 * Guards writes to Redis; check and write are one script. Methods answer whether they have written. Where `send` rejects for
 * want of an answer, the write may have happened. In a Redis cluster the key needs a hash tag.
 */
export class RedisGuard {
  /** Remembers an execution for `rememberMs` milliseconds, 30 days by default. Throws RangeError where that is not positive. */
  constructor(
    private readonly send: RedisCommand,
    private readonly rememberMs: number = MONTH_MS,
  ) {
    if (!Number.isSafeInteger(rememberMs) || rememberMs < 1)
      throw new RangeError('rememberMs: give a whole number from 1 on');
  }

  /** Writes unless an attempt of this execution has written to that key. */
  async ifFirst(attempt: Pick<GuardedAttempt, 'idempotencyKey'>, write: RedisWrite): Promise<boolean> {
    return this.#run(IF_FIRST, `orrery-effect:${keyOf(attempt)}`, this.rememberMs, write);
  }

  /** Writes unless an attempt that was begun later, of whichever execution, has written to that key. */
  async ifNewest(attempt: Pick<GuardedAttempt, 'fencingToken'>, write: RedisWrite): Promise<boolean> {
    return this.#run(IF_NEWEST, 'orrery-fence', tokenOf(attempt), write);
  }

  async #run(script: string, mark: string, argument: number, [command, key, ...values]: RedisWrite): Promise<boolean> {
    return (
      Number(await this.send(['EVAL', script, '2', key, `${key}:${mark}`, String(argument), command, ...values])) === 1
    );
  }
}
