import { closeSync, constants, fstatSync, openSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, join } from 'node:path';
import { isBeaconListening } from './beacon.js';
import { pause } from '../platform.js';
import { orUndefined } from '../../assert.js';

/**
 * The interval between lock renewals. The lock holder renews its lock by updating the modification time of the lock
 * file.
 */
export const RENEWAL_MS = 1000;
/**
 * Some lock holders cannot be checked directly, such as a process on another machine. Such a holder is considered dead
 * if its files do not change for this long.
 */
const WATCH_MS = 5 * RENEWAL_MS;
const POLL_MS = 200;
const FILES_WATCHED_MAX = 1000;
const NONE = '-';

/** The holder of a lock, as recorded in the lock file. A stored lock can have only the first two fields. */
export interface Holder {
  readonly pid: number;
  /** The process's start time in clock ticks since boot, or '' if the system does not report it. */
  readonly startedAt: string;
  /** Identifies the running kernel: the boot id, or else the host name. */
  readonly machine: string;
  /** The holder's PID namespace. A process id is meaningful only within its namespace. */
  readonly pidNamespace: string;
  /** The name of the holder's socket in the directory, or '' if the volume does not support sockets. */
  readonly beacon: string;
  readonly host: string;
}

/** The lock file line that describes this process. */
export function describeSelf(beacon: string): string {
  const namespace = pidNamespace();
  const fields = [process.pid, startTimeOf(process.pid) ?? '0', machine(), namespace, beacon, hostname()];
  return `${fields.map((field) => String(field).replace(/\s/g, '') || NONE).join(' ')}\n`;
}

export function readHolder(text: string): Holder {
  const [pid, startedAt = '', ...others] = text.trim().split(' ');
  const [machine = '', pidNamespace = '', beacon = '', host = ''] = others.map((field) =>
    field === NONE ? '' : field,
  );
  return { pid: Number(pid), startedAt: startedAt === '0' ? '' : startedAt, machine, pidNamespace, beacon, host };
}

/** A human-readable description of where the holder runs. */
export function nameHolder({ pid, machine: itsMachine, pidNamespace: itsNamespace, host }: Holder): string {
  if (itsMachine !== '' && itsMachine !== machine()) return `process ${pid} on host ${host}`;
  if (itsMachine !== '' && itsNamespace !== pidNamespace()) return `process ${pid} in container ${host}`;
  return `process ${pid}`;
}

/** Returns true if the process that holds the lock may still be using the directory. */
export function isHeld(directory: string, lockFile: string, holder: Holder): boolean {
  if (holder.machine === machine()) {
    // Prefer connecting to the holder's Unix socket. Unlike a check of the process id, this works from another
    // container, and it still succeeds while the holder is suspended.
    if (holder.beacon !== '') return isBeaconListening(directory, holder.beacon);
    if (holder.pidNamespace === pidNamespace()) return isRunning(holder);
  }
  if (holder.machine !== '') return isChanging(() => [lockFile]);
  // The lock names no machine. Its process id may belong to another container, so also treat
  // the holder as alive if the files in the directory keep changing.
  return isRunning(holder) || isChanging(() => filesIn(directory));
}

function filesIn(directory: string): readonly string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  // Ignore lock files, because other processes that compete for the lock create them too.
  const written = names.filter((name) => !basename(name).startsWith('.lock'));
  return written.slice(0, FILES_WATCHED_MAX).map((name) => join(directory, name));
}

/** Watches files for changes for a while. It blocks, because opening a directory is synchronous. */
function isChanging(files: () => readonly string[]): boolean {
  const stamps = (): string => files().map(stampOf).join();
  const before = stamps();
  for (let watchedMs = 0; watchedMs < WATCH_MS; watchedMs += POLL_MS) {
    pause(POLL_MS);
    if (stamps() !== before) return true;
  }
  return false;
}

/** Opens the file to read its attributes, because a network volume may return stale attributes for a plain `stat`. */
function stampOf(file: string): string {
  try {
    const descriptor = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      const { mtimeMs, size, ino } = fstatSync(descriptor);
      return `${mtimeMs} ${size} ${ino}`;
    } finally {
      closeSync(descriptor);
    }
  } catch {
    return '';
  }
}

/**
 * Whether the holder's process still exists. Process ids are reused, so the start time must match too, if the system
 * reports it.
 */
function isRunning({ pid, startedAt }: Holder): boolean {
  if (!Number.isSafeInteger(pid) || pid <= 0) return false;
  try {
    process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
  const started = startTimeOf(pid);
  return started === undefined || startedAt === '' || started === startedAt;
}

/** Reads /proc. Returns undefined if that is not available. */
function startTimeOf(pid: number): string | undefined {
  const stat = orUndefined(() => readFileSync(`/proc/${pid}/stat`, 'utf8'));
  // The program name, in parentheses, may contain spaces.
  return stat?.slice(stat.lastIndexOf(')') + 2).split(' ')[19];
}

function machine(): string {
  return orUndefined(() => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()) ?? hostname();
}

function pidNamespace(): string {
  return orUndefined(() => readlinkSync('/proc/self/ns/pid')) ?? '';
}
