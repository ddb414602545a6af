import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { UsageError } from '../../terminal/usage-error.js';

/**
 * Finds the root of the git clone that this build belongs to. The injectable bugs and the regression cases are stored
 * there, next to the sources.
 * @throws UsageError if the build is not inside a clone.
 */
export function findProjectRoot(command: string): string {
  let folder = dirname(fileURLToPath(import.meta.url));
  // Only a clone has this file. An installed package has some of the same folders.
  while (!existsSync(join(folder, 'props/mutation/project-root.ts'))) {
    const parent = dirname(folder);
    if (parent === folder) {
      throw new UsageError(
        `orrery ${command} needs Orrery's sources. Run it in a clone, after \`npm ci && npm run build\``,
      );
    }
    folder = parent;
  }
  return folder;
}
