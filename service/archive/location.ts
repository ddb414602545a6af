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
