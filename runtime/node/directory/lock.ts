import { createHash, randomUUID } from 'node:crypto';
import { linkSync, readFileSync, statSync, unlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { openBeacon, removeBeacon } from './beacon.js';
import { describeSelf, isHeld, nameHolder, readHolder, RENEWAL_MS } from './holder.js';
import { explainFullDisk } from './space.js';
import { makeDirectory } from '../durable-files.js';
import { clearInterval, setInterval, wallClockMs } from '../real-time.js';
import { moveSync, pause } from '../platform.js';
import { orUndefined } from '../../assert.js';

/** Starts with a dot, so that it cannot collide with a `Disk` file name. */
const LOCK_FILE = '.lock';
const ATTEMPTS = 20;
const RETRY_AFTER_MS = 5;

export class DirectoryInUseError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'DirectoryInUseError';
  }
}

/**
 * Locks a data directory against other processes, including those in other containers, because two writers would
 * corrupt the log. A dead process's lock is taken over. Returns a function that releases the lock.
 * @param lost Called if the directory was deleted, or another machine took the lock while this process was stalled.
 *   The caller must stop writing.
 */
export function lockDirectory(directory: string, lost: (reason: string) => void = () => undefined): () => void {
  makeDirectory(directory);
  const name = `${LOCK_FILE}.${randomUUID()}`;
  const closeBeacon = openBeacon(directory, name);
  const lock = new DirectoryLock(directory, describeSelf(closeBeacon === undefined ? '' : name));
  try {
    lock.take();
  } catch (error) {
    lock.release();
    closeBeacon?.();
    throw explainFullDisk(error, directory);
  }
  const renewal = setInterval(() => {
    const reason = lock.renew();
    if (reason === undefined) return;
    clearInterval(renewal);
    lost(reason);
  }, RENEWAL_MS).unref();
  return () => {
    clearInterval(renewal);
    lock.release();
    closeBeacon?.();
  };
}

/**
 * Manages the lock files of a data directory. The file `.lock` identifies the process that holds the lock, and is
 * created atomically.
 *
 * If that process dies, several others may try to replace the file at the same time. To pick one winner, each tries to
 * create `.lock.after-<hash of the dead lock's contents>`, and only the creator may replace `.lock`, provided that
 * `.lock` is still unchanged.
 */
class DirectoryLock {
  readonly #file: string;
  readonly #draft: string;
  /** The process may change its working directory. */
  readonly #path: string;
  readonly #inode: number;
  /** The contents of locks whose holders are known to be dead. */
  readonly #dead = new Set<string>();

  constructor(
    private readonly directory: string,
    private readonly mine: string,
  ) {
    this.#path = resolve(directory);
    this.#inode = statSync(directory).ino;
    this.#file = join(directory, LOCK_FILE);
    this.#draft = `${this.#file}.draft-${randomUUID()}`;
  }

  /** Throws DirectoryInUseError if another process holds the directory. */
  take(): void {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const holder = readOrNothing(this.#file);
      const isTaken = holder === undefined ? this.#create(this.#file) : holder === this.mine || this.#succeed(holder);
      if (isTaken && readOrNothing(this.#file) === this.mine) return;
      pause(RETRY_AFTER_MS);
    }
    throw new DirectoryInUseError(
      `cannot lock data directory ${this.directory}: other processes keep taking ${this.#file}; stop them, or give this node its own directory`,
    );
  }

  /** Renews the lock. If it was lost, returns the reason. */
  renew(): string | undefined {
    try {
      const holder = readOrNothing(this.#file);
      if (holder === undefined && statSync(this.#path, { throwIfNoEntry: false })?.ino !== this.#inode)
        return `the data directory ${this.directory} was deleted or moved; put it back, or treat it as a lost disk`;
      // The lock file may have been removed by hand.
      if (holder !== this.mine && !(holder === undefined && this.#create(this.#file))) {
        const thief = nameHolder(readHolder(holder ?? readOrNothing(this.#file) ?? ''));
        return `${thief} has taken the data directory ${this.directory}, because this process stalled and did not renew its lock`;
      }
      const now = new Date(wallClockMs());
      utimesSync(this.#file, now, now);
    } catch {
      // A disk error may be transient, and it does not suggest that another process is writing.
    }
    return undefined;
  }

  release(): void {
    if (readOrNothing(this.#file) === this.mine) removeIfPresent(this.#file);
  }

  /** Replaces a dead holder's lock. Returns false if another process changed the lock first. */
  #succeed(holder: string): boolean {
    const rights: string[] = [];
    for (let dead: string | undefined = holder; ;) {
      this.#checkIsDead(dead);
      const right = `${this.#file}.after-${createHash('sha256').update(dead).digest('hex').slice(0, 32)}`;
      rights.push(right);
      if (this.#create(right)) break;
      // Another process has already won the right to replace the lock, but that process may have died too. The next
      // iteration checks it. If it is dead, this process tries to take over from it.
      dead = readOrNothing(right);
      if (dead === undefined) return false;
    }
    const isUnchanged = readOrNothing(this.#file) === holder;
    if (isUnchanged) {
      this.#writeDraft();
      moveSync(this.#draft, this.#file);
      for (const dead of this.#dead) removeBeaconOf(this.directory, dead);
    }
    for (const right of isUnchanged ? rights : rights.slice(-1)) removeIfPresent(right);
    return isUnchanged;
  }

  #checkIsDead(text: string): void {
    if (this.#dead.has(text)) return;
    const holder = readHolder(text);
    if (isHeld(this.directory, this.#file, holder)) {
      throw new DirectoryInUseError(
        `data directory ${this.directory} is in use by ${nameHolder(holder)}; stop it, or give this node its own directory. ` +
          'To share one queue between processes, see "Several processes on one machine" in docs/scheduler/remote.md',
      );
    }
    this.#dead.add(text);
  }

  /** Without the sync, a power failure could leave an empty lock file, which names no holder. */
  #writeDraft(): void {
    try {
      writeFileSync(this.#draft, this.mine, { flush: true });
    } catch (error) {
      removeIfPresent(this.#draft);
      throw error;
    }
  }

  /** Atomically creates a file that names this process. Returns false if the file already exists. */
  #create(file: string): boolean {
    this.#writeDraft();
    try {
      linkSync(this.#draft, file);
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
      throw error;
    } finally {
      unlinkSync(this.#draft);
    }
  }
}

function removeBeaconOf(directory: string, text: string): void {
  const { beacon } = readHolder(text);
  // The lock file names a socket file, but may be damaged. Remove the socket file only if its name has the expected
  // form.
  if (/^\.lock\.[\w-]+$/.test(beacon)) removeBeacon(directory, beacon);
}

function readOrNothing(file: string): string | undefined {
  return orUndefined(() => readFileSync(file, 'utf8'));
}

function removeIfPresent(file: string): void {
  try {
    unlinkSync(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}
