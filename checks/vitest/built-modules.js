// A vitest plugin that makes tests import the compiled modules in dist/. Otherwise vitest transforms the sources itself, and
// the transformed code runs more slowly.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';

const NOT_COMPILED = ['node_modules', 'kits'];
const isSource = (name) => name.endsWith('.ts') && !name.endsWith('.test.ts') && !name.endsWith('.d.ts');
const modifiedMs = (file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;

function sourcesIn(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return NOT_COMPILED.includes(entry.name) ? [] : sourcesIn(path);
    return isSource(entry.name) ? [path] : [];
  });
}

/** Whether the last build is newer than every source file in these folders. */
function isBuilt(root, folders) {
  const builtMs = Math.max(...['pure', 'edge'].map((project) => modifiedMs(join(root, `dist/${project}.tsbuildinfo`))));
  return folders.flatMap((folder) => sourcesIn(join(root, folder))).every((file) => modifiedMs(file) < builtMs);
}

const mocksModules = (test) => readFileSync(test, 'utf8').includes('vi.mock(');

/**
 * Redirects the tests' imports to `dist/`. It does nothing if the build is missing or out of date, or in watch mode. A
 * test that calls `vi.mock()` keeps importing the sources, because vitest can only mock modules that it transforms.
 * @param folders The top-level folders that contain sources.
 */
export function builtModules(root, folders) {
  let isUsed = false;
  return {
    name: 'built-modules',
    enforce: 'pre',
    configureVitest({ vitest, defineCacheKeyGenerator }) {
      isUsed = !vitest.config.watch && isBuilt(root, folders);
      // Vitest caches a transformed test with its resolved imports, which would otherwise still lead to an outdated build.
      defineCacheKeyGenerator(() => (isUsed ? 'dist' : 'sources'));
    },
    resolveId(imported, importer = '') {
      if (!isUsed || !imported.startsWith('.') || !importer.endsWith('.test.ts') || mocksModules(importer)) return null;
      const module = relative(root, resolve(dirname(importer), imported));
      const built = join(root, 'dist', module);
      return existsSync(join(root, module.replace(/\.js$/, '.ts'))) && existsSync(built)
        ? built.replaceAll(sep, '/')
        : null;
    },
  };
}
