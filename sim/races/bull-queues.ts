// All that the simulator knows about Bull and BullMQ: how a worker takes a job, and which keys are a queue's own.
import { utf8 } from './access/wire/exchange.js';
import { firstOf } from '../../runtime/collections/lists.js';

/** A call of Redis in a Lua script. `words` has the possible values of the command's name and of each argument. */
interface ScriptCall {
  readonly alias?: string | undefined;
  readonly words: readonly (readonly string[] | undefined)[];
}

interface Change {
  readonly kind: string;
  readonly name: string;
  readonly value: unknown;
}

/** The facts from which a queue is recognised. */
interface Evidence {
  /** The arguments of the trial's commands. */
  readonly namedKeys: readonly string[];
  fieldsOf(hash: string): readonly string[];
}

/** BullMQ stores this setting in the hash `meta` of each queue. */
const BULLMQ_SETTING = 'opts.maxLenEvents';
/** Bull has no such hash, but its scripts take a key that ends like this. */
const BULL_KEY = ':meta-paused';
/** The keys and channels, after the queue's prefix, whose contents depend on the workers' timing. */
const OWN_STATE = new RegExp(
  [
    '^(active|wait|waiting(-children|@.*)?|paused|id|delayed|prioritized|priority|stalled(-check)?|completed|failed)$',
    '^(repeat|limiter|events|pc|marker|drained|progress)$',
    '^(de|dn|metrics|limiter):',
    ':(lock|logs|dependencies|processed|failed|unsuccessful)$',
  ].join('|'),
);

/**
 * Two Lua functions for the search for waiting jobs. `nameInQueue` returns a key without its queue's prefix, or nil if it belongs
 * to no queue. BullMQ keeps the id of each unfinished job in a list or sorted set, so the contents of its other keys do not matter.
 */
export const LUA_QUEUE_KEYS = `
  local function nameInQueue(key)
    for start in key:gmatch(':()') do
      if redis.pcall('HEXISTS', key:sub(1, start - 1) .. 'meta', '${BULLMQ_SETTING}') == 1 then return key:sub(start) end
    end
  end
  local function holdsUnfinishedJobs(name, kind)
    if kind == 'zset' then return name ~= 'completed' and name ~= 'failed' end
    return kind == 'list' and not name:find(':logs$') and not name:find('^metrics:.*:data$')
  end`;

/**
 * Whether a script belongs to Bull or BullMQ. Their scripts start with `local rcall = redis.call`, and each key has the queue's
 * name. The answer decides only where a job starts and what it is called. It does not change which keys the script touches.
 */
export function isBullScript(calls: readonly ScriptCall[], keys: readonly string[]): boolean {
  return calls.some(({ alias }) => alias === 'rcall') && keys[0]?.includes(':') === true;
}

/** For example `bull:mail`, if the first key is `bull:mail:wait`. Undefined if the script takes no job. */
export function bullQueueOf(calls: readonly ScriptCall[], keys: readonly string[]): string | undefined {
  const takesJob = calls.some(({ words: [names] }) => names?.[0]?.toLowerCase() === 'rpoplpush');
  const key = firstOf(keys);
  return takesJob ? utf8(key.slice(0, key.lastIndexOf(':'))) : undefined;
}

/**
 * Reduces a queue to its settings and the name and data of its jobs. For example, `bull:mail:7` becomes `bull:mail:job`, and
 * `bull:mail:id` is dropped. An application's own keys are left alone, even if they have the queue's prefix.
 */
export function withoutQueueState<T extends Change>(rows: readonly T[], evidence: Evidence): readonly T[] {
  const bullQueues = new Set(evidence.namedKeys.filter((key) => key.endsWith(BULL_KEY)));
  const isQueue = (name: string): boolean =>
    bullQueues.has(name + BULL_KEY) ||
    bullQueues.has(name.replace(/^(\d+:|PUBLISH )/, '') + BULL_KEY) ||
    evidence.fieldsOf(`${name}:meta`).includes(BULLMQ_SETTING);
  return rows.flatMap((row) => {
    const queue = [...row.name.matchAll(/:/g)].map(({ index }) => row.name.slice(0, index)).findLast(isQueue);
    if (queue === undefined) return [row];
    const key = row.name.slice(queue.length + 1);
    const fields = row.value as Record<string, unknown>;
    const { name = null, data = null, opts, pattern = null, every = null } = fields;
    if (opts !== undefined && 'timestamp' in fields) return [{ ...row, name: `${queue}:job`, value: { name, data } }];
    if (key.startsWith('repeat:') && 'name' in fields) return [{ ...row, value: { name, data, pattern, every } }];
    if (key !== 'meta') return OWN_STATE.test(key) ? [] : [row];
    const { [BULLMQ_SETTING]: _length, version: _version, ...settings } = fields;
    return Object.keys(settings).length === 0 ? [] : [{ ...row, value: settings }];
  });
}
