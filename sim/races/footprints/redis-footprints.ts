import { Buffer } from 'node:buffer';
import { hash } from 'node:crypto';
import { exists, getKeyIndexes, hasFlag } from '@ioredis/commands';
import type { Touch } from '../access/access.js';
import type { Footprint } from '../access/transactions.js';
import { utf8, type Exchange } from '../access/wire/exchange.js';

const CONTROLS = new Map<string, NonNullable<Footprint['control']>>([
  ['multi', 'begin'],
  ['exec', 'commit'],
  ['discard', 'rollback'],
  ['reset', 'rollback'],
  ['watch', 'watch'],
  ['unwatch', 'unwatch'],
]);
const TAKES_JOB = /^(b?([lr]pop|rpoplpush|lmove|[lz]mpop|zpopm(in|ax))|xreadgroup)$/;
/** The step between the fields among the arguments of a command on a hash. */
const FIELD_STEPS = new Map(
  Object.entries({ hget: 1, hmget: 1, hexists: 1, hdel: 1, hset: 2, hmset: 2, hsetnx: 2, hincrby: 2, hincrbyfloat: 2 }),
);
const FIELDS_MAX = 200;
/** A use of Redis in Lua, and its arguments if they are a simple list. */
const SCRIPT_CALL =
  /\b(?:redis|server)\b(?!\.(?:log|LOG_|sha1hex|\w+_reply|replicate_commands))(?:\.p?call\s*\(((?:[^()]|\([^()]*\))*)\))?/g;
const COMMENT_LINE = /^[ \t]*--(?!.*\]\]).*/gm;
/** Stands for an argument that a script computes. */
const COMPUTED = '\0computed';

/** Finds the keys and channels of Redis commands. All numbered databases of a server count as one. */
export class RedisFootprints {
  private readonly scripts = new Map<string, string>();

  /** @param wallMs The server's clock when it ran the command. */
  of([first = '', ...args]: readonly string[], reply: Exchange['reply'], wallMs: number): Footprint {
    const name = first.toLowerCase();
    const source = /^eval(_ro)?$/.test(name) ? args[0] : name === 'script' ? args[1] : undefined;
    if (source !== undefined) this.scripts.set(hash('sha1', Buffer.from(source, 'latin1')), source);
    if (reply?.errorCode === 'NOSCRIPT') return { touches: [] };
    if (name.startsWith('eval'))
      return scriptFootprint(source ?? this.scripts.get(String(args[0]).toLowerCase()), args, wallMs);
    const { expiry, ...rest } = commandFootprint(name, args, wallMs);
    const isRefused =
      reply?.errorCode !== undefined || (reply?.isEmpty && !args.slice(2).some((arg) => /^get$/i.test(arg)));
    return { ...rest, ...(expiry && !isRefused && { expiry }) };
  }
}

function commandFootprint(name: string, args: readonly string[], wallMs: number): Footprint {
  const [touches, control, afterMs] = [touchesOf(name, args), CONTROLS.get(name), lifetimeMs(name, args, wallMs)];
  const key = touches[0]?.name;
  return {
    touches,
    ...(control && { control }),
    ...(key && afterMs > 0 && { expiry: { key, afterMs } }),
    ...(key && TAKES_JOB.test(name) && { queue: key }),
  };
}

function touchesOf(name: string, args: readonly string[]): readonly Touch[] {
  if (/^s?publish$/.test(name)) return [named('channel', 'write', args[0])];
  // These channels report changes of keys.
  if (name.endsWith('subscribe') && args.some((arg) => arg.startsWith('__key')))
    return [named('key', 'read'), named('channel', 'read')];
  if (/^[ps]?(un)?subscribe$/.test(name))
    return (args.length > 0 ? args : [COMPUTED]).map((arg) =>
      (name[0] === 'p' ? matching : named)('channel', 'read', arg),
    );
  if (name === 'pubsub') return [named('channel', 'write')];
  if (name === 'keys') return [matching('key', 'read', args[0])];
  if (name === 'scan')
    return [
      matching(
        'key',
        'read',
        args.findLast((_, at) => /^match$/i.test(args[at - 1] ?? '')),
      ),
    ];
  if (!exists(name) || name.startsWith('fcall')) return [named('anything', 'write')];
  const mode = name === 'watch' || hasFlag(name, 'readonly') ? 'read' : 'write';
  // A count of keys that is far too large must not be expanded.
  const hasCount = hasFlag(name, 'movablekeys');
  const bounded = hasCount ? args.map((arg) => (Number(arg) > args.length ? String(args.length) : arg)) : [...args];
  const keys = getKeyIndexes(name, bounded).map((index) => args[index]);
  if (name.startsWith('sort') || (hasCount && args.includes(COMPUTED))) return [named('key', mode)];
  if (keys.length === 0) return mode === 'read' || hasFlag(name, 'write') ? [named('key', mode)] : [];
  const field = args.slice(1).filter((_, index) => index % (FIELD_STEPS.get(name) ?? NaN) === 0);
  const hasFields = field.length > 0 && field.length <= FIELDS_MAX && !field.includes(COMPUTED);
  return keys.map((key) => ({ ...named('key', mode, key), ...(hasFields && { rows: { field } }) }));
}

