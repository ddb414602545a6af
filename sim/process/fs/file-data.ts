import { Buffer } from 'node:buffer';
import type { Random } from '../../../runtime/ports.js';
import type { CrashBias } from '../../disk/index.js';

const SECTOR_BYTES = 512;
const NO_BYTES = Buffer.alloc(0);

/** A write, or a truncation if it has no bytes. */
interface Change {
  /** Where the write starts, or the new size. */
  readonly offset: number;
  readonly bytes?: Buffer;
}

/** A growable array of bytes. It shares its first buffer with others, and copies the buffer before it changes it. */
class Bytes {
  size: number;
  private isShared = true;

  constructor(private buffer: Buffer) {
    this.size = buffer.length;
  }

  /** The result is valid until the next change. */
  view(from = 0, to = this.size): Buffer {
    return this.buffer.subarray(Math.min(from, this.size), Math.min(to, this.size));
  }

  apply({ offset, bytes }: Change): void {
    if (bytes === undefined) return this.resize(offset);
    this.resize(Math.max(this.size, offset + bytes.length));
    this.buffer.set(bytes, offset);
  }

  resize(size: number): void {
    if (this.isShared || size > this.buffer.length || size < this.buffer.length / 4) {
      const buffer = Buffer.alloc(size > this.size ? Math.max(size, Math.floor(this.size * 1.5)) : size);
      buffer.set(this.view(0, size));
      this.buffer = buffer;
      this.isShared = false;
    } else if (size > this.size) this.buffer.fill(0, this.size, size);
    this.size = size;
  }
}

/** The contents of a file: what readers see, what the disk holds, and the unsynced changes between the two. */
export class FileData {
  private cached: Bytes;
  private readonly durable: Bytes;
  private unsynced: Change[] = [];
  /** The number of changes before the unsynced ones. */
  private settledCount = 0;

  /** @param initial Durable contents. The buffer is never modified. */
  constructor(initial: Buffer = NO_BYTES) {
    this.cached = new Bytes(initial);
    this.durable = new Bytes(initial);
  }

  get size(): number {
    return this.cached.size;
  }

  /** The number of changes so far. */
  get version(): number {
    return this.settledCount + this.unsynced.length;
  }

  /** The result is valid until the next change. */
  view(from?: number, to?: number): Buffer {
    return this.cached.view(from, to);
  }

  change(change: Change): void {
    this.cached.apply(change);
    this.unsynced.push(change);
  }

  /** Returns a function that reverts a change. Call this before the change is made. */
  reverter({ offset, bytes }: Change): () => void {
    const { size } = this;
    const replaced = Buffer.from(this.view(offset, offset + (bytes?.length ?? size)));
    return () => {
      this.unsynced.pop();
      this.cached.resize(size);
      if (replaced.length > 0) this.cached.apply({ offset, bytes: replaced });
    };
  }

  /** Writes the changes up to a version to the disk. */
  sync(version = this.version): void {
    for (const change of this.settle(version)) this.durable.apply(change);
  }

  /** Gives up on the changes up to a version, as Linux does after a write error. Readers still see them. */
  abandon(version = this.version): void {
    this.settle(version);
  }

  /** Keeps a random part of the unsynced changes. Returns whether readers will notice a difference. */
  losePower(random: Random, bias: CrashBias): boolean {
    const changes = this.settle(this.version);
    const isBiased = bias.bytes !== undefined || bias.sectorBytes !== undefined;
    const outcome = isBiased ? bias.bytes : (['none', 'all', 'part', undefined] as const)[random.between(0, 3)];
    const kept = outcome === 'none' ? [] : outcome === 'part' ? this.prefixOf(changes, random) : changes;
    if (outcome === undefined || bias.sectorBytes !== undefined) this.tear(kept, random, bias.sectorBytes);
    else for (const change of kept) this.durable.apply(change);
    if (this.cached.view().equals(this.durable.view())) return false;
    this.cached = new Bytes(Buffer.from(this.durable.view()));
    return true;
  }

  private settle(version: number): readonly Change[] {
    const changes = this.unsynced.splice(0, Math.max(0, version - this.settledCount));
    this.settledCount += changes.length;
    return changes;
  }

  /** The changes before a random one, and the start of that one. */
  private prefixOf(changes: readonly Change[], random: Random): readonly Change[] {
    if (changes.length === 0) return changes;
    const index = random.between(0, changes.length - 1);
    const kept = changes.slice(0, index);
    const { offset, bytes } = changes[index]!;
    if (bytes === undefined) return index === changes.length - 1 ? kept : [...kept, { offset }];
    const size = kept.reduce(
      (size, each) => (each.bytes === undefined ? each.offset : Math.max(size, each.offset + each.bytes.length)),
      this.durable.size,
    );
    let end = offset + random.between(Math.min(1, bytes.length - 1), bytes.length - 1);
    // A disk overwrites a sector atomically. Only the size of the file can cut a sector short.
    if (end < size) end -= end % SECTOR_BYTES;
    return end > offset ? [...kept, { offset, bytes: bytes.subarray(0, end - offset) }] : kept;
  }

  /** The file gets its new size, but each sector reaches the disk as it was at a moment of its own. */
  private tear(changes: readonly Change[], random: Random, sectorBytes = SECTOR_BYTES): void {
    const keptCounts = new Map<number, number>();
    const keptCount = (sector: number): number => {
      if (!keptCounts.has(sector))
        keptCounts.set(sector, random.between(0, 1) === 0 ? changes.length : random.between(0, changes.length - 1));
      return keptCounts.get(sector)!;
    };
    changes.forEach(({ offset, bytes }, index) => {
      if (bytes === undefined) return this.durable.resize(offset);
      const end = offset + bytes.length;
      this.durable.resize(Math.max(this.durable.size, end));
      for (let start = offset - (offset % sectorBytes); start < end; start += sectorBytes) {
        if (index >= keptCount(start)) continue;
        const from = Math.max(start, offset);
        this.durable.apply({ offset: from, bytes: bytes.subarray(from - offset, start + sectorBytes - offset) });
      }
    });
  }
}
