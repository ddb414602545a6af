// The file operations that differ on Windows. macOS needs none: Node's `fsync` and `fdatasync` use F_FULLFSYNC there.
import { execFileSync } from 'node:child_process';
import { openSync, rename, renameSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { setTimeout } from './real-time.js';

/** False in a simulated process, which has a user id, and whose files and sockets follow Linux on every host. */
export const IS_WINDOWS: boolean = process.platform === 'win32' && process.getuid === undefined;

/** The flags with which to open a file in order to sync it. Windows needs write access for that. */
export const SYNC_FLAGS: string = IS_WINDOWS ? 'r+' : 'r';

const RENAME_DELAYS_MS = [5, 10, 20, 50, 100, 200, 400, 800, 1600];
/** The security ids of a file's owner, the system and the administrators. Their names depend on the language. */
const TRUSTED_ACCOUNTS = ['S-1-3-4', 'S-1-5-18', 'S-1-5-32-544'];

export function openDirectory(directory: string): number {
  try {
    return openSync(directory, SYNC_FLAGS);
  } catch (error) {
    throwUnlessUnsyncable(error);
    return openSync(directory, 'r');
  }
}

/** Windows cannot sync a directory on some network drives, or one that the user may not write to, such as `C:\`. */
export function throwUnlessUnsyncable(error: unknown): void {
  if (!isWindowsError(error, ['EPERM', 'EISDIR', 'EINVAL', 'ENOTSUP'])) throw error;
}

/** Renames a file or directory. On Windows, it waits up to 3 s for a reader, such as a virus scanner, to close it. */
export async function move(from: string, to: string): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await promisify(rename)(from, to);
    } catch (error) {
      const delayMs = retryDelayMs(error, attempt);
      await new Promise<void>((resolve) => setTimeout(resolve, delayMs));
    }
  }
}

/** The blocking version of `move`. */
export function moveSync(from: string, to: string): void {
  for (let attempt = 0; ; attempt++) {
    try {
      return renameSync(from, to);
    } catch (error) {
      pause(retryDelayMs(error, attempt));
    }
  }
}

/** Blocks the thread. */
export function pause(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** Makes a new directory and its future contents private on Windows, which ignores the mode 0700. */
export function restrictToOwner(directory: string): void {
  if (!IS_WINDOWS) return;
  const grants = TRUSTED_ACCOUNTS.map((account) => `*${account}:(OI)(CI)F`);
  const options = { stdio: 'pipe', windowsHide: true } as const;
  execFileSync(windowsProgram('icacls.exe'), [directory, '/inheritance:r', '/grant:r', ...grants], options);
}

/** The path of a program that ships with Windows. A bare name would be looked up in the working directory first. */
export function windowsProgram(name: string): string {
  return join(process.env['SystemRoot'] ?? process.env['SYSTEMROOT'] ?? 'C:\\Windows', 'System32', name);
}

/** The address of a named pipe, which takes the place of a Unix socket on Windows. */
export function namedPipe(name: string): string {
  return `\\\\.\\pipe\\orrery-${name}`;
}

/** Throws the error if the rename should not be retried. */
function retryDelayMs(error: unknown, attempt: number): number {
  const delayMs = RENAME_DELAYS_MS[attempt];
  if (delayMs === undefined || !isWindowsError(error, ['EPERM', 'EACCES', 'EBUSY'])) throw error;
  return delayMs;
}

function isWindowsError(error: unknown, codes: readonly string[]): boolean {
  return IS_WINDOWS && codes.includes((error as NodeJS.ErrnoException).code ?? '');
}
