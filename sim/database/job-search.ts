// A poller looks the same whether its queue is empty or holds a delayed job, so the simulator asks the database.
// Any data that could be a job counts as one. A wrong match only makes a run longer.
import type { Buffer } from 'node:buffer';
import { OVERTIME_MAX_US } from '../world/phases.js';
import { postgresSession } from './engines/postgres-client.js';
import { redisCommand } from './engines/redis-client.js';
import type { DatabaseParams } from './params.js';

/** Only a search that ran to its end and found nothing replies with this. */
export const NO_JOBS = 'orrery:no-jobs';

/** Finds a list, a stream with a consumer group, or a sorted set whose highest score is not a time in the past. */
const REDIS_SEARCH = `
  local after, database = tonumber(ARGV[1]), 0
  while not redis.pcall('SELECT', database).err do
    for _, key in ipairs(redis.call('KEYS', '*')) do
      local kind = redis.call('TYPE', key).ok
      if kind == 'list' or kind == 'stream' and #redis.call('XINFO', 'GROUPS', key) > 0 then return 1 end
      if kind == 'zset' then
        local score = tonumber(redis.call('ZRANGE', key, -1, -1, 'WITHSCORES')[2])
        if score > after or score > 0 and score < after / 2 then return 1 end
      end
    end
    database = database + 1
  end
  return '${NO_JOBS}'`;

/** Finds a time that a run could reach: a timestamp, or a number of seconds or milliseconds since 1970. */
function postgresSearch(afterMs: number): string {
  const range = `between ${afterMs} and ${afterMs + OVERTIME_MAX_US / 1000}`;
  return `set lock_timeout = 1;
    do $$ declare search text; has_job boolean; begin
      if exists (select from pg_database where not datistemplate and datname not in ('postgres', current_database()))
        then raise 'other databases cannot be searched'; end if;
      for search in
        select format('select exists (select from %s where %s)', attrelid::regclass, string_agg(format(
          case when typcategory = 'D' then 'extract(epoch from %1$I) * 1000 ${range}'
          else '%1$I ${range} or %1$I * 1000.0 ${range}' end, attname), ' or '))
        from pg_class c join pg_attribute on attrelid = c.oid join pg_type t on t.oid = atttypid
        where relkind = 'r' and relpersistence <> 't' and attnum > 0
          and relnamespace not in ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
          and (typcategory = 'D' or typname in ('int4', 'int8', 'float8', 'numeric'))
        group by attrelid
      loop
        execute search into has_job;
        if has_job then raise 'found'; end if;
      end loop;
    end $$;
    select '${NO_JOBS}'`;
}

/** All that a client sends in a session that searches for jobs that are waiting, or due after this wall-clock time. */
export function jobSearch({ kind, user, database, settings }: DatabaseParams, afterMs: number): readonly Buffer[] {
  if (kind === 'postgres') return postgresSession(user, database, postgresSearch(afterMs));
  const login = settings['requirepass'] ? [['AUTH', settings['requirepass']]] : [];
  return [...login, ['EVAL', REDIS_SEARCH, '0', String(afterMs)], ['QUIT']].map(redisCommand);
}
