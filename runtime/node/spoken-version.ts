import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from './durable-file.js';
import { NodeSetupError } from './setup-error.js';

const VERSION_FILE = 'cluster-version.json';
const FORMAT = 1;
/** What every node speaks at first, and builds from before there were versions speak always. */
export const FIRST_VERSION = 1;

/**
 * The version of messages that a node speaks: the one that its whole cluster has reached. It only grows, and survives the node, so that nodes which
 * speak an older one are turned away from then on.
 */
export class SpokenVersion {
  #current: number;

  /**
   * The directory must be locked.
   * @param newest what this build understands. Throws NodeSetupError where the cluster has gone beyond it, or the record cannot be read.
   */
  constructor(
    private readonly directory: string,
    readonly newest: number,
  ) {
    this.#current = readVersion(join(directory, VERSION_FILE));
    if (this.#current <= newest) return;
    throw new NodeSetupError(
      `the cluster of ${directory} has gone up to version ${this.#current}, and this node understands ${newest} at most; ` +
        `run the release that its other nodes run, without stayAtVersion, and let it go up with them`,
    );
  }

  get current(): number {
    return this.#current;
  }

  /** Speaks `version` from now on, after having recorded it. False where it is spoken already. Throws RangeError beyond `newest`. */
  raise(version: number): boolean {
    if (version > this.newest) {
      throw new RangeError(`version ${version} is beyond ${this.newest}, the newest that this node understands`);
    }
    if (version <= this.#current) return false;
    replaceFile(join(this.directory, VERSION_FILE), versionText(version));
    this.#current = version;
    return true;
  }
}

function readVersion(file: string): number {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return FIRST_VERSION;
    throw new NodeSetupError(`cannot read ${file}: ${(error as Error).message}; give this node's user the right to`);
  }
  const version = parseVersion(text);
  if (version !== undefined) return version;
  throw new NodeSetupError(
    `${file} is damaged; delete it: this node learns the version of its cluster from the other nodes again`,
  );
}

function parseVersion(text: string): number | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  const { format, version } = (value ?? {}) as Record<string, unknown>;
  return format === FORMAT && Number.isSafeInteger(version) && Number(version) >= FIRST_VERSION
    ? Number(version)
    : undefined;
}

function versionText(version: number): string {
  return `${JSON.stringify({ format: FORMAT, version })}\n`;
}
