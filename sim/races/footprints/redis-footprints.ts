// Finds what the commands of a run read and write in Redis. A script counts as all the commands that it may run, and a script
// that is not understood may write anything.
import { Buffer } from 'node:buffer';
import { hash } from 'node:crypto';
import { REDIS_DATABASE } from '../access/access.js';
import type { Call } from '../access/call.js';
import { distinct, type Footprint } from '../access/transactions.js';
import type { Exchange } from '../access/wire/exchange.js';
import { bullQueueOf, isBullScript } from '../bull-queues.js';
import { LuaScript, type ScriptCall, type Values } from './lua-script.js';
import { commandFootprint, type Argument } from './redis-commands.js';
import { anything } from './sql-changes.js';

const DATABASE = { kind: 'setting', name: REDIS_DATABASE } as const;

export class RedisFootprints {
  /** By SHA-1, as `EVALSHA` names them. A script that cannot be parsed is undefined. */
  private readonly scripts = new Map<string, LuaScript | undefined>();
  /** The connections that have sent a command. A driver chooses its database before that. */
  private readonly used = new WeakSet<Call['connection']>();
  /** Whether the application has switched a connection's database. From then on, each command on a key reads that setting. */
  private hasSwitched = false;

  /** Returns the footprint of one command. Call this in the order of sending, because `EVALSHA` needs an earlier script. */
  of(words: readonly string[], { connection, exchange }: Call, serverClockMs: number): Footprint {
    const [name = '', value = ''] = words;
    const isSelect = name.toLowerCase() === 'select';
    const isSwitch = isSelect && this.used.has(connection);
    this.used.add(connection);
    this.hasSwitched ||= isSwitch;
    if (isSelect) {
      const change = { kind: 'set', name: DATABASE.name, value } as const;
      return { touches: isSwitch ? [{ ...DATABASE, mode: 'write' }] : [], sessionChanges: [change] };
    }
    const footprint = this.ofCommand(words, exchange.reply, serverClockMs);
    const readsSetting = this.hasSwitched && footprint.touches.some(({ kind }) => kind === 'key');
    return readsSetting ? { ...footprint, touches: [...footprint.touches, { ...DATABASE, mode: 'read' }] } : footprint;
  }

  private ofCommand(
    [first = '', ...args]: readonly string[],
    reply: Exchange['reply'],
    serverClockMs: number,
  ): Footprint {
    const name = first.toLowerCase();
    if (reply?.errorCode === 'NOSCRIPT') return { touches: [] };
    if (name.startsWith('eval')) {
      const [given = '', keyCount, ...rest] = args;
      const sha = name.startsWith('evalsha') ? given.toLowerCase() : this.load(given);
      const script = this.scripts.get(sha);
      if (script === undefined) return { touches: [anything('write')] };
      const keys = rest.slice(0, Number(keyCount));
      return scriptFootprint(script, keys, rest.slice(Number(keyCount)), serverClockMs);
    }
    const [, source] = args; // As in `SCRIPT LOAD source`
    if (name === 'script' && source !== undefined) this.load(source);
    const { expiry, ...footprint } = commandFootprint(name, args, serverClockMs);
    return expiry === undefined || wasRefused(args, reply) ? footprint : { ...footprint, expiry };
  }

  /** Remembers a script, and returns its SHA-1. */
  private load(source: string): string {
    const sha = hash('sha1', Buffer.from(source, 'latin1'));
    if (!this.scripts.has(sha)) this.scripts.set(sha, LuaScript.parse(source));
    return sha;
  }
}

/**
 * Whether a command set no lifetime after all. It failed, or it replied nil, as `SET … NX` does if the key exists. With the
 * option `GET`, nil is only the old value.
 */
function wasRefused(args: readonly string[], reply: Exchange['reply']): boolean {
  const [, , ...options] = args;
  const returnsOldValue = options.some((option) => option.toLowerCase() === 'get');
  return reply?.errorCode !== undefined || (reply?.isEmpty === true && !returnsOldValue);
}

/** Combines the footprints of all commands that a script may run. */
function scriptFootprint(script: LuaScript, keys: string[], args: string[], serverClockMs: number): Footprint {
  const calls = script.calls(keys, args);
  const commands = calls.flatMap((call) => commandsOf(call, serverClockMs));
  const touches = distinct(commands.flatMap((command) => command.touches));
  const expiry = commands.find((command) => command.expiry)?.expiry;
  const queue = isBullScript(calls, keys)
    ? bullQueueOf(calls, keys)
    : commands.findLast((command) => command.queue)?.queue;
  return {
    touches: script.isUnderstood ? touches : [...touches, anything('write')],
    ...(expiry && { expiry }),
    ...(queue !== undefined && { queue }),
  };
}

/** One command for each value of the first argument, which is usually the key. Any other word must have a single value. */
function commandsOf({ words: [names, firstArgs, ...otherArgs] }: ScriptCall, serverClockMs: number): Footprint[] {
  const name = onlyValue(names)?.toLowerCase();
  if (name === undefined) return [{ touches: [anything('write')] }];
  const rest = otherArgs.map(onlyValue);
  return (firstArgs ?? [undefined]).map((firstArg) => commandFootprint(name, [firstArg, ...rest], serverClockMs));
}

function onlyValue(values: Values): Argument {
  return values?.length === 1 ? values[0] : undefined;
}
