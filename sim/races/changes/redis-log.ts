// The change log of Redis. It saves all keys at the start, and learns from client-side caching which keys are written later,
// also by scripts. A trial's changes are the differences in those keys, and undoing restores their saved dumps.
// Keys and values are Latin-1 strings, because they may be binary.
//
// To compare keys like tables, each *member* of a value, such as an item of a list, is a row.
import { Buffer, isUtf8 } from 'node:buffer';
import { parseReply, encodeCommand } from '../../database/engines/redis-client.js';
import type { DatabaseParams } from '../../database/params.js';
import { append, itemAt } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import type { Calls, ChangeLog, Row } from './change-log.js';

/** A key as `READ` returns it. `ttlMs` comes from `PTTL`, so it is negative if the key does not expire. */
type Entry = readonly [key: string, database: number, ttlMs: number, dump: string, type: string, contents: unknown];

/** Returns the entries of the given keys, or of all keys, in every database that has any. */
const READ = `
  local reads = { string = {'GET'}, hash = {'HGETALL'}, set = {'SMEMBERS'}, list = {'LRANGE', 0, -1},
    zset = {'ZRANGE', 0, -1, 'WITHSCORES'}, stream = {'XRANGE', '-', '+'} }
  local entries = {}
  for database in string.gmatch(redis.call('INFO', 'keyspace'), 'db(%d+):') do
    redis.call('SELECT', database)
    for _, key in ipairs(#ARGV > 0 and ARGV or redis.call('KEYS', '*')) do
      local kind = redis.call('TYPE', key).ok
      local read = reads[kind] or {'DUMP'}
      if kind ~= 'none' then
        entries[#entries + 1] = { key, tonumber(database), redis.call('PTTL', key), redis.call('DUMP', key), kind,
          redis.call(read[1], key, unpack(read, 2)) }
      end
    end
  end
  return entries`;

/** Takes the first four fields of entries. An empty dump deletes the key, and a `ttlMs` of 0 means no expiry. */
const WRITE = `
  for at = 1, #ARGV, 4 do
    redis.call('SELECT', ARGV[at + 1])
    if ARGV[at + 3] == '' then redis.call('DEL', ARGV[at])
    else redis.call('RESTORE', ARGV[at], ARGV[at + 2], ARGV[at + 3], 'REPLACE') end
  end`;

/** `undo` also renews the keys that are about to expire, so that every trial finds them. */
const RENEWAL_MS = 30_000;

export class RedisLog implements ChangeLog {
  /** The keys as of `start`. A key has one entry for each numbered database that has it. */
  private readonly saved = new Map<string, Entry[]>();
  /** When each changed key was last written. */
  private readonly changed = new Map<string, number>();
  /** When saved keys will expire, unless they are written. */
  private readonly expiries = new Map<string, number>();
  /** No entry of `expiries` is earlier, so `undo` can usually skip them all. */
  private nextExpiryMs = Infinity;

  constructor(
    private readonly params: DatabaseParams,
    private readonly wallMs: () => number,
  ) {}

  *start(): Calls {
    // The session `data` runs the commands. The server sends the names of written keys to the session `events`.
    const password = this.params.settings['requirepass'];
    if (password)
      for (const session of ['data', 'events'])
        yield* command(['AUTH', Buffer.from(password).toString('latin1')], session);
    const listener = yield* command(['CLIENT', 'ID'], 'events');
    yield* command(['SUBSCRIBE', '__redis__:invalidate'], 'events');
    yield* command(['CLIENT', 'TRACKING', 'ON', 'BCAST', 'REDIRECT', String(listener)]);
    const entries = (yield* command(['EVAL', READ, '0'])) as Entry[];
    for (const entry of entries) append(this.saved, entry[0], entry);
    this.noteExpiries(entries);
  }

  /** Takes the bytes of the `events` session, and notes the written keys. Returns how many bytes it has consumed. */
  notify(received: Buffer): number {
    let used = 0;
    for (;;) {
      const reply = parseReply(received, used, 'latin1');
      if (reply === undefined) return used;
      used = reply.end;
      // A message is `[kind, channel, keys]`. A flush names no keys.
      const [, , named] = reply.value as (string[] | null)[];
      const keys = named ?? this.saved.keys();
      for (const key of keys) this.changed.set(key, this.wallMs());
    }
  }

