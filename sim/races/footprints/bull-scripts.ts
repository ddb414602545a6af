// Recognises the scripts with which a worker of Bull or BullMQ takes a job. They compute their keys, so their commands do
// not show the queue. This decides only where a job starts and what it is called, and not what a script touches.
import { utf8 } from '../access/wire/exchange.js';
import { firstOf } from '../../../runtime/collections/lists.js';
import type { ScriptCall } from './lua-script.js';

/** Both libraries start their scripts with `local rcall = redis.call`, and put the queue's name into each key. */
export function isBullScript(calls: readonly ScriptCall[], keys: readonly string[]): boolean {
  return calls.some(({ alias }) => alias === 'rcall') && keys[0]?.includes(':') === true;
}

/** For example `bull:mail`, if the first key is `bull:mail:wait`. Undefined if the script takes no job. */
export function bullQueueOf(calls: readonly ScriptCall[], keys: readonly string[]): string | undefined {
  const takesJob = calls.some(({ words: [names] }) => names?.[0]?.toLowerCase() === 'rpoplpush');
  const key = firstOf(keys);
  return takesJob ? utf8(key.slice(0, key.lastIndexOf(':'))) : undefined;
}
