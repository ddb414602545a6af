// A poller looks the same whether its queue is empty or holds a delayed job, so the simulator asks the database.
// Any data that could be a job counts as one. A wrong match only makes a run longer.
// Two common formats are read instead of guessed at: JWTs, and the keys of the queues that `LUA_QUEUE_KEYS` knows.
import type { Buffer } from 'node:buffer';
import { LUA_QUEUE_KEYS } from '../races/bull-queues.js';
import { OVERTIME_MAX_US } from '../world/phases.js';
import { mysqlSession, SYSTEM_DATABASES } from './engines/mysql-client.js';
import { postgresSession } from './engines/postgres-client.js';
import { redisCommand } from './engines/redis-client.js';
import type { DatabaseParams } from './params.js';

/** Only a search that ran to its end and found nothing replies with this. */
export const NO_JOBS = 'orrery:no-jobs';

const DAY_MS = 86_400_000;

/** How the times that a run could reach look in text, such as JSON. */
interface DueTimes {
  /** The range of the first ten digits of a time since 1970, in any unit. */
  readonly firstSecond: number;
  readonly lastSecond: number;
  /** The ISO dates, in any time zone. */
  readonly days: readonly string[];
  /** A time in UTC that sorts before this date and time is in the past. */
  readonly firstUtc: string;
}

function dueTimes(afterMs: number): DueTimes {
  const firstSecond = Math.floor(afterMs / 1000);
  return {
    firstSecond,
    lastSecond: firstSecond + OVERTIME_MAX_US / 1e6,
    days: [-1, 0, 1, 2].map((days) => new Date(afterMs + days * DAY_MS).toISOString().slice(0, 10)),
    firstUtc: new Date(afterMs).toISOString().slice(0, 19).replace('T', ''),
  };
}

/** Replaces each JWT with its claims, apart from the token's own expiry. Redis has no base64 decoder. */
const LUA_DECODE_TOKENS = `
  local alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'
  local function decodeGroup(group)
    local bits = 0
    for digit in (group .. 'AAA'):sub(1, 4):gmatch('.') do bits = bits * 64 + alphabet:find(digit, 1, true) - 1 end
    return struct.pack('>I3', bits):sub(1, #group - 1)
  end
  local function decodeTokens(text)
    return (text:gsub('%f[%w]eyJ[%w_-]+%.(eyJ[%w_-]+)%.[%w_-]*', function(claims)
      return (claims:gsub('..?.?.?', decodeGroup):gsub('"exp":%d+', '', 1))
    end))
  end`;

const JWT = String.raw`\meyJ[\w-]+\.(eyJ[\w-]+)\.[\w-]*`;

/** Does the same for the column `stored` in PostgreSQL. */
const SQL_DECODE_TOKENS = String.raw`concat(regexp_replace(stored, '${JWT}', ' ', 'g'), (
  select string_agg(regexp_replace(encode(decode(claims, 'base64'), 'escape'), '"exp":\d+', ''), ' ')
  from regexp_matches(stored, '${JWT}', 'g') m, rpad(translate(m[1], '-_', '+/'), (length(m[1]) + 3) / 4 * 4, '=') claims))`;

/**
 * Finds a list, a stream with a consumer group, a sorted set whose highest score is not a time in the past, or a key or
 * value that may hold a due time. That includes binary data, JSON or gzip in base64, a date in words and a long delay.
 */
function redisSearch(afterMs: number): string {
  const { firstSecond, lastSecond, days, firstUtc } = dueTimes(afterMs);
  return `${LUA_DECODE_TOKENS}${LUA_QUEUE_KEYS}
    local reads = { string = {'GET'}, hash = {'HGETALL'}, set = {'SMEMBERS'}, zset = {'ZRANGE', 0, -1}, stream = {'XRANGE', '-', '+'} }
    local opaque = { '[%z\\1-\\8]', ' [\\128-\\191]', '[\\194-\\255][^\\128-\\191]', '%WeyJ', '%WH4sI', '20%d%d,? %d+:%d%d',
      '[Dd]elay[%a_]*%W+[1-9]%d%d%d%d', '[Dd]elay_?[Ss]%a*%W+[1-9]', '[Dd]elay_?[Mm]in%a*%W+[1-9]' }
    local function flat(value)
      if type(value) ~= 'table' then return value or '' end
      for index, each in ipairs(value) do value[index] = flat(each) end
      return table.concat(value, ' ')
    end
    local function mayBeDue(text, first)
      for _, pattern in ipairs(opaque) do if text:find(pattern) then return true end end
      for digits in text:gmatch('(${'%d'.repeat(10)})%d*') do
        if tonumber(digits) >= first and tonumber(digits) <= ${lastSecond} then return true end
      end
      for day, rest in text:gmatch('(%d%d%d%d%-%d%d%-%d%d)()') do
        local time = text:match('^.(%d%d:%d%d:%d%d)[.%d]*Z', rest)
        if ('${days.join()}'):find(day, 1, true) and (not time or day .. time >= '${firstUtc}') then return true end
      end
    end
    local database, now = 0, redis.call('TIME')[1]
    local function mayHoldJob(key)
      local kind, name = redis.call('TYPE', key).ok, nameInQueue(key)
      if kind == 'stream' and #redis.call('XINFO', 'GROUPS', key) > 0 then return true end
      if name then return holdsUnfinishedJobs(name, kind) end
      if not reads[kind] then return true end
      if kind == 'zset' then
        local score = tonumber(redis.call('ZRANGE', key, -1, -1, 'WITHSCORES')[2])
        if score > ${afterMs} or score > 0 and score < ${afterMs} / 2 then return true end
      end
      local text = flat(redis.call(reads[kind][1], key, unpack(reads[kind], 2)))
      local mayBeHeartbeat = tonumber(text) and redis.call('PTTL', key) > 0
      return mayBeDue(decodeTokens(key .. ' ' .. text), mayBeHeartbeat and now + 1 or ${firstSecond})
    end
    while not redis.pcall('SELECT', database).err do
      for _, key in ipairs(redis.call('KEYS', '*')) do if mayHoldJob(key) then return 1 end end
      database = database + 1
    end
    return '${NO_JOBS}'`;
}

