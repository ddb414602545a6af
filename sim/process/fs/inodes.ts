import { constants } from 'node:fs';
import { FileData } from './file-data.js';
import { realContents, realEntries, realFile, realLinkTarget, type RealKind } from '../host/real-files.js';
import { childPath } from './host-paths.js';

/** The time of every file that exists when a run starts: 1 January 2000. */
const INITIAL_TIME_MS = 946_684_800_000;
const DIRECTORY_BYTES = 4096;

export abstract class Inode {
  /** One of the `S_IF` constants. */
  abstract readonly type: number;
  abstract readonly size: number;
  /** It is assigned on first use, so that it does not depend on which other files the real project has. */
  number: number | undefined;
  links = 0;
  atimeMs: number;
  mtimeMs: number;
  ctimeMs: number;
  /** The directory and the name of the latest link. */
  parent: Directory | undefined;
  name = '';
  /** The real file that provides the initial contents. */
  realPath: string | undefined;

  constructor(
    public permissions: number,
    readonly birthtimeMs = INITIAL_TIME_MS,
  ) {
    this.atimeMs = this.mtimeMs = this.ctimeMs = birthtimeMs;
  }

  get path(): string {
    return this.parent?.pathOf(this.name) ?? '/';
  }

  isInside(directory: Inode): boolean {
    return this === directory || this.parent?.isInside(directory) === true;
  }
}

export class File extends Inode {
  readonly type = constants.S_IFREG;
  private loaded: FileData | undefined;

  get data(): FileData {
    return (this.loaded ??= new FileData(this.realPath === undefined ? undefined : realContents(this.realPath)));
  }

  get size(): number {
    return this.loaded?.size ?? (this.realPath === undefined ? 0 : (realFile(this.realPath)?.size ?? 0));
  }

  /** Whether this is a file of the real project that has not been changed. */
  get isOriginal(): boolean {
    return this.realPath !== undefined && (this.loaded?.version ?? 0) === 0;
  }
}

export class Symlink extends Inode {
  readonly type = constants.S_IFLNK;

  constructor(
    private readonly ownTarget: string,
    birthtimeMs?: number,
  ) {
    super(0o777, birthtimeMs);
  }

  get target(): string {
    return this.realPath === undefined ? this.ownTarget : realLinkTarget(this.realPath);
  }

  get size(): number {
    return Buffer.byteLength(this.target);
  }
}

/** A file that is always empty, such as /dev/null. It prints what is written to it if it has a stream. */
export class Sink extends Inode {
  readonly type = constants.S_IFCHR;
  readonly size = 0;

  constructor(readonly stream?: 'stdout' | 'stderr') {
    super(0o666);
  }
}

/** A file without an end, such as /dev/urandom. It discards what is written to it. */
export class Source extends Sink {
  constructor(readonly content: 'random' | 'zero') {
    super();
  }
}

export class Directory extends Inode {
  readonly type = constants.S_IFDIR;
  readonly size = DIRECTORY_BYTES;
  /** The entries, without those of a real folder that nothing has looked into yet. */
  readonly knownEntries = new Map<string, Inode>();
  /** Set until the real folder has been listed. It holds the real paths to leave out. */
  private hidden: ReadonlySet<string> | undefined;

  get entries(): ReadonlyMap<string, Inode> {
    if (this.hidden !== undefined) this.load(this.hidden);
    return this.knownEntries;
  }

  pathOf(name: string): string {
    return childPath(this.parent && this.path, name);
  }

  set(name: string, inode: Inode | undefined): void {
    const replaced = this.entries.get(name);
    if (replaced !== undefined) replaced.links--;
    if (inode === undefined) return void this.knownEntries.delete(name);
    this.knownEntries.set(name, inode);
    inode.links++;
    inode.parent = this;
    inode.name = name;
  }

  /** Makes a real file appear in this directory. A real folder is merged into an existing directory. */
  addReal(name: string, kind: RealKind, realPath: string, hidden: ReadonlySet<string>): void {
    if (hidden.has(realPath)) return;
    let inode = this.entries.get(name);
    if (inode === undefined) {
      inode = kind === 'file' ? new File(0o644) : kind === 'directory' ? new Directory(0o755) : new Symlink('');
      this.set(name, inode);
    } else if (kind !== 'directory' || !(inode instanceof Directory) || inode.realPath !== undefined) return;
    inode.realPath = realPath;
    if (inode instanceof Directory) inode.hidden = hidden;
  }

  private load(hidden: ReadonlySet<string>): void {
    this.hidden = undefined;
    for (const [name, kind] of realEntries(this.realPath!))
      this.addReal(name, kind, childPath(this.realPath, name), hidden);
  }
}
