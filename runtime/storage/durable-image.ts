import type { Durable } from '../actor/actor.js';
import { copyPlain, type Plain, type PlainObject } from '../schema/data.js';
import type { StorageWrite } from './storage.js';

/** One write in a log record. A snapshot's value is stored in a separate file. */
export type LogWrite =
  | Exclude<StorageWrite, { kind: 'snapshot' }>
  | { readonly kind: 'snapshot'; readonly actor: string; readonly file: string }
  | { readonly kind: 'incarnation'; readonly incarnation: number };

interface ActorImage {
  readonly cells: Map<string, Plain>;
  firstIndex: number;
  entries: Plain[];
  snapshot: { readonly file: string; readonly value: Plain } | undefined;
}

/** The placeholder for a snapshot's value during recovery. It is used until the snapshot file has been read. */
const NOT_READ: Plain = null;

/**
 * An in-memory copy of all actors' stored data, built by applying the log records in order. It keeps the written values
 * by reference and returns copies, so an actor that modifies its recovered data cannot change this copy.
 */
export class DurableImage {
  incarnation = 0;
  private readonly actors = new Map<string, ActorImage>();

  /**
   * Applies one write. If the write is invalid, returns an error message and changes nothing. For a snapshot, `value`
   * is the content of its file.
   */
  apply(write: LogWrite, value: Plain = NOT_READ): string | undefined {
    if (write.kind === 'incarnation') {
      if (write.incarnation <= this.incarnation) return `incarnation ${write.incarnation} after ${this.incarnation}`;
      this.incarnation = write.incarnation;
      return undefined;
    }
    const actor = this.actorImage(write.actor);
    switch (write.kind) {
      case 'put':
        actor.cells.set(write.cell, write.value);
        return undefined;
      case 'delete':
        actor.cells.delete(write.cell);
        return undefined;
      case 'append': {
        const expected = actor.firstIndex + actor.entries.length;
        if (write.index !== expected) return `${write.actor}: log index ${write.index}, expected ${expected}`;
        actor.entries.push(write.entry);
        return undefined;
      }
      case 'truncate':
        truncate(actor, write.fromIndex);
        return undefined;
      case 'compact':
        compact(actor, write.uptoIndex);
        return undefined;
      case 'snapshot':
        actor.snapshot = { file: write.file, value };
        return undefined;
    }
  }

  snapshotFileOf(actor: string): string | undefined {
    return this.actors.get(actor)?.snapshot?.file;
  }

  snapshotFiles(): ReadonlyMap<string, string> {
    const files = new Map<string, string>();
    for (const [actor, { snapshot }] of this.actors) if (snapshot !== undefined) files.set(actor, snapshot.file);
    return files;
  }

  durableOf(actor: string): Durable | undefined {
    const image = this.actors.get(actor);
    if (image === undefined) return undefined;
    return {
      cells: new Map([...image.cells].map(([cell, value]) => [cell, copyPlain(value)])),
      log: { firstIndex: image.firstIndex, entries: image.entries.map((entry) => copyPlain(entry)) },
      snapshot: image.snapshot === undefined ? undefined : copySnapshot(image.snapshot.value),
    };
  }

  durables(): ReadonlyMap<string, Durable> {
    return new Map([...this.actors.keys()].map((actor) => [actor, this.durableOf(actor)!]));
  }

  /** The shortest list of writes that rebuilds the current state. Later changes to the state do not affect the list. */
  writes(): Iterable<LogWrite> {
    const actors = [...this.actors].map(([actor, { cells, firstIndex, entries, snapshot }]): [string, ActorImage] => [
      actor,
      { cells: new Map(cells), firstIndex, entries: entries.slice(), snapshot },
    ]);
    return writesOf(this.incarnation, actors);
  }

  private actorImage(actor: string): ActorImage {
    let image = this.actors.get(actor);
    if (image === undefined) {
      image = { cells: new Map(), firstIndex: 1, entries: [], snapshot: undefined };
      this.actors.set(actor, image);
    }
    return image;
  }
}

function* writesOf(incarnation: number, actors: readonly (readonly [string, ActorImage])[]): Generator<LogWrite> {
  if (incarnation > 0) yield { kind: 'incarnation', incarnation };
  for (const [actor, image] of actors) {
    // Emit at least one write per actor, even if the actor has deleted all its data. Otherwise it would restart with
    // `init` instead of `recover`. Truncating an empty log changes nothing else.
    yield { kind: 'truncate', actor, fromIndex: 1 };
    for (const [cell, value] of image.cells) yield { kind: 'put', actor, cell, value };
    if (image.firstIndex > 1) yield { kind: 'compact', actor, uptoIndex: image.firstIndex - 1 };
    for (let i = 0; i < image.entries.length; i++) {
      yield { kind: 'append', actor, index: image.firstIndex + i, entry: image.entries[i]! };
    }
    if (image.snapshot !== undefined) yield { kind: 'snapshot', actor, file: image.snapshot.file };
  }
}

/**
 * Snapshot fields of at least this many bytes are not copied when an actor recovers. This applies to a Uint8Array or an
 * array of them. A copy could waste hundreds of megabytes.
 */
const SHARED_BYTES_MIN = 1_048_576;

function copySnapshot(value: Plain): Plain {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || value instanceof Uint8Array) {
    return copyPlain(value);
  }
  return Object.fromEntries(Object.entries(value as PlainObject).map(([name, field]) => [name, copyField(field)]));
}

function copyField(field: Plain): Plain {
  const items: readonly Plain[] = Array.isArray(field) ? field : [field];
  const bytes = items.reduce<number>((sum, item) => sum + (item instanceof Uint8Array ? item.length : -Infinity), 0);
  if (bytes < SHARED_BYTES_MIN) return copyPlain(field);
  return Array.isArray(field) ? [...items] : field;
}

/**
 * Removes the entries from `fromIndex` on. If that is before the first entry, the log becomes empty and continues at
 * `fromIndex`.
 */
function truncate(actor: ActorImage, fromIndex: number): void {
  const kept = fromIndex - actor.firstIndex;
  if (kept < 0) actor.firstIndex = fromIndex;
  if (kept < actor.entries.length) actor.entries.length = Math.max(0, kept);
}

/**
 * Removes the entries up to `uptoIndex`. If that is past the end, the log becomes empty and continues after
 * `uptoIndex`.
 */
function compact(actor: ActorImage, uptoIndex: number): void {
  const removed = uptoIndex + 1 - actor.firstIndex;
  if (removed <= 0) return;
  actor.entries.splice(0, removed);
  actor.firstIndex = uptoIndex + 1;
}
