// Compiles sim/database/native into dist, so that users of the package need no compiler.
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  compileNative,
  packagedFolder,
  requireSupportedSystem,
  SUPERVISOR,
} from '../../sim/database/server/native-build.js';
import { ServerUnavailable } from '../../sim/database/server/server.js';

const folder = packagedFolder();
try {
  requireSupportedSystem();
  if (!existsSync(join(folder, SUPERVISOR))) {
    rmSync(dirname(folder), { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    compileNative(folder, ['-Werror']);
  }
} catch (error) {
  if (!(error instanceof ServerUnavailable) || error.cause !== undefined) throw error;
  console.warn(`This build will compile its database library on first use: ${error.message}`);
}