function named(kind: Touch['kind'], mode: Touch['mode'], name = COMPUTED): Touch {
  return name === COMPUTED ? matching(kind, mode) : { kind, name: utf8(name), mode };
}

function matching(kind: Touch['kind'], mode: Touch['mode'], pattern = ''): Touch {
  return { kind, name: utf8(pattern.split(/[*?[\\\0]/, 1)[0]!), isPrefix: true, mode };
}

/** NaN if the command sets none. */
function lifetimeMs(name: string, args: readonly string[], wallMs: number): number {
  const isOption = name === 'set' || name === 'getex';
  const at = isOption ? args.findLastIndex((arg, index) => index > 0 && /^[ep]x(at)?$/i.test(arg)) : 0;
  if (isOption ? at < 0 : !/^p?(setex|expire(at)?)$/.test(name)) return NaN;
  const unit = isOption ? args[at]!.toLowerCase() : name;
  return Number(args[at + 1]) * (unit[0] === 'p' ? 1 : 1000) - (unit.endsWith('at') ? wallMs : 0);
}

/** A script may use keys that it has not declared, so each of its calls must be understood. */
function scriptFootprint(source: string | undefined, [, count, ...rest]: readonly string[], wallMs: number): Footprint {
  if (source === undefined) return { touches: [named('anything', 'write')] };
  const [keys, values] = [rest.slice(0, Number(count)), rest.slice(Number(count))];
  if (source.includes('local rcall = redis.call') && keys[0]?.includes(':')) return bullFootprint(source, keys);
  const valuesOf = (expression: string): readonly string[] => {
    const text = expression.trim().replace(/^to(?:number|string)\(([^()]*)\)$/, '$1');
    const [, table, index] = /^(KEYS|ARGV)\[(\w+)\]$/.exec(text) ?? [];
    if (table === undefined) return [/^(['"])([^'"\\]*)\1$/.exec(text)?.[2] ?? (/^\d+$/.test(text) ? text : COMPUTED)];
    const list = table === 'KEYS' ? keys : values;
    return Number(index) > 0 ? [list[Number(index) - 1] ?? COMPUTED] : list;
  };
  const calls = [...source.replaceAll(COMMENT_LINE, '').matchAll(SCRIPT_CALL)].flatMap(
    ([, list = '']): readonly Footprint[] => {
      const [[name = ''] = [], firsts = [COMPUTED], ...others] = list
        .split(',')
        .map((arg) => valuesOf(definitionOf(arg.trim(), source)));
      const args = others.map((each) => (each.length === 1 ? each[0]! : COMPUTED));
      // `unpack` can stand for any number of arguments.
      if (list.includes('unpack')) args.push(COMPUTED);
      return firsts.map((key) => commandFootprint(name.toLowerCase(), [key, ...args], wallMs));
    },
  );
  return {
    ...calls.findLast(({ queue }) => queue),
    ...calls.find(({ expiry }) => expiry),
    touches: calls.flatMap(({ touches }) => touches),
  };
}

/** If a Lua variable is bound only once, returns the expression that it stands for. */
function definitionOf(name: string, source: string): string {
  if (!/^[a-z_]\w*$/i.test(name)) return name;
  const bindings = source.match(
    new RegExp(String.raw`\b${name}\b[\w\s,]{0,200}?(=(?!=)|\bin\b)|function[^)]{0,200}\b${name}\b`, 'g'),
  );
  if (bindings?.length !== 1) return name;
  if (new RegExp(String.raw`,\s*${name}\s+in\s+i?pairs\(KEYS\)`).test(source)) return 'KEYS[any]';
  return (
    new RegExp(String.raw`local\s+${name}\s*=\s*([\w()[\]]+)(?=\s*(;|--|$)|\s+(?!or\b|and\b)[a-z])`).exec(
      source,
    )?.[1] ?? name
  );
}

/** The scripts of Bull and BullMQ compute their keys, and keep them under one prefix. A flow spans several queues. */
function bullFootprint(source: string, keys: readonly string[]): Footprint {
  const key = keys[0]!;
  const prefixes = [...new Set(keys.filter(Boolean).map((each) => each.replace(/:[^]*/, ':')))];
  const names = Array.from(source.matchAll(/\b(?:rcall|redis\.p?call)\(\s*(?:['"](\w+))?/g), ([, name = '']) =>
    name.toLowerCase(),
  );
  const mode = names.every((name) => exists(name) && hasFlag(name, 'readonly')) ? 'read' : 'write';
  const kinds = names.includes('publish') ? (['key', 'channel'] as const) : (['key'] as const);
  return {
    touches: kinds.flatMap((kind) => prefixes.map((prefix) => matching(kind, mode, prefix))),
    ...(names.includes('rpoplpush') && { queue: utf8(key.slice(0, key.lastIndexOf(':'))) }),
  };
}
