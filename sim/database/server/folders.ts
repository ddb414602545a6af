// The private folder that holds a user's running servers, cached templates and compiled library.
import {
  closeSync,
  constants,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  realpathSync,
  rmSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ServerUnavailable } from './server.js';

const NOBODY = 65_534;
/** A folder that is younger than this may not have its supervisor yet. */
const SET_UP_MS = 120_000;

/** PostgreSQL refuses to run as root. `nobody` is safer than `postgres`, who owns the machine's real databases. */
export const serverUser = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined;

export function homeFolder(): string {
  const uid = process.getuid!();
  const folder = join(tmpdir(), `orrery-databases-${uid}`);
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
  } catch (error) {
    throw new ServerUnavailable(`${(error as Error).message}; set TMPDIR to a folder that you can write to`);
  }
  const status = lstatSync(folder);
  if (status.isDirectory() && status.uid === uid && (status.mode & 0o077) === 0) return realpathSync(folder);
  throw new ServerUnavailable(`other users have access to ${folder}; remove it, or set TMPDIR to another folder`);
}

/** Creates an empty folder, and removes those that killed hunts have left. */
export function newWorkFolder(): string {
  const home = homeFolder();
  for (const name of readdirSync(home)) {
    const pid = /^work-(\d+)-/.exec(name)?.[1];
    try {
      if (pid !== undefined && isStale(join(home, name), pid)) rmSync(join(home, name), { recursive: true });
    } catch {
      // Another hunt is removing the folder too.
    }
  }
  return mkdtempSync(join(home, `work-${process.pid}-`));
}

function isStale(folder: string, pid: string): boolean {
  try {
    // This succeeds only while a supervisor reads the pipe, even one in another container.
    closeSync(openSync(join(folder, 'requests'), constants.O_WRONLY | constants.O_NONBLOCK));
    return false;
  } catch {
    return !lstatSync(`/proc/${pid}`, { throwIfNoEntry: false }) || Date.now() - lstatSync(folder).mtimeMs > SET_UP_MS;
  }
}
