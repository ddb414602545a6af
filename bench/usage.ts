import { readFileSync } from 'node:fs';

/** The CPU time of this process so far, with all its threads. Unlike wall time, it ignores the machine's other load. */
export function usedCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** The write calls (`syscw`) or the bytes written (`wchar`) so far, to disks and sockets. Needs Linux. */
export function writesSoFar(counter: 'syscw' | 'wchar'): number {
  return Number(new RegExp(`^${counter}: (\\d+)`, 'm').exec(readFileSync('/proc/self/io', 'utf8'))?.[1]);
}

/** The CPU time of this process's children that have ended, in steps of 10 ms. Needs Linux. */
export function childrenCpuMs(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ');
  return 10 * (Number(fields[13]) + Number(fields[14]));
}
