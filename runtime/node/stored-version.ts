import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { orUndefined } from '../assert.js';
import { replaceFile } from './durable-files.js';
import { NodeSetupError } from './setup-error.js';

const VERSION_FILE = 'cluster-version.json';
const FORMAT = 1;
/** The version of a node that has not stored one. */
export const FIRST_VERSION = 1;

/**
 * Stores the cluster version on disk. The node uses this version for its messages. The version only increases. Once it
 * has been raised, nodes with an older version are always rejected.
 */
export class StoredVersion {
  #stored: number;

  /**
   * The directory must be locked. Throws NodeSetupError if the stored version is greater than `newest` or the file
   * cannot be read.
   * @param oldest The oldest version that this build understands. The node uses it without storing it, so that a start
   * by mistake does not keep an older build from using the directory.
   * @param newest The newest version that this build understands.
   */
  constructor(
    private readonly directory: string,
    readonly oldest: number,
    readonly newest: number,
  ) {
    this.#stored = readVersion(join(directory, VERSION_FILE));
    if (this.#stored <= newest) return;
    throw new NodeSetupError(
      `the cluster of ${directory} has been upgraded to version ${this.#stored}, and this node understands ${newest} at most; ` +
        `run the newer release, and remove stayAtVersion if it is set`,
    );
  }

  get current(): number {
    return Math.max(this.#stored, this.oldest);
  }

  /** The stored version if it is below `oldest`. Otherwise undefined. */
  get belowOldest(): number | undefined {
    return this.#stored < this.oldest ? this.#stored : undefined;
  }

  /**
   * Records `version` and uses it from now on. Returns false if that version was already reached. Throws RangeError if
   * it is greater than `newest`.
   */
  raise(version: number): boolean {
    if (version > this.newest) {
      throw new RangeError(`version ${version} is beyond ${this.newest}, the newest that this node understands`);
    }
    if (version <= this.#stored) return false;
    replaceFile(join(this.directory, VERSION_FILE), versionText(version));
    this.#stored = version;
    return true;
  }
}

function readVersion(file: string): number {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return FIRST_VERSION;
    throw new NodeSetupError(
      `cannot read ${file}: ${(error as Error).message}; give this node's user permission to read it`,
    );
  }
  const version = parseVersion(text);
  if (version !== undefined) return version;
  throw new NodeSetupError(
    `${file} is damaged; delete it, and this node will learn the cluster version from the other nodes`,
  );
}

function parseVersion(text: string): number | undefined {
  const value = orUndefined((): unknown => JSON.parse(text));
  const { format, version } = (value ?? {}) as Record<string, unknown>;
  return format === FORMAT && Number.isSafeInteger(version) && Number(version) >= FIRST_VERSION
    ? Number(version)
    : undefined;
}

function versionText(version: number): string {
  return `${JSON.stringify({ format: FORMAT, version })}\n`;
}
