import * as fs from 'node:fs';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Disk, DiskError } from '../ports.js';
import { recordOwner } from './directory/owner.js';
import { openDirectoryDisk } from './disk.js';
import { record } from './journal/journal-record.fixture.js';
import { ObservationJournal } from './journal/journal-writer.js';

/** Watches this process's file system calls, and tracks which files would lose data in a power failure. */
const power = vi.hoisted(() => {
  const paths = new Map<number, string>();
  const atRisk = new Set<string>();
  const touched = (path: unknown): void => void atRisk.add(String(path));
  return {
    paths,
    atRisk,
    /** If true, every file sync fails. */
    syncFails: false,
    /** The most bytes that one `writev` accepts. */
    takenBytes: Infinity,
    opened: (path: unknown, descriptor: number): void => void paths.set(descriptor, String(path)),
    wrote: (descriptor: unknown): void => touched(paths.get(descriptor as number)),
    synced: (descriptor: unknown): void => void atRisk.delete(paths.get(descriptor as number) ?? ''),
    renamed(from: unknown, to: unknown): void {
      if (atRisk.delete(String(from))) touched(to);
      touched(`${String(to).slice(0, String(to).lastIndexOf('/'))}`);
      for (const [descriptor, path] of paths) if (path === from) paths.set(descriptor, String(to));
    },
  };
});

vi.mock('node:fs', async (original) => {
  const real = await original<typeof fs>();
  type Call = (...args: unknown[]) => unknown;
  /** Wraps a function so that `note` is called after each successful call. The wrapper works with `promisify`. */
  const noting = <F>(call: F, note: (args: readonly unknown[], result: unknown) => void): F =>
    new Proxy(call as Call, {
      apply(target, self, args: unknown[]) {
        const done = args.at(-1);
        if (typeof done !== 'function') {
          const result = Reflect.apply(target, self, args);
          note(args, result);
          return result;
        }
        const heard = (error: unknown, ...results: unknown[]): void => {
          if (error === null) note(args, results[0]);
          (done as Call)(error, ...results);
        };
        return Reflect.apply(target, self, [...args.slice(0, -1), heard]);
      },
    }) as F;
  const opened = (args: readonly unknown[], descriptor: unknown): void => power.opened(args[0], descriptor as number);
  const wrote = (args: readonly unknown[]): void => power.wrote(args[0]);
  const synced = (args: readonly unknown[]): void => power.synced(args[0]);
  const closed = (args: readonly unknown[]): void => void power.paths.delete(args[0] as number);
  const renamed = (args: readonly unknown[]): void => power.renamed(args[0], args[1]);
  return {
    ...real,
    open: noting(real.open, opened),
    openSync: noting(real.openSync, opened),
    write: noting(real.write, wrote),
    writeSync: noting(real.writeSync, wrote),
    writev: Object.assign(real.writev.bind(undefined), {
      async [Symbol.for('nodejs.util.promisify.custom')](descriptor: number, pieces: readonly Uint8Array[]) {
        power.wrote(descriptor);
        return { bytesWritten: real.writeSync(descriptor, Buffer.concat(pieces).subarray(0, power.takenBytes)) };
      },
    }),
    fsync: noting(real.fsync, synced),
    fsyncSync: noting(real.fsyncSync, synced),
    fdatasync: (descriptor: number, done: (error: Error | null) => void) =>
      power.syncFails
        ? void setImmediate(done, new Error('EIO: the medium is gone'))
        : noting(real.fdatasync, synced)(descriptor, done),
    fdatasyncSync: noting(real.fdatasyncSync, synced),
    close: noting(real.close, closed),
    closeSync: noting(real.closeSync, closed),
    rename: noting(real.rename, renamed),
    renameSync: noting(real.renameSync, renamed),
  };
});

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'orrery-durable-'));
  power.atRisk.clear();
  power.syncFails = false;
  power.takenBytes = Infinity;
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const within = (paths: Iterable<string>): readonly string[] =>
  [...paths].filter((path) => path.startsWith(directory)).map((path) => basename(path));
const atRisk = (): readonly string[] => within(power.atRisk);
const openFiles = (): readonly string[] => within(power.paths.values()).filter((name) => name !== basename(directory));

