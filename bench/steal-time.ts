import { existsSync, readFileSync } from 'node:fs';

const STAT = '/proc/stat';
/** Its first line counts eight kinds of time, of which steal is the last. Those behind it are counted in them already. */
const KINDS = 8;

/**
 * Begins to measure steal time: that for which a virtual machine had work and its host ran others. What is returned
 * tells its percentage of all processor time since then, and null where the system does not count it.
 */
export function watchStealTime(): () => number | null {
  if (!existsSync(STAT)) return () => null;
  const before = readFileSync(STAT, 'utf8');
  return () => stealPercentBetween(before, readFileSync(STAT, 'utf8'));
}

/** Of two readings of `/proc/stat`. */
export function stealPercentBetween(before: string, after: string): number | null {
  const start = ticksIn(before);
  const passed = ticksIn(after).map((ticks, kind) => ticks - (start[kind] ?? 0));
  const all = passed.reduce((sum, ticks) => sum + ticks, 0);
  const steal = passed[KINDS - 1];
  return steal !== undefined && all > 0 ? (100 * steal) / all : null;
}

function ticksIn(stat: string): readonly number[] {
  const [line = ''] = stat.split('\n');
  return (line.match(/\d+/g) ?? []).slice(0, KINDS).map(Number);
}
