import { keyOf, tokenOf, type GuardedAttempt } from './attempt.js';

/** Sends one Redis command, such as `['GET', 'a']`, and resolves with its reply. */
export type RedisCommand = (words: string[]) => Promise<unknown>;

/** A Redis command that writes to one key, which is its first argument: `['INCRBY', 'balance', '5']`. */
export type RedisWrite = readonly [command: string, key: string, ...values: string[]];

// KEYS[1] is the application's key, and KEYS[2] its marker. ARGV[1] is the marker's lifetime or the fencing token, and
// the rest of ARGV is the write.
// Redis does not roll back a failed script. So do the write first, and only then set the key that marks it as done.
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
 * Guards writes to Redis. The check and the write run atomically in one Lua script. If `send` rejects without a reply,
 * the write may have happened. In Redis Cluster, the key needs a hash tag.
 *
 * @example
 * ```ts
 * const guard = new RedisGuard((words) => redis.sendCommand(words));
 * scheduler.handle('credit', (cents: number, context) => guard.ifFirst(context, ['INCRBY', 'balance', `${cents}`]));
 * ```
 */
export class RedisGuard {
  /** @param rememberMs How long `ifFirst` remembers a run. Default 30 days. Throws RangeError unless positive. */
  constructor(
    private readonly send: RedisCommand,
    private readonly rememberMs: number = MONTH_MS,
  ) {
    if (!Number.isSafeInteger(rememberMs) || rememberMs < 1)
      throw new RangeError('rememberMs: must be a positive whole number');
  }

  /** Writes unless an attempt of the same run has already written to the key. Resolves with true if it wrote. */
  async ifFirst(attempt: Pick<GuardedAttempt, 'idempotencyKey'>, write: RedisWrite): Promise<boolean> {
    return this.#run(IF_FIRST, `orrery-effect:${keyOf(attempt)}`, this.rememberMs, write);
  }

  /** Writes unless a later attempt, of any run, has already written to the key. Resolves with true if it wrote. */
  async ifNewest(attempt: Pick<GuardedAttempt, 'fencingToken'>, write: RedisWrite): Promise<boolean> {
    return this.#run(IF_NEWEST, 'orrery-fence', tokenOf(attempt), write);
  }

  async #run(script: string, markerSuffix: string, argument: number, write: RedisWrite): Promise<boolean> {
    const [command, key, ...values] = write;
    const keys = [key, `${key}:${markerSuffix}`];
    const reply = await this.send(['EVAL', script, '2', ...keys, String(argument), command, ...values]);
    return Number(reply) === 1;
  }
}
