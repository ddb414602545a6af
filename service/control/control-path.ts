import { join } from 'node:path';
import { NodeSetupError } from '../../runtime/node/setup-error.js';
import { CONTROL_SOCKET } from './endpoints.js';
import { IS_WINDOWS } from '../../runtime/node/platform.js';

/** The longest socket path that all systems support. */
const MAX_SOCKET_PATH_BYTES = 103;

/** The path of the control socket in a data directory. Throws NodeSetupError if it is too long. */
export function controlPath(directory: string): string {
  const path = join(directory, CONTROL_SOCKET);
  if (IS_WINDOWS || Buffer.byteLength(path) <= MAX_SOCKET_PATH_BYTES) return path;
  throw new NodeSetupError(
    `${path} is too long for a socket (${MAX_SOCKET_PATH_BYTES} bytes); use a shorter "dataDirectory" or "folder"`,
  );
}
