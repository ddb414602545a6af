// Finds what one Redis command reads and writes.
//
// The rule: `@ioredis/commands` says which arguments are keys, and whether the command only reads. So `RENAME a b` writes `a`
// and `b`. An unknown key stands for all keys, and an unknown command may write anything. Channels, patterns and the fields
// of a hash have rules of their own. All numbered databases of a server count as one.
import { exists, getKeyIndexes, hasFlag } from '@ioredis/commands';
import type { Touch } from '../access/access.js';
import type { Footprint } from '../access/transactions.js';
import { utf8 } from '../access/wire/exchange.js';
import { anything } from './sql-changes.js';

/** Undefined is an argument that a script computes. */
export type Argument = string | undefined;

const CONTROLS = new Map<string, Footprint['control']>([
  ['multi', 'begin'],
  ['exec', 'commit'],
  ['discard', 'rollback'],
  ['reset', 'rollback'],
  ['watch', 'watch'],
  ['unwatch', 'unwatch'],
]);
const TAKES_JOB = /^(b?([lr]pop|rpoplpush|lmove|[lz]mpop|zpopm(in|ax))|xreadgroup)$/;
/** For commands on a hash: 1 if all arguments after the key are fields, and 2 if fields alternate with values. */
const FIELD_STEPS = new Map(
  Object.entries({ hget: 1, hmget: 1, hexists: 1, hdel: 1, hset: 2, hmset: 2, hsetnx: 2, hincrby: 2, hincrbyfloat: 2 }),
);
/** A command with more fields touches the whole hash, which keeps comparisons cheap. */
const FIELDS_MAX = 200;

/** `name` is in lower case. `serverClockMs` is the server's wall clock when it ran the command. */
export function commandFootprint(name: string, args: readonly Argument[], serverClockMs: number): Footprint {
  const touches = channelTouches(name, args) ?? keyTouches(name, args);
  const control = CONTROLS.get(name);
  const afterMs = lifetimeMs(name, args, serverClockMs);
  const key = touches[0]?.name;
  return {
    touches,
    ...(control && { control }),
    ...(key && afterMs !== undefined && { expiry: { key, afterMs } }),
    ...(key && TAKES_JOB.test(name) && { queue: key }),
  };
}

/** Returns undefined if the command has nothing to do with channels. */
function channelTouches(name: string, args: readonly Argument[]): readonly Touch[] | undefined {
  if (/^s?publish$/.test(name)) return [named('channel', 'write', args[0])];
  // `PUBSUB` lists the subscriptions. It counts as a write, so that it conflicts with subscribing, which counts as a read.
  if (name === 'pubsub') return [every('channel', 'write')];
  if (!/^[ps]?(un)?subscribe$/.test(name)) return undefined;
  // These channels report changes of keys.
  if (args.some((arg) => arg?.startsWith('__key'))) return [every('key', 'read'), every('channel', 'read')];
  if (args.length === 0) return [every('channel', 'read')];
  return args.map((arg) => (name.startsWith('p') ? matching('channel', 'read', arg) : named('channel', 'read', arg)));
}

function keyTouches(name: string, args: readonly Argument[]): readonly Touch[] {
  if (name === 'keys') return [matching('key', 'read', args[0])];
  if (name === 'scan') {
    const pattern = args.findLast((_, index) => args[index - 1]?.toLowerCase() === 'match');
    return [matching('key', 'read', pattern)];
  }
  if (!exists(name) || name.startsWith('fcall')) return [anything('write')];
  const mode = name === 'watch' || hasFlag(name, 'readonly') ? 'read' : 'write';
  const keys = keysOf(name, args);
  if (keys === undefined) return [every('key', mode)];
  // DBSIZE and FLUSHDB use all keys without naming any. SELECT and TIME use none.
  if (keys.length === 0) return mode === 'read' || hasFlag(name, 'write') ? [every('key', mode)] : [];
  const field = fieldsOf(name, args);
  return keys.map((key) => ({ ...named('key', mode, key), ...(field && { rows: { field } }) }));
}

/** Returns undefined if the arguments do not show how many keys there are. */
function keysOf(name: string, args: readonly Argument[]): readonly Argument[] | undefined {
  // SORT reads further keys that its data names.
  if (name.startsWith('sort')) return undefined;
  let words = args.map((arg) => arg ?? '');
  // With this flag, a count or a keyword among the arguments says where the keys are.
  if (hasFlag(name, 'movablekeys')) {
    if (args.includes(undefined)) return undefined;
    // A count that is far too large must not be expanded.
    words = words.map((word) => (Number(word) > args.length ? String(args.length) : word));
  }
  return getKeyIndexes(name, words).map((index) => args[index]);
}

/** Returns undefined if the command may use the whole key. */
function fieldsOf(name: string, [, ...rest]: readonly Argument[]): readonly string[] | undefined {
  const step = FIELD_STEPS.get(name);
  if (step === undefined) return undefined;
  const fields = rest.filter((_, index) => index % step === 0);
  if (fields.length === 0 || fields.length > FIELDS_MAX) return undefined;
  return fields.every((field) => field !== undefined) ? fields : undefined;
}

/** The lifetime that a command gives its key, as in `SET k v PX 500` or `EXPIRE k 2`. Undefined if there is none. */
function lifetimeMs(name: string, args: readonly Argument[], serverClockMs: number): number | undefined {
  let unit = name;
  let amount = args[1];
  if (name === 'set' || name === 'getex') {
    const optionIndex = args.findLastIndex((arg = '', index) => index > 0 && /^[ep]x(at)?$/i.test(arg));
    const option = args[optionIndex];
    if (option === undefined) return undefined;
    unit = option.toLowerCase();
    amount = args[optionIndex + 1];
  } else if (!/^p?(setex|expire(at)?)$/.test(name)) return undefined;
  // A leading P means milliseconds, and a trailing AT means a point in time.
  const amountMs = Number(amount) * (unit.startsWith('p') ? 1 : 1000);
  const afterMs = unit.endsWith('at') ? amountMs - serverClockMs : amountMs;
  return afterMs > 0 ? afterMs : undefined;
}

function named(kind: Touch['kind'], mode: Touch['mode'], name: Argument): Touch {
  return name === undefined ? every(kind, mode) : { kind, name: utf8(name), mode };
}

/** A pattern such as `user:*:name` covers all names that start with `user:`. An unknown one covers all names. */
function matching(kind: Touch['kind'], mode: Touch['mode'], pattern: Argument = '*'): Touch {
  return { kind, name: utf8(pattern.replace(/[*?[\\].*/s, '')), isPrefix: true, mode };
}

function every(kind: Touch['kind'], mode: Touch['mode']): Touch {
  return { kind, name: '', isPrefix: true, mode };
}
