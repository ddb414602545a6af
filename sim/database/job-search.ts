// A poller looks the same whether its queue is empty or holds a delayed job, so the simulator asks the database.
// Any data that could be a job counts as one. A wrong match only makes a run longer.
// Opaque values, such as tokens and hashes, are common. They count only in a table or key that a poller may read.
import type { Buffer } from 'node:buffer';
import { OVERTIME_MAX_US } from '../world/phases.js';
import { postgresSession } from './engines/postgres-client.js';
import { redisCommand } from './engines/redis-client.js';
import type { DatabaseParams } from './params.js';

/** Only a search that ran to its end and found no due time replies with this. The names that hold opaque values follow. */
const NO_JOBS = 'orrery:no-jobs';
/** Beyond these limits, every table and key counts as polled. */
const INPUT_BYTES_MAX = 4_000_000;
const NAMES_MAX = 200;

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

/**
 * Finds a list, a stream with a consumer group, a sorted set whose highest score is not a time in the past, or a key or
 * value that may hold a due time. That includes a date in words and a long delay. Binary data, and JSON or gzip in base64,
 * are opaque. Scripts build keys from prefixes and stored names, so the reply has only the first word of such a key.
 */
function redisSearch(afterMs: number): string {
  const { firstSecond, lastSecond, days, firstUtc } = dueTimes(afterMs);
  return `
    local reads = { string = {'GET'}, hash = {'HGETALL'}, set = {'SMEMBERS'}, zset = {'ZRANGE', 0, -1}, stream = {'XRANGE', '-', '+'} }
    local opaque = { '[%z\\1-\\8]', ' [\\128-\\191]', '[\\194-\\255][^\\128-\\191]', '%WeyJ', '%WH4sI' }
    local timed = { '20%d%d,? %d+:%d%d',
      '[Dd]elay[%a_]*%W+[1-9]%d%d%d%d', '[Dd]elay_?[Ss]%a*%W+[1-9]', '[Dd]elay_?[Mm]in%a*%W+[1-9]' }
    local function flat(value)
      if type(value) ~= 'table' then return value or '' end
      for index, each in ipairs(value) do value[index] = flat(each) end
      return table.concat(value, ' ')
    end
    local opaqueKeys, stored = {}, {}
    local function matches(text, patterns)
      for _, pattern in ipairs(patterns) do if text:find(pattern) then return true end end
    end
    local function mayBeDue(text, first)
      if matches(text, timed) then return true end
      for digits in text:gmatch('(${'%d'.repeat(10)})%d*') do
        if tonumber(digits) >= first and tonumber(digits) <= ${lastSecond} then return true end
      end
      for day, rest in text:gmatch('(%d%d%d%d%-%d%d%-%d%d)()') do
        local time = text:match('^.(%d%d:%d%d:%d%d)[.%d]*Z', rest)
        if ('${days.join()}'):find(day, 1, true) and (not time or day .. time >= '${firstUtc}') then return true end
      end
    end
    local database, now = 0, redis.call('TIME')[1]
    while not redis.pcall('SELECT', database).err do
      for _, key in ipairs(redis.call('KEYS', '*')) do
        local kind = redis.call('TYPE', key).ok
        if not reads[kind] or kind == 'stream' and #redis.call('XINFO', 'GROUPS', key) > 0 then return 1 end
        if kind == 'zset' then
          local score = tonumber(redis.call('ZRANGE', key, -1, -1, 'WITHSCORES')[2])
          if score > ${afterMs} or score > 0 and score < ${afterMs} / 2 then return 1 end
        end
        local text = flat(redis.call(reads[kind][1], key, unpack(reads[kind], 2)))
        local mayBeHeartbeat = tonumber(text) and redis.call('PTTL', key) > 0
        if mayBeDue(key .. ' ' .. text, mayBeHeartbeat and now + 1 or ${firstSecond}) then return 1 end
        if matches(key .. ' ' .. text, opaque) then table.insert(opaqueKeys, key) end
        for word in text:gmatch('[^%s"]+') do stored[word] = true end
      end
      database = database + 1
    end
    for index, key in ipairs(opaqueKeys) do
      if stored[key] then return 1 end
      opaqueKeys[index] = ' ' .. (key:match('[A-Za-z]+') or '')
    end
    return '${NO_JOBS}' .. table.concat(opaqueKeys) .. ';'`;
}

/** Whether a statement can read the table `c` without naming it: through a parent, view, policy or function. */
const IS_READ_INDIRECTLY = `exists (select from pg_inherits where inhrelid = c.oid)
  or exists (select from pg_depend where refobjid = c.oid and classid = any ('{pg_rewrite,pg_policy,pg_proc}'::regclass[]))
  or exists (select from pg_proc p where p.oid >= 16384
    and (strpos(lower(prosrc), lower(relname)) > 0 or pronamespace = relnamespace and prosrc ~* 'execute'))`;

