import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../durable-files.js';
import { NodeSetupError } from '../setup-error.js';
import { orUndefined } from '../../assert.js';

/** Identifies the node that owns a data directory. */
export interface DirectoryOwner {
  readonly cluster: string;
  readonly node: string;
}

const OWNER_FILE = 'owner.json';
const FORMAT = 1;

/** Returns the recorded owner, or undefined if there is none. Throws NodeSetupError if the file cannot be read. */
function readOwner(directory: string): DirectoryOwner | undefined {
  const file = join(directory, OWNER_FILE);
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new NodeSetupError(
      `cannot read ${file}: ${(error as Error).message}; give this node's user permission to read it`,
    );
  }
  const found = parseOwner(text);
  if (found !== undefined) return found;
  const whole = ownerText({ cluster: 'CLUSTER', node: 'NODE' }).trim();
  throw new NodeSetupError(
    `${file} is damaged, so the owner of ${directory} is unknown; if you know the cluster and node, write ${whole} into it`,
  );
}

function parseOwner(text: string): DirectoryOwner | undefined {
  const value = orUndefined((): unknown => JSON.parse(text));
  const { format, cluster, node } = (value ?? {}) as Record<string, unknown>;
  return format === FORMAT && typeof cluster === 'string' && typeof node === 'string' ? { cluster, node } : undefined;
}

/** Throws NodeSetupError if the directory belongs to another node or another cluster. */
export function checkOwner(directory: string, owner: DirectoryOwner): void {
  const recorded = readOwner(directory);
  if (recorded === undefined || (recorded.node === owner.node && recorded.cluster === owner.cluster)) return;
  throw new NodeSetupError(
    `data directory ${directory} belongs to ${describe(recorded)} (${join(directory, OWNER_FILE)}), and this is ${describe(owner)}; ` +
      `give this node a data directory of its own, or start it as ${describe(recorded)}`,
  );
}

const describe = ({ cluster, node }: DirectoryOwner): string => `node ${node} of cluster ${cluster}`;

/** Records the owner durably and atomically. The directory must be locked. */
export function recordOwner(directory: string, owner: DirectoryOwner): void {
  if (readOwner(directory) !== undefined) return;
  replaceFile(join(directory, OWNER_FILE), ownerText(owner));
}

function ownerText({ cluster, node }: DirectoryOwner): string {
  return `${JSON.stringify({ format: FORMAT, cluster, node })}\n`;
}
