// Reads Linux's table of processes, for tests and benchmarks.
import { readdirSync, readFileSync } from 'node:fs';

const MS_PER_TICK = 10;

/** The fields of `/proc/PID/stat` from the state on. Empty if the process is gone. */
function statusOf(pid: number): readonly string[] {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'utf8')
      .replace(/^.*\) /s, '')
      .split(' ');
  } catch {
    return [];
  }
}

export function isAlive(pid: number): boolean {
  return (statusOf(pid)[0] ?? 'Z') !== 'Z';
}

/** Parents come before their children. */
export function descendantsOf(root: number): readonly number[] {
  const all = readdirSync('/proc')
    .map(Number)
    .filter(Boolean)
    .map((pid) => ({ pid, parent: Number(statusOf(pid)[1]) }));
  const below = (ancestor: number): number[] =>
    all.filter(({ parent }) => parent === ancestor).flatMap(({ pid }) => [pid, ...below(pid)]);
  return below(root);
}

/** The CPU time of a process and all its descendants, including those that have ended. */
export function treeCpuMs(root: number): number {
  const ticks = [root, ...descendantsOf(root)].flatMap((pid) => statusOf(pid).slice(11, 15));
  return ticks.reduce((sum, count) => sum + Number(count) * MS_PER_TICK, 0);
}
