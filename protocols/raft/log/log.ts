import { assert, AssertionFailure } from '../../../runtime/assert.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { Configuration } from '../configuration/configuration.js';
import type { SessionOperation } from '../sessions/sessions.js';
import { Digest } from './digest.js';

/** A log entry as stored and sent. A new leader's no-op has an empty `requestId` and a null `command`. */
export interface LogEntry {
  readonly term: number;
  readonly requestId: string;
  readonly command: Plain;
  /** The new configuration, in a configuration entry. Its command is null. */
  readonly configuration?: Configuration;
  /** Set if the entry opens a client session or is a proposal in one (thesis, §6.3). */
  readonly session?: SessionOperation;
  /** Selects the faster hash of `Digest`. The leader decides, because all members must get the same prefix hash. */
  readonly hashesWords?: boolean;
}

/**
 * The in-memory log (Figure 2). Indexes start at 1, and `entries[0]` has index `firstIndex`.
 *
 * Invariant: terms never decrease along the log.
 */
export interface RaftLog {
  firstIndex: number;
  /** The term of the entry before `firstIndex`, or 0 if there is none. */
  baseTerm: number;
  /** Prefix hash of the entry before `firstIndex`. */
  baseHash: number;
  readonly entries: LogEntry[];
  /**
   * `prefixHashes[i]` is the hash of all entries up to and including `entries[i]`, so Log Matching (§5.3) can be
   * checked with one comparison.
   */
  readonly prefixHashes: number[];
  /** Estimated encoded size of each entry. */
  readonly sizes: number[];
  /** The sum of `sizes`. */
  bytes: number;
}

export function emptyLog(): RaftLog {
  return { firstIndex: 1, baseTerm: 0, baseHash: 0, entries: [], prefixHashes: [], sizes: [], bytes: 0 };
}

export function lastIndex(log: RaftLog): number {
  return log.firstIndex + log.entries.length - 1;
}

export function lastTerm(log: RaftLog): number {
  return log.entries.at(-1)?.term ?? log.baseTerm;
}

/** Returns the term at `index`: 0 for index 0, and undefined if the log has no such entry. */
export function termAt(log: RaftLog, index: number): number | undefined {
  if (index === log.firstIndex - 1) return log.baseTerm;
  return log.entries[index - log.firstIndex]?.term;
}

export function entryAt(log: RaftLog, index: number): LogEntry {
  const entry = log.entries[index - log.firstIndex];
  if (entry === undefined)
    throw new AssertionFailure(`log has no entry ${index}: it holds ${log.firstIndex}..${lastIndex(log)}`);
  return entry;
}

export function prefixHashAt(log: RaftLog, index: number): number {
  if (index === log.firstIndex - 1) return log.baseHash;
  const hash = log.prefixHashes[index - log.firstIndex];
  if (hash === undefined)
    throw new AssertionFailure(`log has no entry ${index}: it holds ${log.firstIndex}..${lastIndex(log)}`);
  return hash;
}

/** The estimated size of the entry at `index`, or 0 if it is not a client request. */
export function requestBytesAt({ firstIndex, entries, sizes }: RaftLog, index: number): number {
  return entries[index - firstIndex]?.requestId === '' ? 0 : (sizes[index - firstIndex] ?? 0);
}

/** Appends in memory and returns the index of the entry. */
export function appendEntry(log: RaftLog, entry: LogEntry): number {
  if (!(entry.term >= lastTerm(log)))
    throw new AssertionFailure(`terms must not decrease along the log: ${entry.term} after ${lastTerm(log)}`);
  const digest = new Digest(prefixHashAt(log, lastIndex(log)), entry.hashesWords);
  digest.integer(entry.term);
  digest.text(entry.requestId);
  digest.plain(entry.command);
  if (entry.configuration !== undefined) digest.plain(entry.configuration);
  if (entry.session !== undefined) digest.plain(entry.session);
  log.entries.push(entry);
  log.prefixHashes.push(digest.value());
  log.sizes.push(digest.bytes);
  log.bytes += digest.bytes;
  return lastIndex(log);
}

/** Removes the entries with `index >= fromIndex` in memory. */
export function truncateFrom(log: RaftLog, fromIndex: number): void {
  assert(fromIndex >= log.firstIndex, `cannot truncate from ${fromIndex}: the log starts at ${log.firstIndex}`);
  const length = fromIndex - log.firstIndex;
  log.bytes -= bytesOf(log.sizes.slice(length));
  log.entries.length = length;
  log.prefixHashes.length = length;
  log.sizes.length = length;
}

function bytesOf(sizes: readonly number[]): number {
  let bytes = 0;
  for (const size of sizes) bytes += size;
  return bytes;
}

/** Discards the entries up to `index`, which a snapshot covers (§7). */
export function compactTo(log: RaftLog, index: number): void {
  const count = index - log.firstIndex + 1;
  if (count <= 0) return;
  assert(count <= log.entries.length, `cannot compact up to ${index}: the log ends at ${lastIndex(log)}`);
  log.baseTerm = termAt(log, index) ?? 0;
  log.baseHash = prefixHashAt(log, index);
  log.entries.splice(0, count);
  log.prefixHashes.splice(0, count);
  log.bytes -= bytesOf(log.sizes.splice(0, count));
  log.firstIndex = index + 1;
}

/** Empties the log so that it continues after (`index`, `term`), whose prefix hash is `hash`. */
export function resetLog(log: RaftLog, index: number, term: number, hash: number): void {
  log.entries.length = 0;
  log.prefixHashes.length = 0;
  log.sizes.length = 0;
  log.firstIndex = index + 1;
  log.bytes = 0;
  log.baseTerm = term;
  log.baseHash = hash;
}

/**
 * Binary search for the last index `<= index` whose term is at most `term`. Returns `firstIndex - 1` if there is none.
 */
export function lastIndexOfTermAtMost(log: RaftLog, index: number, term: number): number {
  let low = log.firstIndex - 1;
  let high = Math.min(index, lastIndex(log));
  while (low < high) {
    const middle = Math.floor((low + high + 1) / 2);
    if ((termAt(log, middle) ?? 0) <= term) low = middle;
    else high = middle - 1;
  }
  return low;
}

/**
 * Whether a log that ends at (`index`, `term`) is at least as up to date as this one. The later last term wins, and
 * then the longer log (§5.4.1).
 */
export function isUpToDate(log: RaftLog, index: number, term: number): boolean {
  const ownTerm = lastTerm(log);
  return term > ownTerm || (term === ownTerm && index >= lastIndex(log));
}
