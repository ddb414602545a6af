import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import type { ArchiveFate, FaultPoints, Release } from '../../application/application.js';
import { application } from '../environment.js';

/** The operator's settings for this machine. They are kept in a file, so they survive crashes. */
export interface HostState {
  readonly release: Release;
  /** How often each job has been repaired. */
  readonly repairs: Readonly<Record<string, number>>;
  /** The members that this machine's configuration file names. */
  readonly peers: readonly string[];
  /** If true, the process takes the operator's calls but starts no scheduler. A spare member starts like this. */
  readonly isStopped: boolean;
  /** A backup, in base64, to restore before the next start. Empty if there is none. */
  readonly backup: string;
  /** What to do to the archive before the next start. */
  readonly archive: ArchiveFate;
  /** If set, the archive keeps runs for only an hour, or keeps only a megabyte of them. */
  readonly archiveLimit?: 'age' | 'size';
  readonly faultPoints?: FaultPoints;
  /** The number of the operator's latest change, so that a late duplicate is ignored. */
  readonly change: number;
}

const FILE = '/host.json';

export function readState(): HostState {
  if (existsSync(FILE)) return JSON.parse(readFileSync(FILE, 'utf8')) as HostState;
  const { members, apps } = application;
  const isStopped = ![...members, ...apps].includes(hostname());
  return { release: 'original', repairs: {}, peers: members, isStopped, backup: '', archive: 'kept', change: 0 };
}

/** Writes the changes atomically and durably. */
export function changeState(changes: Partial<HostState>): void {
  writeFileSync(`${FILE}.new`, JSON.stringify({ ...readState(), ...changes }), { flush: true });
  renameSync(`${FILE}.new`, FILE);
  const folder = openSync('/', 'r');
  fsyncSync(folder);
  closeSync(folder);
}
