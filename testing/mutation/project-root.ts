import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { UsageError } from '../../terminal/usage-error.js';

/**
 * Finds the root of the git clone that this build belongs to. The injectable bugs and the regression cases are stored
 * there, next to the sources.
 * @throws UsageError if the build is not inside a clone.
 */
export function findProjectRoot(command: string, otherwise = ''): string {
  let folder = dirname(fileURLToPath(import.meta.url));
  // The installed package has props/planted too, for its README.
  while (!existsSync(join(folder, 'props/regressions')) || !existsSync(join(folder, 'package.json'))) {
    const parent = dirname(folder);
    if (parent === folder) {
      throw new UsageError(
        `orrery ${command} needs Orrery's sources. Run it in a clone, after \`npm ci && npm run build\`${otherwise}`,
      );
    }
    folder = parent;
  }
  return folder;
}