/** Finds a timestamp that a run could reach, an interval, or any other value that `redisSearch` would find. */
function postgresSearch(afterMs: number): string {
  const { firstSecond, lastSecond, days, firstUtc } = dueTimes(afterMs);
  const mayBeDue = String.raw`is_due or words ~ '\meyJ|\mH4sI|20\d\d,? \d+:\d\d|[Dd]elay[A-Za-z_]*\W+[1-9]'
    or exists (select from regexp_matches(words, '(\d{10})\d*', 'g') m where m[1]::int8 between ${firstSecond} and ${lastSecond})
    or exists (select from regexp_matches(words, '(${days.join('|')})(?:.(\d\d:\d\d:\d\d)[.\d]*(?:Z|\+00))?', 'g') m
      where m[2] is null or m[1] || m[2] >= '${firstUtc}')`;
  return `set lock_timeout = 1; set jit = off; set standard_conforming_strings = on;
    do $$ declare search text; has_job boolean; begin
      if exists (select from pg_database where not datistemplate and datname not in ('postgres', current_database()))
        then raise 'other databases cannot be searched'; end if;
      for search in
        select format($q$select exists (select from (select is_due, ${SQL_DECODE_TOKENS} as words
          from (select %s as is_due, array_to_string(array[%s]::text[], ' ') as stored from %s offset 0) s offset 0) r
          where ${mayBeDue})$q$,
          string_agg(format(case
            when typname in ('bytea', 'interval', 'time', 'timetz') then '%I is not null'
            when typcategory = 'D' then 'extract(epoch from %I) between ${afterMs / 1000} and ${lastSecond}'
            else 'false' end, attname), ' or '),
          string_agg(format('%L || %I::text collate "C"', attname || ' ', attname), ', ') filter (where typcategory <> 'D'),
          attrelid::regclass)
        from pg_class c join pg_attribute on attrelid = c.oid join pg_type t on t.oid = atttypid
        where relkind = 'r' and relpersistence <> 't' and attnum > 0
          and relnamespace not in ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
        group by attrelid
      loop
        execute search into has_job;
        if has_job then raise 'found'; end if;
      end loop;
    end $$;
    select '${NO_JOBS}'`;
}

/** Like `postgresSearch`, but it compares only the first five digits of a time since 1970, and counts any JWT. */
function mysqlSearch(afterMs: number): string {
  const { firstSecond, lastSecond, days } = dueTimes(afterMs);
  const starts = [firstSecond, lastSecond].map((second) => Math.floor(second / 1e5));
  const mayBeDue = `(?-i)(${[...starts.map((start) => `${start}[0-9]{5}`), ...days].join('|')})|eyJ|H4sI|20[0-9]{2},? [0-9]+:[0-9]{2}|[Dd]elay[A-Za-z_]*[^[:alnum:]]+[1-9]`;
  // A DATETIME has no time zone. Unless it is in the past as UTC, it may be due.
  const times = `between from_unixtime(${afterMs / 1000}) and from_unixtime(${lastSecond})`;
  return `set lock_wait_timeout = 0, group_concat_max_len = 1e8 div 1, sql_mode = '', time_zone = '+00:00', autocommit = 1;
    begin not atomic
      for one in (select concat('select exists (select 1 from ', ${quoted('table_schema')}, '.', ${quoted('table_name')}, ' where ',
          group_concat(replace(case
            when data_type regexp 'blob|binary|^time$' then '@ is not null'
            when data_type regexp '^date|^timestamp' then '@ ${times}'
            else concat('concat(', quote(replace(column_name, '@', '')), ', " ", @) regexp "${mayBeDue}"')
          end, '@', ${quoted('column_name')}) separator ' or '), ') into @found') as search
        from information_schema.columns where table_schema not in (${SYSTEM_DATABASES}) group by table_schema, table_name)
      do
        execute immediate one.search;
        if @found then signal sqlstate '45000'; end if;
      end for;
    end;
    select '${NO_JOBS}'`;
}

function quoted(column: string): string {
  return `concat('\`', replace(${column}, '\`', '\`\`'), '\`')`;
}

/** All that a client sends in a session that searches for jobs that are waiting, or due after this wall-clock time. */
export function jobSearch({ kind, user, database, settings }: DatabaseParams, afterMs: number): readonly Buffer[] {
  if (kind === 'postgres') return postgresSession(user, database, postgresSearch(afterMs));
  if (kind === 'mysql') return mysqlSession(mysqlSearch(afterMs));
  const login = settings['requirepass'] ? [['AUTH', settings['requirepass']]] : [];
  return [...login, ['EVAL', redisSearch(afterMs), '0'], ['QUIT']].map(redisCommand);
}
