import type { KeyValue, WatchEvent } from '../../coordinator/index.js';
import type { Mirror, MirrorReading, ReadPage } from './client.js';

/*
 * A reading of a mirror that comes in pages. Each is of a later moment than the one before it, so the watch, which goes
 * on from the first, keeps those up to date that are there; what a page has seen already it passes over.
 */

/** One that takes the place of another has the same gaps to fill, though that may have begun a watch. */
export function beginReading({ watchId, reading }: Mirror): MirrorReading {
  const isCatchingUp = watchId === '' || reading?.isCatchingUp === true;
  return { found: new Map(), pages: [], revision: 0, bytes: 0, isCatchingUp };
}

export function addPage(
  reading: MirrorReading,
  revision: number,
  found: readonly KeyValue[],
  bytes: number,
  more: boolean,
): void {
  for (const entry of found) reading.found.set(entry.key, entry);
  if (reading.pages.length === 0) reading.revision = revision;
  reading.bytes += bytes;
  reading.pages.push({ endKey: more ? `${found.at(-1)?.key ?? ''}\0` : '', revision });
}

/** The page in which a key lies; undefined where it has not been read. */
export function pageOf(pages: readonly ReadPage[], key: string): ReadPage | undefined {
  return pages.find(({ endKey }) => endKey === '' || key < endKey);
}

/** The revision of the last page, which is the newest. */
export function newestOf(pages: readonly ReadPage[]): number {
  return pages.at(-1)?.revision ?? 0;
}

/** No page may be of an earlier moment than what is known of its keys. */
export function newestSeen(mirror: Mirror, reading: MirrorReading): number {
  return Math.max(mirror.revision, newestOf(mirror.pages), reading.revision, newestOf(reading.pages));
}

export function noteEvents(reading: MirrorReading, revision: number, events: readonly WatchEvent[]): void {
  const { found, pages } = reading;
  for (const { kind, entry } of events) {
    const page = pageOf(pages, entry.key);
    if (page === undefined || entry.modRevision <= Math.max(page.revision, reading.revision)) continue;
    if (kind === 'put') found.set(entry.key, entry);
    else found.delete(entry.key);
  }
  if (revision > reading.revision) reading.revision = revision;
}
