import { readdirSync, readFileSync } from 'node:fs';
import { orUndefined } from '../../../runtime/assert.js';
import { performance } from '../../../runtime/node/real-time.js';

/** How long session ids are cached. The time is short enough that the OS will not reuse a process id meanwhile. */
const CACHE_MS = 1_000;

/**
 * Caches each process's session id, so that stopping many commands does not reread all of /proc for each. This is safe
 * because a process can never join another existing session.
 */
const cache = { sinceMs: -Infinity, sessions: new Map<string, number>() };

/**
 * Lists the other process groups in the session of `leaderId`. The `timeout` command creates such a group, for example.
 * Searching by session also finds orphans and the children of any thread. Empty except on Linux.
 */
export function otherGroupsInSession(leaderId: number): readonly number[] {
  if (performance.now() - cache.sinceMs > CACHE_MS) {
    cache.sinceMs = performance.now();
    cache.sessions.clear();
  }
  const groups = new Set<number>();
  for (const id of listProcesses()) {
    if ((cache.sessions.get(id) ?? leaderId) !== leaderId) continue;
    // The program name can contain any character, so count the fields from the end of the name.
    const [, , group, session] = readStat(id)
      .replace(/^.*\) /s, '')
      .split(' ')
      .map(Number);
    if (group === undefined || session === undefined) continue;
    cache.sessions.set(id, session);
    if (session === leaderId && group !== leaderId) groups.add(group);
  }
  return [...groups];
}

function listProcesses(): readonly string[] {
  return orUndefined(() => readdirSync('/proc').filter((name) => /^\d+$/.test(name))) ?? [];
}

/** Reads `/proc/PID/stat`. Returns an empty string if the process has exited in the meantime. */
function readStat(processId: string): string {
  return orUndefined(() => readFileSync(`/proc/${processId}/stat`, 'utf8')) ?? '';
}