  *read(): Calls<readonly Row[]> {
    const current = yield* this.current();
    const present = new Set(current.map(([key]) => key));
    const writtenMsOf = (key: string): number => required(this.changed.get(key), 'the time of a changed key');
    // A key that expired by itself is no change of the trial.
    const hasExpired = (key: string): boolean => {
      const expiryMs = this.expiries.get(key);
      return !present.has(key) && expiryMs !== undefined && expiryMs <= writtenMsOf(key);
    };
    const rows = new Map<string, Row>();
    const addMembers = ([key, database, ttlMs, , type, contents]: Entry, sign: -1 | 1): void => {
      const name = (database === 0 ? '' : `${database}:`) + decoded(key);
      const expires = ttlMs >= 0;
      for (const member of membersOf(type, contents)) {
        const value = { ...member, ...(expires && { '(expires)': true }) };
        const id = JSON.stringify([name, value]);
        const count = (rows.get(id)?.count ?? 0) + sign;
        rows.set(id, { kind: 'key', name, value, count, writtenMs: writtenMsOf(key), ...(expires && { ttlMs }) });
      }
    };
    // The members that have not changed cancel out.
    for (const entry of this.savedEntries()) if (!hasExpired(entry[0])) addMembers(entry, -1);
    for (const entry of current) addMembers(entry, 1);
    return [...rows.values()].filter(({ count }) => count !== 0);
  }

  *undo(): Calls {
    this.markExpiringAsChanged();
    if (this.changed.size === 0) return;
    const deletions = (yield* this.current()).flatMap(([key, database]) => [key, database, 0, '']);
    const saved = this.savedEntries();
    const writes = saved.flatMap(([key, database, ttlMs, dump]) => [key, database, Math.max(0, ttlMs), dump]);
    const keys = [...this.changed.keys()];
    this.noteExpiries(saved);
    yield* command(['EVAL', WRITE, '0', ...deletions, ...writes].map(String));
    // The restore counts as a write too. Its notifications arrive before this reply, so they are cleared below.
    yield* command(['PING']);
    for (const key of keys) this.changed.delete(key);
  }

  /** Makes `undo` restore the saved keys that expire soon, which gives them their original lifetime again. */
  private markExpiringAsChanged(): void {
    const soonMs = this.wallMs() + RENEWAL_MS;
    if (this.nextExpiryMs >= soonMs) return;
    this.nextExpiryMs = Infinity;
    for (const [key, atMs] of this.expiries) {
      if (atMs < soonMs) this.changed.set(key, this.wallMs());
      else this.nextExpiryMs = Math.min(this.nextExpiryMs, atMs);
    }
  }

  private *current(): Calls<readonly Entry[]> {
    return this.changed.size === 0 ? [] : ((yield* command(['EVAL', READ, '0', ...this.changed.keys()])) as Entry[]);
  }

  private savedEntries(): readonly Entry[] {
    return [...this.changed.keys()].flatMap((key) => this.saved.get(key) ?? []);
  }

  private noteExpiries(entries: readonly Entry[]): void {
    for (const [key, , ttlMs] of entries) {
      if (ttlMs < 0) continue;
      this.expiries.set(key, this.wallMs() + ttlMs);
      this.nextExpiryMs = Math.min(this.nextExpiryMs, this.wallMs() + ttlMs);
    }
  }
}

/** The log does no I/O itself. `yield* command(…)` passes a command to the caller, and resumes with the reply. */
function* command(words: readonly string[], session = 'data'): Calls<unknown> {
  const bytes = encodeCommand(words, 'latin1');
  return yield { session, bytes, parse: (received) => parseReply(received, 0, 'latin1') };
}

/** Lists and streams lose their order, as the rows of a table have none. */
function membersOf(type: string, contents: unknown): readonly object[] {
  if (type === 'hash') return [Object.fromEntries(pairsOf(contents))];
  if (type === 'zset') return pairsOf(contents).map(([value, score]) => ({ value, score }));
  if (type === 'stream') return (contents as unknown[][]).map(([, fields]) => Object.fromEntries(pairsOf(fields)));
  return [contents as string | string[]].flat().map((value) => ({ value: decoded(value) }));
}

function pairsOf(contents: unknown): readonly (readonly [string, string])[] {
  const words = (contents as string[]).map(decoded);
  return words.flatMap((word, index) => (index % 2 === 0 ? [[word, itemAt(words, index + 1)] as const] : []));
}

function decoded(text: string): string {
  const bytes = Buffer.from(text, 'latin1');
  return bytes.toString(isUtf8(bytes) ? 'utf8' : 'hex');
}
