import { join } from 'node:path';
import type { NodeConfig } from '../config/config.js';
import type { Location } from './database/connection.js';

export function locationOf({ cluster, dataDirectory, archive }: NodeConfig): Location {
  return {
    cluster,
    file: join(archive?.directory ?? join(dataDirectory, 'archive'), 'runs.sqlite'),
    url: archive?.url,
  };
}

/**
 * Whether the archive must be checked against the store's id. An archive in the data directory is the node's own, and
 * gossip cannot agree on an id.
 */
export function hasOwner({ archive, coordinator }: NodeConfig): boolean {
  return (archive?.url ?? archive?.directory) !== undefined && coordinator !== 'gossip';
}
