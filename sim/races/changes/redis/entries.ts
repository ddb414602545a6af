// Reads and restores whole keys.
import type { Calls } from '../change-log.js';
import { command } from './session.js';

/** A key in one numbered database. */
export interface Entry {
  readonly key: string;
  readonly database: number;
  /** Negative if the key does not expire. */
  readonly ttlMs: number;
  /** The reply of `DUMP`, from which the key is restored. */
  readonly dump: string;
  /** The reply of `TYPE`, such as `hash`. */
  readonly type: string;
  /** The value as the script `READ` returns it for this type. An empty string for an unknown type. */
  readonly contents: unknown;
  /** The fields of a hash that expire. */
  readonly expiringFields: readonly (readonly [field: string, value: string, ttlMs: number])[];
}

type Reply = [string, number, number, string, string, unknown, Entry['expiringFields']];

/**
 * A Lua script that returns one `Reply` for each key in each database. Its first argument says whether the fields of a hash can
 * expire. The other arguments are the keys. It is a script so that all keys are read at one moment.
 */
const READ = `
  local reads = { string = {'GET'}, hash = {'HGETALL'}, set = {'SMEMBERS'}, list = {'LRANGE', 0, -1},
    zset = {'ZRANGE', 0, -1, 'WITHSCORES'}, ['ReJSON-RL'] = {'JSON.GET'} }
  local function valueOf(list, name)
    for at = 1, #list, 2 do if list[at] == name then return list[at + 1] end end
  end
  local function readStream(key)
    local groups = {}
    for index, group in ipairs(redis.call('XINFO', 'GROUPS', key)) do
      local name, consumers = valueOf(group, 'name'), {}
      for at, consumer in ipairs(redis.call('XINFO', 'CONSUMERS', key, name)) do consumers[at] = valueOf(consumer, 'name') end
      groups[index] = { name, valueOf(group, 'last-delivered-id'), consumers,
        redis.call('XPENDING', key, name, '-', '+', valueOf(group, 'pending')) }
    end
    local info, idempotence = redis.call('XINFO', 'STREAM', key), {}
    for at, name in ipairs({'idmp-duration', 'idmp-maxsize', 'iids-tracked'}) do idempotence[at] = valueOf(info, name) end
    return { redis.call('XRANGE', key, '-', '+'), valueOf(info, 'last-generated-id'), groups, idempotence }
  end
  local function expiringFields(key, contents)
    local fields = {}
    for at = 1, #contents, 2 do
      local ttlMs = redis.call('HPTTL', key, 'FIELDS', 1, contents[at])[1]
      if ttlMs >= 0 then fields[#fields + 1] = { contents[at], contents[at + 1], ttlMs } end
    end
    return fields
  end
  local entries, canFieldsExpire = {}, table.remove(ARGV, 1) == 'true'
  for database in string.gmatch(redis.call('INFO', 'keyspace'), 'db(%d+):') do
    redis.call('SELECT', database)
    for _, key in ipairs(#ARGV > 0 and ARGV or redis.call('KEYS', '*')) do
      local kind = redis.call('TYPE', key).ok
      if kind ~= 'none' then
        local read = reads[kind]
        local contents = kind == 'stream' and readStream(key) or read and redis.call(read[1], key, unpack(read, 2)) or ''
        entries[#entries + 1] = { key, tonumber(database), redis.call('PTTL', key), redis.call('DUMP', key), kind, contents,
          canFieldsExpire and kind == 'hash' and expiringFields(key, contents) or {} }
      end
    end
  end
  return entries`;

/** Runs commands atomically. Each is preceded by its number of words. */
const RUN = `
  local at = 1
  while at <= #ARGV do
    redis.call(unpack(ARGV, at + 1, at + ARGV[at]))
    at = at + 1 + ARGV[at]
  end`;

/** Returns the entries of the given keys in every database. Without any keys, it returns all entries. */
export function* readEntries(keys: readonly string[], canFieldsExpire: boolean): Calls<readonly Entry[]> {
  const replies = yield* command<Reply[]>(['EVAL', READ, '0', String(canFieldsExpire), ...keys]);
  return replies.map(([key, database, ttlMs, dump, type, contents, expiringFields]) => {
    return { key, database, ttlMs, dump, type, contents, expiringFields };
  });
}

/** Deletes the `current` entries, and writes the `saved` ones. Each key and field gets the lifetime that it had when it was read. */
export function* replaceEntries(current: readonly Entry[], saved: readonly Entry[]): Calls {
  const deletions = current.flatMap(({ key, database }) => [
    ['SELECT', database],
    ['DEL', key],
  ]);
  const writes = saved.flatMap(({ key, database, ttlMs, dump, expiringFields }) => [
    ['SELECT', database],
    ['RESTORE', key, Math.max(0, ttlMs), dump, 'REPLACE'],
    // A dump has the deadlines of its fields, which may have passed.
    ...expiringFields.flatMap(([field, value, fieldTtlMs]) => [
      ['HSET', key, field, value],
      ['HPEXPIRE', key, fieldTtlMs, 'FIELDS', 1, field],
    ]),
  ]);
  const words = [...deletions, ...writes].flatMap((one) => [one.length, ...one].map(String));
  yield* command(['EVAL', RUN, '0', ...words]);
}