it('an output is released only when all earlier observations are synced, in whichever file they are', async () => {
  for (const maxFileBytes of [1_000_000, 1000, 1]) {
    const failed = (reason: string): never => expect.fail(reason);
    const journal = new ObservationJournal({ directory, node: 'n1', zoneDataVersion: '', failed, maxFileBytes });
    const risks: (readonly string[])[] = [];
    for (let lamport = 1; lamport <= 9; lamport += 2) {
      // The first record may fill its file before the second one arrives.
      for (const next of [lamport, lamport + 1]) journal.record(record(next));
      await new Promise<void>((resolve) => {
        journal.afterDurable(() => {
          risks.push(atRisk());
          resolve();
        });
      });
    }
    journal.record(record(11));
    journal.flush();
    expect(atRisk()).toContain('observations.jsonl');
    journal.afterDurable(() => risks.push(atRisk()));
    journal.close();
    expect(risks).toEqual(Array.from({ length: 6 }, () => []));
  }
});

it('no output is released after a failed sync, and the node is notified', async () => {
  power.syncFails = true;
  const faults: string[] = [];
  const left: string[] = [];
  const failed = (reason: string): void => void faults.push(reason);
  const journal = new ObservationJournal({ directory, node: 'n1', zoneDataVersion: '', failed });
  journal.record(record(1));
  journal.afterDurable(() => left.push('before'));
  await expect
    .poll(() => faults, { timeout: 20_000 })
    .toEqual([expect.stringMatching(/cannot write .*medium is gone/)]);
  power.syncFails = false;
  journal.afterDurable(() => left.push('after'));
  journal.close();
  expect(left).toEqual([]);
});

it("a directory's owner is recorded durably", () => {
  recordOwner(directory, { cluster: 'c', node: 'n1' });
  expect(readFileSync(join(directory, 'owner.json'), 'utf8')).toBe('{"format":1,"cluster":"c","node":"n1"}\n');
  expect(atRisk()).toEqual([]);
});

function ask(what: (done: (error: DiskError | undefined) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => what((error) => (error === undefined ? resolve() : reject(error))));
}
const append = (disk: Disk, file: string): Promise<void> =>
  ask((done) => disk.append(file, Uint8Array.of(1, 2, 3), done));

it('a disk syncs every file that it reports as synced, including files it had closed', async () => {
  const disk = openDirectoryDisk(directory);
  const names = Array.from({ length: 40 }, (_, n) => `f${n}`);
  for (const name of names) {
    await append(disk, name);
    expect(atRisk()).toContain(name);
    await ask((done) => disk.sync(name, done));
    expect(atRisk()).not.toContain(name);
  }
  expect(openFiles().length).toBeLessThanOrEqual(16);
  await append(disk, 'f39');
  await ask((done) => disk.rename('f39', 'g', done));
  expect(atRisk()).toContain('g');
  await ask((done) => disk.sync('g', done));
  await ask((done) => disk.sync('f0', done));
  expect(atRisk()).toEqual([basename(directory)]);
  await ask((done) => disk.syncDirectory(done));
  expect(atRisk()).toEqual([]);
  await disk.close();
  expect(openFiles()).toEqual([]);
});

it.each([0, 1, 2, 3, 5, 6])(
  'a disk writes the rest if the system accepts only %i bytes of its pieces',
  async (taken) => {
    power.takenBytes = taken;
    const disk = openDirectoryDisk(directory);
    await ask((done) => disk.appendPieces!('a', [Uint8Array.of(1, 2), Uint8Array.of(3, 4, 5), Uint8Array.of(6)], done));
    await disk.close();
    expect([...readFileSync(join(directory, 'a'))]).toEqual([1, 2, 3, 4, 5, 6]);
  },
);

it('a disk keeps a file open until it is synced, so that it sees delayed write errors', async () => {
  const disk = openDirectoryDisk(directory);
  const names = Array.from({ length: 30 }, (_, n) => `f${n}`);
  for (const name of names) await append(disk, name);
  expect([...openFiles()].sort()).toEqual([...names].sort());
  for (const name of names) await ask((done) => disk.sync(name, done));
  for (const name of names) await ask((done) => disk.remove(name, done));
  expect(openFiles()).toEqual([]);
  await disk.close();
});