/** Finds a timestamp that a run could reach, or a value that `redisSearch` would find. Intervals and times of day are opaque. */
function postgresSearch(afterMs: number): string {
  const { firstSecond, lastSecond, days, firstUtc } = dueTimes(afterMs);
  const mayBeDue = String.raw`is_due or words ~ '20\d\d,? \d+:\d\d|[Dd]elay[A-Za-z_]*\W+[1-9]'
    or exists (select from regexp_matches(words, '(\d{10})\d*', 'g') m where m[1]::int8 between ${firstSecond} and ${lastSecond})
    or exists (select from regexp_matches(words, '(${days.join('|')})(?:.(\d\d:\d\d:\d\d)[.\d]*(?:Z|\+00))?', 'g') m
      where m[2] is null or m[1] || m[2] >= '${firstUtc}')`;
  return `set lock_timeout = 1; set jit = off; set standard_conforming_strings = on;
    do $$ declare search text; relation oid; has_job boolean; has_opaque boolean; names text = ''; begin
      if exists (select from pg_database where not datistemplate and datname not in ('postgres', current_database()))
        then raise 'other databases cannot be searched'; end if;
      for relation, search in
        select attrelid, format($q$select bool_or(${mayBeDue}), bool_or(is_opaque or words ~ '\\meyJ|\\mH4sI')
          from (select %s as is_opaque, %s as is_due, array_to_string(array[%s]::text[], ' ') as words
          from %s offset 0) r$q$,
          string_agg(format(case
            when typname in ('bytea', 'interval', 'time', 'timetz') then '%I is not null'
            else 'false' end, attname), ' or '),
          string_agg(format(case
            when typcategory = 'D' then 'extract(epoch from %I) between ${afterMs / 1000} and ${lastSecond}'
            else 'false' end, attname), ' or '),
          string_agg(format('%L || %I::text collate "C"', attname || ' ', attname), ', ') filter (where typcategory <> 'D'),
          attrelid::regclass)
        from pg_class c join pg_attribute on attrelid = c.oid join pg_type t on t.oid = atttypid
        where relkind = 'r' and relpersistence <> 't' and attnum > 0
          and relnamespace not in ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
        group by attrelid
      loop
        execute search into has_job, has_opaque;
        if has_opaque and has_job is not true then
          select ${IS_READ_INDIRECTLY}, concat(names, ' ', substring(relname::text from '[A-Za-z0-9_]+'))
            into has_job, names from pg_class c where c.oid = relation;
        end if;
        if has_job then raise 'found'; end if;
      end loop;
      perform set_config('orrery.opaque', names, false);
    end $$;
    select '${NO_JOBS}' || current_setting('orrery.opaque') || ';'`;
}

/** All that a client sends in a session that searches for jobs that are waiting, or due after this wall-clock time. */
export function jobSearch({ kind, user, database, settings }: DatabaseParams, afterMs: number): readonly Buffer[] {
  if (kind === 'postgres') return postgresSession(user, database, postgresSearch(afterMs));
  const login = settings['requirepass'] ? [['AUTH', settings['requirepass']]] : [];
  return [...login, ['EVAL', redisSearch(afterMs), '0'], ['QUIT']].map(redisCommand);
}

/** What the clients have sent to a database. It shows which tables and keys they poll. */
export class ClientInput {
  private readonly sessions = new Map<number, { readonly atUs: number; readonly bytes: string }[]>();
  private totalBytes = 0;

  add(sessionId: number, bytes: string, atUs: number): void {
    this.totalBytes += bytes.length;
    if (this.totalBytes > INPUT_BYTES_MAX) return this.sessions.clear();
    if (!this.sessions.has(sessionId)) this.sessions.set(sessionId, []);
    this.sessions.get(sessionId)!.push({ atUs, bytes });
  }

  /** Interprets the reply to a `jobSearch`. The result can change, because a slow poller may first run after the search. */
  mayFindJobs(kind: DatabaseParams['kind'], { reply, afterUs }: Search): boolean {
    const list = new RegExp(`${NO_JOBS}([\\w ]*);`).exec(reply)?.[1];
    if (!list) return list === undefined;
    const names = new Set(list.toLowerCase().split(' ').slice(1));
    if (names.size > NAMES_MAX || this.totalBytes > INPUT_BYTES_MAX) return true;
    const recent = this.since(afterUs);
    const polls = [recent, ...definitionsFor(kind, recent, this.since(-Infinity))].join('\n').toLowerCase();
    return READS_ANYTHING[kind].test(polls) || [...names].some((name) => polls.includes(name));
  }

  private since(afterUs: number): string {
    return [...this.sessions.values()]
      .flat()
      .map(({ atUs, bytes }) => (atUs > afterUs ? bytes : ''))
      .join('');
  }
}

export interface Search {
  reply: string;
  /** In the time of the run. Only pollers have been active since then. */
  readonly afterUs: number;
}

const READS_ANYTHING = { postgres: /execute\s/, redis: /^(keys|scan|randomkey|sort|fcall)(_ro)?$/m };

/** The prepared statements that recent input names, or the string literals of the scripts that it may call. */
function definitionsFor(kind: DatabaseParams['kind'], recent: string, all: string): readonly string[] {
  if (kind === 'postgres') {
    const bound = new Set(Array.from(recent.matchAll(/B(?=\0[^]{3}[^\0]*\0([^\0]+))/g), ([, name]) => name));
    return [...all.matchAll(/P(?=\0[^]{3}([^\0]+)\0([^\0]*))/g)].flatMap(([, name, text]) =>
      bound.has(name) ? [text!] : [],
    );
  }
  if (!/^eval/im.test(recent)) return [];
  return [...all.matchAll(/^(?:eval|eval_ro|load)\r\n\$(\d+)\r\n/gim)].flatMap(
    ({ 0: header, 1: length, index }) =>
      all.slice(index, index + header.length + Number(length)).match(/(?<=['"])[^'"\s]+/g) ?? [],
  );
}
